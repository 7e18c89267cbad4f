// The places of names in the graph, in pixels.

const kLabelHeight = 15;
/** Below, above, right and left of a dot. */
const kSides = [[0, 1], [0, -1], [1, 0], [-1, 0]] as const;

export interface Dot {
  x: number;
  y: number;
  /** The direction away from the middle of its group, where no lines are. */
  outward: readonly [number, number];
  labelWidth: number;
}

/** A rectangle around its middle. */
interface Box {
  x: number;
  y: number;
  width: number;
  height: number;
}

function overlaps(a: Box, b: Box): boolean {
  // A label touches its own dot; the margin covers errors of rounding.
  return 2 * Math.abs(a.x - b.x) < a.width + b.width - 0.01 && 2 * Math.abs(a.y - b.y) < a.height + b.height - 0.01;
}

/**
 * For each dot a box that covers no dot and no other label, between 0 and `right`; null if no side
 * of the dot is free. Earlier dots choose first.
 */
export function placeLabels(dots: readonly Dot[], radius: number, right: number): (Box | null)[] {
  const taken: Box[] = dots.map(({ x, y }) => ({ x, y, width: 2 * radius, height: 2 * radius }));
  return dots.map(({ x, y, outward, labelWidth: width }) => {
    // Names are wide, so above and below count twice.
    const liking = ([dx, dy]: readonly [number, number]) => dx * outward[0] + 2 * dy * outward[1];
    const free = [...kSides].sort((a, b) => liking(b) - liking(a))
      .map(([dx, dy]) => ({ x: x + dx * (radius + width / 2), y: y + dy * (radius + kLabelHeight / 2),
        width, height: kLabelHeight }))
      .find((box) => box.x >= width / 2 && box.x <= right - width / 2 && !taken.some((other) => overlaps(box, other)));
    if (free !== undefined) taken.push(free);
    return free ?? null;
  });
}
