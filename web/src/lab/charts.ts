// The charts of each experiment, with the points of one or two runs and the curve of the theory.

import type { Curve, PlotModel } from "../charts/plot";
import type { LabPlayer } from "./player";
import type { Started } from "./protocol";
import type { PointSample, RunStore } from "./run_store";

interface ChartDescription {
  title: string;
  yTitle: string;
  /** Names of the measured points, with titles for a chart with several curves. */
  points: Record<string, string>;
  /** The name of the theory's curve, if it differs from that of the point. */
  theory?: string;
  isLog?: boolean;
  isCount?: boolean;
  yMost?: number;
}

const kShare = "share of members";
const kCharts = {
  infected: { title: "Members that know the rumor", yTitle: kShare, points: { infected: "" }, yMost: 1 },
  joined: { title: "Members that know all members", yTitle: kShare, points: { joined: "" }, yMost: 1 },
  spreading: { title: "Members that send the rumor", yTitle: kShare, points: { spreading: "" } },
  messages: { title: "Messages", yTitle: "per member", points: { messages_per_member: "" } },
  bytes: { title: "Bytes", yTitle: "per member", points: { bytes_per_member: "" } },
  different: { title: "Differing entries", yTitle: "sum of all members", points: { different: "" } },
  variance: {
    title: "Distance from the mean", yTitle: "variance, relative to the beginning", points: { relative_variance: "" },
    theory: "variance", isLog: true,
  },
  verdicts: {
    title: "Suspicions and false deaths", yTitle: "number", isCount: true,
    points: { suspicions: "suspicions", false_deaths: "false deaths" },
  },
  requests: {
    title: "Requests of the client", yTitle: "number", isCount: true, points: { requests: "all", failed_requests: "failed" },
  },
} satisfies Record<string, ChartDescription>;

export type CurvesName = keyof typeof kCharts;
export type ChartName = CurvesName | "detection";

/** What a chart needs of a run. The name is empty if there is only one run. */
export interface ChartRun {
  name: string;
  started: Started | null;
  samples: readonly PointSample[];
}

const kChartsOf: Record<string, readonly ChartName[]> = {
  rumor: ["infected", "spreading", "messages", "bytes"],
  detection: ["detection", "verdicts", "bytes"],
  sync: ["different", "messages", "bytes"],
  average: ["variance", "messages", "bytes"],
  group: ["joined", "infected", "verdicts", "bytes"],
  story: ["detection", "messages", "bytes"],
  service: ["requests", "messages", "bytes"],
};

/** The theory's curve is shown at least this far. */
const kTheoryRounds = 25;

/** Bars of the distribution of detection times. */
const kDetectionBars = 24;

export function chartNamesOf(experiment: string): readonly ChartName[] {
  return kChartsOf[experiment] ?? ["messages", "bytes"];
}

/** All other experiments run complete overlays, which have no common rounds. */
export function isByClock(experiment: string): boolean {
  return !["rumor", "sync", "average"].includes(experiment);
}

function pointsOf(run: ChartRun, name: string, byClock: boolean): [number, number][] {
  const points: [number, number][] = [];
  const unit = byClock ? 1_000 : (run.started?.interval_ms ?? 1_000);
  for (const sample of run.samples) {
    const value = sample.points[name];
    if (value !== undefined) points.push([sample.at_ms / unit, value]);
  }
  return points;
}

function theoryOf({ started, samples }: ChartRun, name: string): Curve[] {
  // The curve ends a little after the measured one.
  const end = Math.max(kTheoryRounds, samples.at(-1)?.round ?? 0);
  const points = (started?.theory.curves[name] ?? []).filter(([round]) => round <= end);
  return points.length === 0 ? [] : [{ name: "theory", points, kind: "theory", colour: 0 }];
}

/** The curves of all runs, and the theory of the first. */
export function curvesModel(name: CurvesName, runs: readonly ChartRun[], experiment: string): PlotModel {
  const chart: ChartDescription = kCharts[name];
  const byClock = isByClock(experiment);
  const points = Object.entries(chart.points);
  const theory = chart.theory ?? points[0]?.[0] ?? "";
  const measured = runs.flatMap((run, index) => points.map(([point, title], part): Curve => ({
    name: [title, run.name].filter((each) => each !== "").join(", ") || "measured",
    points: pointsOf(run, point, byClock), kind: "measured",
    // A run has the same colour in all charts.
    ...(runs.length > 1 ? { colour: index, isDotted: part > 0 } : { colour: part }),
  })));
  return {
    title: chart.title, yTitle: chart.yTitle, isLog: chart.isLog, isCount: chart.isCount, yMost: chart.yMost,
    xTitle: byClock ? "seconds" : "rounds",
    curves: [...(runs[0] === undefined || byClock ? [] : theoryOf(runs[0], theory)), ...measured],
  };
}

/** For each death, the time until the first or the last member declared it. */
export function detectionTimes(store: RunStore, who: "first" | "all"): number[] {
  const kind = who === "first" ? "dead" : "dead_to_all";
  return store.notes
    .filter((note) => note.kind === kind && note.after_ms !== undefined && note.after_ms >= 0)
    .map((note) => note.after_ms ?? 0);
}

/** Equal bars from 0 to `most`: [from, to, count]. The last one also counts larger values. */
export function histogram(values: readonly number[], bars: number, most: number): [number, number, number][] {
  if (values.length === 0) return [];
  const width = most / bars;
  const counts = new Array<number>(bars).fill(0);
  for (const value of values) {
    const index = Math.min(bars - 1, Math.floor(value / width));
    counts[index] = (counts[index] ?? 0) + 1;
  }
  return counts.map((count, index) => [index * width, (index + 1) * width, count]);
}

/**
 * Bars: until all members knew, in the first run. Dots: until the first member knew, or the second
 * run.
 */
function detectionModel(players: readonly LabPlayer[]): PlotModel {
  const [first, second] = players;
  const times = first === undefined ? [] : detectionTimes(first.store, "all");
  const other = second ?? first;
  const others = other === undefined ? [] : detectionTimes(other.store, second === undefined ? "first" : "all");
  const most = Math.max(1, ...times, ...others);
  const dots = histogram(others, kDetectionBars, most)
    .filter(([, , count]) => count > 0)
    .map(([from, to, count]): [number, number] => [(from + to) / 2, count]);
  const [title, barsName, dotsName] = second === undefined
    ? ["Time until members know a death", "all members", "the first member"]
    : ["Time until all members know a death", "first run", "second run"];
  return {
    title, xTitle: "ms", yTitle: "deaths", isCount: true,
    curves: [{ name: dotsName, points: dots, kind: "measured", colour: 1, isDots: true }],
    histogram: { name: barsName, bars: histogram(times, kDetectionBars, most) },
  };
}

export function chartModel(name: ChartName, players: readonly LabPlayer[], experiment: string): PlotModel {
  if (name === "detection") return detectionModel(players);
  const runs = players.map(({ store: { started, samples } }, index) =>
    ({ name: players.length < 2 ? "" : index === 0 ? "first run" : "second run", started, samples }));
  return curvesModel(name, runs, experiment);
}
