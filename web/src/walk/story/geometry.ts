// Where lists, arrows and labels are, in the units of the picture.

import type { Arrow, Scene } from "./scene";
import type { Place, Script } from "./script";

export interface Point {
  x: number;
  y: number;
}

export interface Box extends Point {
  width: number;
  height: number;
}

export interface Stage {
  width: number;
  height: number;
  places: readonly Place[];
  /** Of a member. */
  radius: number;
  /** The size of letters; other sizes follow it. */
  em: number;
  listWidth: number;
  rowsMax: number;
  /** Of arrows in opposite directions. */
  bend: number;
}

export function stageOf(script: Script, isNarrow: boolean): Stage {
  const isSmall = script.keeps === "rumor";
  const rowsMax = { rumor: 1, members: 2, instances: 3 }[script.keeps];
  return isNarrow
    ? { width: 360, height: 470, places: script.narrow, radius: 29, em: 14,
      listWidth: isSmall ? 104 : 160, rowsMax, bend: 32 }
    : { width: 1000, height: 460, places: script.wide, radius: 44, em: 18,
      listWidth: isSmall ? 140 : 196, rowsMax, bend: 66 };
}

/** The height of a line in a list or a label, in em. */
export const kLine = 1.5;

function inside(stage: Stage, box: Box): Box {
  return {
    ...box,
    x: Math.max(2, Math.min(stage.width - box.width - 2, box.x)),
    y: Math.max(2, Math.min(stage.height - box.height - 2, box.y)),
  };
}

export function centreOf(stage: Stage, member: number): Point {
  const [x, y] = stage.places[member]!;
  return { x, y };
}

/** Of a list with a heading and `rows` rows, or a word that says that it is empty. */
export function listBox(stage: Stage, member: number, rows: number): Box {
  const [x, y, side] = stage.places[member]!;
  const width = stage.listWidth;
  const height = ((Math.max(1, rows) + 1) * kLine + 0.7) * stage.em;
  const gap = stage.radius + 0.7 * stage.em;
  return inside(stage, {
    width, height,
    x: side === "left" ? x - gap - width : side === "right" ? x + gap : x - width / 2,
    y: side === "above" ? y - gap - height : side === "below" ? y + gap : y - height / 2,
  });
}

function towards(from: Point, to: Point, distance: number): Point {
  const share = distance / Math.hypot(to.x - from.x, to.y - from.y);
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

/** The point of an arrow after the share `t` of its way. */
type Curve = (t: number) => Point;

/** If there is an arrow in the opposite direction, both bend to their left. */
function lineOf(stage: Stage, { from, to }: Arrow, all: readonly Arrow[]) {
  const [one, other] = [centreOf(stage, from), centreOf(stage, to)];
  const hasOpposite = all.some((each) => each.from === to && each.to === from);
  const bend = hasOpposite ? stage.bend / Math.hypot(other.x - one.x, other.y - one.y) : 0;
  const control = {
    x: (one.x + other.x) / 2 + (other.y - one.y) * bend,
    y: (one.y + other.y) / 2 - (other.x - one.x) * bend,
  };
  const begin = towards(one, control, stage.radius + 0.5 * stage.em);
  const end = towards(other, control, stage.radius + 1.2 * stage.em);
  const part = (t: number, name: "x" | "y") => (1 - t) ** 2 * begin[name] + 2 * t * (1 - t) * control[name] + t ** 2 * end[name];
  const curve: Curve = (t) => ({ x: part(t, "x"), y: part(t, "y") });
  return {
    curve, end, path: `M${begin.x} ${begin.y}Q${control.x} ${control.y} ${end.x} ${end.y}`,
    angle: Math.atan2(end.y - control.y, end.x - control.x) * 180 / Math.PI,
  };
}

function around({ x, y }: Point, width: number, height = width): Box {
  return { x: x - width / 2, y: y - height / 2, width, height };
}

function sharedArea(one: Box, other: Box): number {
  return Math.max(0, Math.min(one.x + one.width, other.x + other.width) - Math.max(one.x, other.x)) *
    Math.max(0, Math.min(one.y + one.height, other.y + other.height) - Math.max(one.y, other.y));
}

export interface Course {
  arrow: Arrow;
  path: string;
  /** Where the line ends, and its direction there in degrees. */
  end: Point;
  angle: number;
  label: Box;
}

/** Where on its arrow a label may be, best first. */
const kLabelPlaces = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74, 0.18];
/** Points of an arrow that labels of other arrows avoid. */
const kLinePoints = Array.from({ length: 21 }, (_, index) => index / 20);

/** Each label takes the place on its arrow where it covers the least of the rest. */
export function coursesOf(stage: Stage, { arrows, figures }: Scene): Course[] {
  const { em } = stage;
  const lines = arrows.map((arrow) => lineOf(stage, arrow, arrows));
  const taken = figures.flatMap(({ member, rows }) =>
    [listBox(stage, member, rows.length), around(centreOf(stage, member), 2 * stage.radius)]);
  return lines.map(({ curve, ...line }, index) => {
    const arrow = arrows[index]!;
    // Wide enough for the widest of the usual fonts, DejaVu Sans.
    const width = (Math.max(...arrow.lines.map((text) => text.length)) * 0.53 + 1.6) * em;
    const height = (arrow.lines.length * 1.25 + 0.55) * em;
    const crossed = lines.flatMap((other, at) =>
      (at === index ? [around(line.end, em)] : kLinePoints.map((t) => around(other.curve(t), em / 3))));
    const covered = (box: Box) => [...taken, ...crossed].reduce((sum, other) => sum + sharedArea(box, other), 0);
    const label = kLabelPlaces.map((t) => inside(stage, around(curve(t), width, height)))
      .reduce((best, box) => (covered(box) < covered(best) ? box : best));
    taken.push({ x: label.x - em / 2, y: label.y - em / 4, width: width + em, height: height + em / 2 });
    return { ...line, arrow, label };
  });
}

/** A single member is drawn at most this much larger than those of a full stage. */
const kZoomMax = 1.6;

/** The CSS transform that fills the stage with the members that exist so far. */
export function zoomOf(stage: Stage, { figures }: Scene): string {
  const boxes = figures.flatMap(({ member }) =>
    [listBox(stage, member, stage.rowsMax), around(centreOf(stage, member), 2 * stage.radius + stage.em)]);
  const [left, top] = [Math.min(...boxes.map((box) => box.x)), Math.min(...boxes.map((box) => box.y))];
  const width = Math.max(...boxes.map((box) => box.x + box.width)) - left;
  const height = Math.max(...boxes.map((box) => box.y + box.height)) - top;
  const zoom = Math.min(kZoomMax, (stage.width - 4) / width, (stage.height - 4) / height);
  return `translate(${(stage.width - zoom * width) / 2 - zoom * left}px, ${(stage.height - zoom * height) / 2 - zoom * top}px) scale(${zoom})`;
}
