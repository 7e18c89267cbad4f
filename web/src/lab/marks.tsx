// The marks of members and packets: the same shapes on a canvas, in SVG files and in the legend.

import type { VNode } from "preact";

export type Shape = "ring" | "disc" | "halo" | "cross" | "triangle" | "square" | "diamond" | "box" | "hoop";

function circle(r: number): string {
  return `M${-r} 0A${r} ${r} 0 1 0 ${r} 0A${r} ${r} 0 1 0 ${-r} 0Z`;
}

/** The radius of the halo, in radii of the mark. Halos of neighbours do not touch. */
const kHalo = 1.55;

/** SVG paths around 0 with radius 1: filled areas, and lines. */
const kPaths: Record<Shape, { area?: string; line?: string }> = {
  ring: { line: circle(0.85) },
  hoop: { line: circle(0.9) },
  disc: { area: circle(1) },
  halo: { area: circle(1), line: circle(kHalo) },
  cross: { line: "M-1 -1L1 1M1 -1L-1 1" },
  triangle: { area: "M0 -1.3L1.2 0.9H-1.2Z" },
  square: { area: "M-1 -1H1V1H-1Z" },
  diamond: { line: "M0 -1.2L1.2 0L0 1.2L-1.2 0Z" },
  box: { line: "M-0.85 -0.85H0.85V0.85H-0.85Z" },
};

/** The width of lines in radii of the mark; at least 1 pixel. */
function lineWidth(shape: Shape, radius: number): number {
  return Math.max(shape === "halo" || shape === "hoop" ? 0.25 : 0.4, 1 / radius);
}

export function markNode(shape: Shape, colour: string, x: number, y: number, radius: number): VNode {
  const { area, line } = kPaths[shape];
  return (
    <g transform={`translate(${x.toFixed(2)} ${y.toFixed(2)}) scale(${radius.toFixed(2)})`}>
      {area !== undefined && <path d={area} fill={colour} />}
      {line !== undefined && (
        <path d={line} fill="none" stroke={colour} stroke-width={lineWidth(shape, radius).toFixed(2)} />
      )}
    </g>
  );
}

/** Drawn marks, to copy them: drawing a thousand paths per frame is too slow. */
const stamps = new Map<string, HTMLCanvasElement>();
/** Enough for all shapes and colours in a few sizes. When it is full, all marks are drawn again. */
const kStampsMax = 256;

function stampOf(shape: Shape, colour: string, radius: number): HTMLCanvasElement {
  const key = `${shape} ${colour} ${radius.toFixed(2)}`;
  const known = stamps.get(key);
  if (known !== undefined) return known;
  if (stamps.size >= kStampsMax) stamps.clear();
  const stamp = document.createElement("canvas");
  const half = Math.ceil(radius * (kHalo + 0.5)) + 1;
  stamp.width = 2 * half;
  stamp.height = 2 * half;
  const context = stamp.getContext("2d");
  if (context !== null) {
    const { area, line } = kPaths[shape];
    context.translate(half, half);
    context.scale(radius, radius);
    context.fillStyle = colour;
    context.strokeStyle = colour;
    context.lineWidth = lineWidth(shape, radius);
    if (area !== undefined) context.fill(new Path2D(area));
    if (line !== undefined) context.stroke(new Path2D(line));
  }
  stamps.set(key, stamp);
  return stamp;
}

export type MarkDrawer = (x: number, y: number) => void;

/** For many equal marks: finding the stamp costs more than copying it. */
export function markDrawer(context: CanvasRenderingContext2D, shape: Shape, colour: string, radius: number): MarkDrawer {
  if (shape === "square") {
    const side = Math.round(2 * radius);
    return (x, y) => {
      context.fillStyle = colour;
      context.fillRect(Math.round(x - radius), Math.round(y - radius), side, side);
    };
  }
  const stamp = stampOf(shape, colour, radius);
  const half = stamp.width / 2;
  return (x, y) => context.drawImage(stamp, Math.round(x - half), Math.round(y - half));
}
