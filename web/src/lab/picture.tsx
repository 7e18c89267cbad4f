// The picture of a run: members as marks, and packets on their way. A canvas shows it many times a
// second; an SVG file contains it once.

import { svgText } from "../charts/plot";
import type { Places } from "../drawing/places";
import { markDrawer, markNode, type MarkDrawer, type Shape } from "./marks";
import { kStateShapes, scaleColour, type Palette } from "./palette";
import { kMemberStates, MemberState, PacketKind } from "./protocol";

/** Steps of the colour scale; the eye distinguishes no more. */
const kShades = 40;
/** More packets at the same time are not drawn. */
const kPacketsMax = 1_500;
/** The largest half side of a packet in pixels: smaller than any member. */
const kPacketMost = 3.5;
/** The ring of an informed member, in radii of its mark. It clears the corners of a square. */
const kInformedRadii = 2.1;
/** How long a packet is visible, in real milliseconds. */
export const kFlightMs = 260;

export interface Packet {
  from: number;
  to: number;
  kind: number;
  /** Real time of its departure, in ms. */
  left: number;
  flight: number;
}

export interface ValueScale {
  least: number;
  most: number;
}

export interface Scene {
  places: Places;
  states: Uint8Array;
  /** The numbers of members and their range; null if the colours show states only. */
  values: Float64Array | null;
  scale: ValueScale;
  packets: readonly Packet[];
  radius: number;
  selected: number;
  /** The line that the reader draws, in the unit square: [x0, y0, x1, y1]. */
  line: readonly [number, number, number, number] | null;
  /** Members that are cut off from the others. */
  isCutOff: ReadonlySet<number>;
  /** Members that get a ring, because they have the newest rumor. */
  informed: readonly number[];
  palette: Palette;
}

type Looks = Pick<Scene, "states" | "values" | "scale" | "palette">;

/** A number for each different mark: a state, or above the states a shade of the colour scale. */
function lookOf({ states, values, scale }: Looks, member: number): number {
  const state = states[member] ?? 0;
  if (values === null || state === MemberState.down || state === MemberState.joining) return state;
  const share = scale.most > scale.least ? ((values[member] ?? 0) - scale.least) / (scale.most - scale.least) : 0.5;
  return kMemberStates + Math.max(0, Math.min(kShades, Math.round(share * kShades) || 0));
}

export function markOf(scene: Looks, member: number): [Shape, string] {
  const { palette } = scene;
  const look = lookOf(scene, member);
  return look < kMemberStates ? [kStateShapes[look] ?? "ring", palette.states[look] ?? palette.ink]
    : ["disc", scaleColour(palette.scale, (look - kMemberStates) / kShades)];
}

/** The packets on their way. When there are too many, the newest are left out. */
export class Packets {
  all: readonly Packet[] = [];

  launch(sent: readonly (readonly [number, number, number])[], now: number, flight: number): void {
    this.settle(now);
    this.all = [...this.all, ...sent.map(([from, to, kind]) => ({ from, to, kind, left: now, flight }))]
      .slice(0, kPacketsMax);
  }

  /** Removes the packets that have arrived. */
  settle(now: number): void {
    this.all = this.all.filter((packet) => now < packet.left + packet.flight);
  }
}

/** Draws the scene as a square of `size` pixels. */
export function drawPicture(context: CanvasRenderingContext2D, size: number, scene: Scene, now: number): void {
  const { places: { x, y }, palette } = scene;
  const radius = scene.radius * size;
  context.fillStyle = palette.paper;
  context.fillRect(0, 0, size, size);
  const drawCutOff = markDrawer(context, "disc", palette.grid, radius * 2.2);
  for (const member of scene.isCutOff) drawCutOff((x[member] ?? 0) * size, (y[member] ?? 0) * size);
  const drawInformed = markDrawer(context, "hoop", palette.informed, radius * kInformedRadii);
  for (const member of scene.informed) drawInformed((x[member] ?? 0) * size, (y[member] ?? 0) * size);
  const drawers: (MarkDrawer | undefined)[] = [];
  for (let member = 0; member < scene.states.length; member += 1) {
    const draw = drawers[lookOf(scene, member)] ??= markDrawer(context, ...markOf(scene, member), radius);
    draw((x[member] ?? 0) * size, (y[member] ?? 0) * size);
  }
  drawPackets(context, size, scene, now);
  context.lineWidth = 2;
  if (scene.line !== null) {
    const [x0, y0, x1, y1] = scene.line;
    context.strokeStyle = palette.ink;
    context.setLineDash([6, 4]);
    context.beginPath();
    context.moveTo(x0 * size, y0 * size);
    context.lineTo(x1 * size, y1 * size);
    context.stroke();
    context.setLineDash([]);
  }
  if (scene.selected >= 0 && scene.selected < scene.states.length) {
    context.strokeStyle = palette.selection;
    context.beginPath();
    context.arc((x[scene.selected] ?? 0) * size, (y[scene.selected] ?? 0) * size, radius * 2.4 + 2, 0, 2 * Math.PI);
    context.stroke();
  }
}

function drawPackets(context: CanvasRenderingContext2D, size: number, scene: Scene, now: number): void {
  const { places: { x, y }, palette } = scene;
  const half = Math.max(1.5, Math.min(kPacketMost, scene.radius * size * 0.35));
  const drawers: (MarkDrawer | undefined)[] = [];
  for (const { from, to, kind, left, flight } of scene.packets) {
    if (from >= x.length || to >= x.length) continue;
    const isLost = kind === PacketKind.lost;
    // Lost packets stop half way.
    const way = Math.max(0, Math.min(isLost ? 0.5 : 1, (now - left) / flight));
    const atX = (x[from]! + (x[to]! - x[from]!) * way) * size;
    const atY = (y[from]! + (y[to]! - y[from]!) * way) * size;
    const draw = drawers[kind] ??=
      markDrawer(context, isLost ? "cross" : "square", palette.packets[kind] ?? palette.ink, isLost ? half * 1.3 : half);
    draw(atX, atY);
  }
}

/** An SVG file of the scene without packets and selection. Equal runs give equal text. */
export function pictureSvg(scene: Scene, size: number, title: string): string {
  const { places: { x, y }, palette } = scene;
  const mark = (member: number, [shape, colour]: [Shape, string], radius: number) =>
    markNode(shape, colour, (x[member] ?? 0) * size, (y[member] ?? 0) * size, radius * size);
  return svgText(
    <svg xmlns="http://www.w3.org/2000/svg" viewBox={`0 0 ${size} ${size}`} width={size} height={size}>
      <title>{title}</title>
      <rect width={size} height={size} fill={palette.paper} />
      {[...scene.isCutOff].sort((a, b) => a - b).map((member) => mark(member, ["disc", palette.grid], scene.radius * 2.2))}
      {scene.informed.map((member) => mark(member, ["hoop", palette.informed], scene.radius * kInformedRadii))}
      {Array.from(scene.states, (_, member) => mark(member, markOf(scene, member), scene.radius))}
    </svg>,
  );
}
