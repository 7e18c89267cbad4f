// Draws a layout on a canvas, with one path per status and one for all links: this is fast.
import type { ZoomTransform } from "d3-zoom";
import { themeColor } from "../common/theme";
import { placeLabels, type Dot } from "./labels";
import type { Layout } from "./layout";

/** With more visible members, only marked ones have a name. */
const kNamesMax = 60;

interface GraphColors {
  status: string[];
  link: string;
  text: string;
  quiet: string;
  surface: string;
  accent: string;
  group: string;
}

export function graphColors(): GraphColors {
  return {
    status: ["alive", "suspect", "dead", "left", "suspect"].map((name) => themeColor(`--status-${name}`)),
    link: themeColor("--link-line"),
    text: themeColor("--text"),
    quiet: themeColor("--text-quiet"),
    surface: themeColor("--surface"),
    accent: themeColor("--accent"),
    group: themeColor("--surface-raised"),
  };
}

export interface Scene {
  layout: Layout;
  camera: ZoomTransform;
  colors: GraphColors;
  width: number;
  height: number;
  hovered: number;
  selected: number;
}

type Context = CanvasRenderingContext2D;

/** Pixels. The radius grows slower than the scale, so that small scales stay readable. */
export function memberRadius({ camera }: Pick<Scene, "camera">): number {
  return Math.max(2, Math.min(10, 7 * Math.sqrt(camera.k)));
}

/** A text with a border, so that it is readable above lines. */
function drawText(context: Context, text: string, x: number, y: number, color: string, border: string): void {
  context.strokeStyle = border;
  context.lineWidth = 3;
  context.lineJoin = "round";
  context.strokeText(text, x, y);
  context.fillStyle = color;
  context.fillText(text, x, y);
}

function drawGroups(context: Context, { layout, camera, colors }: Scene): void {
  if (layout.groups.length < 2) return;
  context.fillStyle = colors.group;
  for (const { x, y, radius } of layout.groups) {
    context.beginPath();
    context.arc(camera.applyX(x), camera.applyY(y), radius * camera.k, 0, 2 * Math.PI);
    context.fill();
  }
}

function drawGroupNames(context: Context, { layout, camera, colors }: Scene): void {
  if (layout.groups.length < 2) return;
  context.font = "600 14px system-ui, sans-serif";
  for (const { name, x, y, radius } of layout.groups) {
    drawText(context, name === "" ? "(none)" : name, camera.applyX(x), camera.applyY(y - radius) - 11, colors.text,
      colors.surface);
  }
}

/** Draws the links of one member, or all links if `member` is -1. */
function drawLinks(context: Context, { layout: { links, x, y }, camera }: Scene, member: number): void {
  context.beginPath();
  for (let index = 0; index < links.length; index += 2) {
    const from = links[index] as number;
    const to = links[index + 1] as number;
    if (member >= 0 && from !== member && to !== member) continue;
    context.moveTo(camera.applyX(x[from] as number), camera.applyY(y[from] as number));
    context.lineTo(camera.applyX(x[to] as number), camera.applyY(y[to] as number));
  }
  context.stroke();
}

function drawAllLinks(context: Context, scene: Scene): void {
  const isDense = scene.layout.links.length > 2_000;
  context.strokeStyle = scene.colors.link;
  context.globalAlpha = isDense ? 0.28 : 0.6;
  context.lineWidth = isDense ? 0.7 : 1;
  drawLinks(context, scene, -1);
  context.globalAlpha = 1;
  const member = scene.hovered >= 0 ? scene.hovered : scene.selected;
  if (member < 0) return;
  context.strokeStyle = scene.colors.accent;
  context.lineWidth = 1.5;
  drawLinks(context, scene, member);
}

