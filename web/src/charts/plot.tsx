// A chart as SVG: measured curves, and the curve of a theory behind them. The page and the exported
// files use the same function.
import type { ComponentChild, VNode } from "preact";
import { axisFor, shortNumber, ticksOf, type Axis } from "./scale";

/** More points than pixels do not change the picture, so some are left out. */
const kPlotPointsMax = 500;

export interface Curve {
  name: string;
  points: readonly (readonly [number, number])[];
  /** A theory is drawn behind, dashed and grey. */
  kind: "measured" | "theory";
  /** The index of its colour. */
  colour: number;
  /** Dots instead of a line, for single measurements. */
  isDots?: boolean;
  /** A dotted line, for the second curve of one colour. */
  isDotted?: boolean;
}

export interface PlotModel {
  title: string;
  xTitle: string;
  yTitle: string;
  curves: readonly Curve[];
  /** A histogram in the first colour. Each bar is [from, to, height]. */
  histogram?: { name: string; bars: readonly (readonly [number, number, number])[] };
  /** The vertical axis shows only whole numbers. */
  isCount?: boolean | undefined;
  isLog?: boolean | undefined;
  yMost?: number | undefined;
  /** Ends of the horizontal axis; without them, the curves decide. */
  xRange?: readonly [number, number];
}

export interface PlotColours {
  paper: string;
  ink: string;
  faint: string;
  grid: string;
  theory: string;
  /** Measured curves. */
  series: readonly string[];
}

const kWidth = 420;
const kHeight = 232;
const kLeft = 48;
const kRight = 10;
const kTop = 26;
const kBottom = 34;
/** The mean width of a letter in a wide font, and the distance between two names of the legend. */
const kLetterWidth = 6.4;
const kLegendGap = 12;
/** Each row of the legend after the first makes the chart higher by this. */
const kLegendRowHeight = 14;
const kFont = "system-ui, sans-serif";

interface Frame {
  x: Axis;
  y: Axis;
  isLog: boolean;
}

function frameOf(model: PlotModel): Frame {
  const points = model.curves.flatMap((curve) => curve.points);
  const bars = model.histogram?.bars ?? [];
  const x = axisFor([...points.map((point) => point[0]), ...bars.flatMap((bar) => [bar[0], bar[1]])], false);
  const y = axisFor([...points.map((point) => point[1]), ...bars.map((bar) => bar[2])], model.isLog ?? false);
  if (model.xRange !== undefined) x.domain(model.xRange);
  if (model.yMost !== undefined) y.domain([y.domain()[0] ?? 0, model.yMost]);
  x.range([kLeft, kWidth - kRight]);
  y.range([kHeight - kBottom, kTop]).clamp(true);
  return { x, y, isLog: model.isLog ?? false };
}

function text(x: number, y: number, anchor: string, fill: string, words: string, size = 11): VNode {
  return (
    <text x={x.toFixed(1)} y={y.toFixed(1)} text-anchor={anchor} fill={fill} font-size={size} font-family={kFont}>
      {words}
    </text>
  );
}

function line(x1: number, y1: number, x2: number, y2: number, stroke: string): VNode {
  return (
    <line x1={x1.toFixed(1)} y1={y1.toFixed(1)} x2={x2.toFixed(1)} y2={y2.toFixed(1)}
      stroke={stroke} stroke-width={1} />
  );
}

function axes(model: PlotModel, frame: Frame, colours: PlotColours): VNode[] {
  const nodes: VNode[] = [];
  for (const tick of ticksOf(frame.y)) {
    if (model.isCount === true && !Number.isInteger(tick)) continue;
    const y = frame.y(tick);
    nodes.push(line(kLeft, y, kWidth - kRight, y, colours.grid));
    nodes.push(text(kLeft - 5, y + 4, "end", colours.faint, shortNumber(tick)));
  }
  for (const tick of ticksOf(frame.x)) {
    const x = frame.x(tick);
    nodes.push(line(x, kHeight - kBottom, x, kHeight - kBottom + 4, colours.faint));
    nodes.push(text(x, kHeight - kBottom + 15, "middle", colours.faint, shortNumber(tick)));
  }
  nodes.push(line(kLeft, kHeight - kBottom, kWidth - kRight, kHeight - kBottom, colours.faint));
  nodes.push(text(kWidth - kRight, kHeight - 5, "end", colours.faint, model.xTitle));
  nodes.push(text(4, 13, "start", colours.ink, model.title, 12));
  if (model.yTitle !== "") nodes.push(text(kWidth - kRight, 13, "end", colours.faint, model.yTitle));
  return nodes;
}

function thinned(points: Curve["points"]): Curve["points"] {
  const stride = Math.ceil(points.length / kPlotPointsMax);
  if (stride <= 1) return points;
  return points.filter((_, index) => index % stride === 0 || index === points.length - 1);
}