function addShape(context: Context, status: number, x: number, y: number, radius: number): void {
  switch (status) {
    case 1: // suspect: a triangle
      context.moveTo(x, y - 1.25 * radius);
      context.lineTo(x + 1.15 * radius, y + 0.85 * radius);
      context.lineTo(x - 1.15 * radius, y + 0.85 * radius);
      context.closePath();
      break;
    case 2: // dead: a cross
      context.moveTo(x - radius, y - radius);
      context.lineTo(x + radius, y + radius);
      context.moveTo(x + radius, y - radius);
      context.lineTo(x - radius, y + radius);
      break;
    case 4: // troubled: a square
      context.rect(x - radius, y - radius, 2 * radius, 2 * radius);
      break;
    default: // alive: a disc; left: a ring
      context.moveTo(x + radius, y);
      context.arc(x, y, radius, 0, 2 * Math.PI);
  }
}

function drawMembers(context: Context, scene: Scene): void {
  const { layout: { x, y, status }, camera, width, height } = scene;
  const radius = memberRadius(scene);
  scene.colors.status.forEach((color, code) => {
    context.beginPath();
    for (let index = 0; index < x.length; index += 1) {
      if (status[index] !== code) continue;
      const px = camera.applyX(x[index] as number);
      const py = camera.applyY(y[index] as number);
      if (px < -radius || py < -radius || px > width + radius || py > height + radius) continue;
      addShape(context, code, px, py, radius);
    }
    context.fillStyle = color;
    context.strokeStyle = color;
    context.lineWidth = Math.max(1.5, radius * 0.45);
    if (code < 2 || code === 4) context.fill();
    else context.stroke();
  });
}

/** A ring around one member. */
function drawRing(context: Context, scene: Scene, member: number, color: string, dash: number[] = []): void {
  const { layout: { x, y }, camera } = scene;
  if (member < 0 || member >= x.length) return;
  context.strokeStyle = color;
  context.lineWidth = 2;
  context.setLineDash(dash);
  context.beginPath();
  const radius = memberRadius(scene) + 4;
  context.arc(camera.applyX(x[member] as number), camera.applyY(y[member] as number), radius, 0, 2 * Math.PI);
  context.stroke();
  context.setLineDash([]);
}

/** The names of the marked members, and of all visible ones if there is room. */
function drawNames(context: Context, scene: Scene): void {
  const { layout, camera, width, height, colors } = scene;
  context.font = "13px system-ui, sans-serif";
  const marked = [scene.hovered, scene.selected, layout.self].filter((index) => index >= 0);
  const visible: number[] = [];
  for (let index = 0; index < layout.x.length && visible.length <= kNamesMax; index += 1) {
    const px = camera.applyX(layout.x[index] as number);
    const py = camera.applyY(layout.y[index] as number);
    if (px > 0 && py > 0 && px < width && py < height) visible.push(index);
  }
  const named = [...new Set([...marked, ...(visible.length > kNamesMax ? [] : visible)])];
  const dots = named.map((index): Dot => {
    const [x, y] = [layout.x[index] as number, layout.y[index] as number];
    const middle = layout.groups.find((group) => Math.hypot(x - group.x, y - group.y) <= group.radius) ?? { x, y };
    return { x: camera.applyX(x), y: camera.applyY(y), outward: [x - middle.x, y - middle.y],
      labelWidth: context.measureText(layout.names[index] ?? "").width };
  });
  // The ring of a marked member is 5 pixels wider than its shape.
  placeLabels(dots, memberRadius(scene) + 6, width).forEach((box, place) => {
    const name = layout.names[named[place] as number] ?? "";
    const behind = layout.groups.length > 1 ? colors.group : colors.surface;
    if (box !== null) drawText(context, name, box.x, box.y, colors.text, behind);
  });
}

export function paintGraph(context: Context, scene: Scene): void {
  const { colors } = scene;
  context.clearRect(0, 0, scene.width, scene.height);
  context.textAlign = "center";
  context.textBaseline = "middle";
  drawGroups(context, scene);
  drawAllLinks(context, scene);
  drawMembers(context, scene);
  drawGroupNames(context, scene);
  drawRing(context, scene, scene.layout.self, colors.accent);
  drawRing(context, scene, scene.hovered, colors.text, [3, 3]);
  drawRing(context, scene, scene.selected, colors.text);
  drawNames(context, scene);
}