function curveNodes(curve: Curve, frame: Frame, colours: PlotColours): VNode[] {
  const isTheory = curve.kind === "theory";
  const stroke = isTheory ? colours.theory : (colours.series[curve.colour] ?? colours.ink);
  const usable = thinned(curve.points).filter(([, y]) => Number.isFinite(y) && (!frame.isLog || y > 0));
  if (curve.isDots === true) {
    return usable.map(([x, y]) =>
      <circle cx={frame.x(x).toFixed(1)} cy={frame.y(y).toFixed(1)} r={3.5} fill={stroke} />);
  }
  const d = usable
    .map(([x, y], index) => `${index === 0 ? "M" : "L"}${frame.x(x).toFixed(1)} ${frame.y(y).toFixed(1)}`)
    .join("");
  return [<path d={d} fill="none" stroke={stroke} stroke-linejoin="round"
    {...(isTheory ? { "stroke-width": 2.5, "stroke-dasharray": "5 4" }
      : curve.isDotted === true ? { "stroke-width": 3, "stroke-dasharray": "2 3" } : { "stroke-width": 2 })} />];
}

interface LegendEntry {
  words: string;
  fill: string;
}

function legendEntry({ kind, name, colour, isDots, isDotted }: Curve, colours: PlotColours): LegendEntry {
  if (kind === "theory") return { words: `- - ${name}`, fill: colours.faint };
  const sign = isDots === true ? "●" : isDotted === true ? "···" : "—";
  return { words: `${sign} ${name}`, fill: colours.series[colour] ?? colours.ink };
}

/** The names of the bars and curves, if there are several. The first row ends before the title of the axis. */
function legendRows({ curves, histogram, xTitle }: PlotModel, colours: PlotColours): LegendEntry[][] {
  const entries = curves.map((curve) => legendEntry(curve, colours));
  if (histogram !== undefined) entries.unshift({ words: `■ ${histogram.name}`, fill: colours.series[0] ?? colours.ink });
  if (entries.length < 2) return [];
  const rows: LegendEntry[][] = [[]];
  let used = xTitle.length * kLetterWidth;
  for (const entry of entries) {
    const width = entry.words.length * kLetterWidth + kLegendGap;
    if (used + width > kWidth - kLeft - kRight) {
      rows.push([]);
      used = 0;
    }
    rows.at(-1)?.push(entry);
    used += width;
  }
  return rows;
}

/** One text, so that its names cannot overlap in any font. */
function legendRow(entries: readonly LegendEntry[], row: number): VNode {
  return (
    <text x={kLeft} y={kHeight - 5 + row * kLegendRowHeight} font-size={10.5} font-family={kFont}>
      {entries.map(({ words, fill }, index) => <tspan dx={index === 0 ? 0 : kLegendGap} fill={fill}>{words}</tspan>)}
    </text>
  );
}

/** The ends of all curves in words, for screen readers. */
function plotWords(model: PlotModel): string {
  const ends = model.curves.map((curve) => {
    const last = curve.points[curve.points.length - 1];
    if (last === undefined) return `${curve.name}: no points yet`;
    return `${curve.name}: ${shortNumber(last[1])} at ${shortNumber(last[0])} ${model.xTitle}`;
  });
  if (model.histogram !== undefined) ends.push(`${model.histogram.name}: ${model.histogram.bars.length} bars`);
  return `${model.title}. ${ends.join("; ")}`;
}

/** The chart as one `svg` element. */
export function plotNode(model: PlotModel, colours: PlotColours): VNode {
  const frame = frameOf(model);
  const theories = model.curves.filter((curve) => curve.kind === "theory");
  const measured = model.curves.filter((curve) => curve.kind === "measured");
  const rows = legendRows(model, colours);
  const height = kHeight + Math.max(0, rows.length - 1) * kLegendRowHeight;
  return (
    <svg xmlns="http://www.w3.org/2000/svg" viewBox={`0 0 ${kWidth} ${height}`} class="plot"
      role="img" aria-label={plotWords(model)}>
      <rect width={kWidth} height={height} fill={colours.paper} />
      {axes(model, frame, colours)}
      {model.histogram?.bars.map(([from, to, count]) => (
        <rect x={frame.x(from).toFixed(1)} y={frame.y(count).toFixed(1)} fill={colours.series[0] ?? colours.ink}
          width={Math.max(1, frame.x(to) - frame.x(from) - 1).toFixed(1)}
          height={(kHeight - kBottom - frame.y(count)).toFixed(1)} />
      ))}
      {[...theories, ...measured].flatMap((curve) => curveNodes(curve, frame, colours))}
      {rows.map(legendRow)}
    </svg>
  );
}

function escaped(value: string): string {
  return value.replace(/&/g, "&amp;").replace(/</g, "&lt;").replace(/>/g, "&gt;").replace(/"/g, "&quot;");
}

/** SVG elements as text, for a file. Components are not supported. */
export function svgText(node: ComponentChild): string {
  if (node === null || node === undefined || typeof node === "boolean") return "";
  if (Array.isArray(node)) return (node as ComponentChild[]).map(svgText).join("");
  if (typeof node !== "object") return escaped(String(node));
  if (!("type" in node) || typeof node.type !== "string") return "";
  const properties = node.props as Record<string, unknown>;
  const attributes = Object.entries(properties)
    .filter(([name, value]) => name !== "children" && value !== undefined && value !== null)
    .map(([name, value]) => ` ${name}="${escaped(String(value as string | number))}"`)
    .join("");
  return `<${node.type}${attributes}>${svgText(properties["children"] as ComponentChild)}</${node.type}>`;
}

export function Plot({ model, colours }: { model: PlotModel; colours: PlotColours }) {
  return plotNode(model, colours);
}
