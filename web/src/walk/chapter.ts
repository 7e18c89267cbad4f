// The parts of a chapter. The texts are in chapters/; chapter_view.tsx shows them.

import type { ComponentType } from "preact";
import { curvesModel, type ChartName, type CurvesName } from "../lab/charts";
import { isClaim, type Claim, type Look, type Words } from "./claims";
import type { Run, RunPlan } from "./recording";

/** Asks what the next step will show. Its claims are about that step. */
export interface Question {
  asks: Words;
  /** The right answer is the one that is a claim. */
  choices: readonly (string | Claim)[];
}

/** How a step is shown. The chapter has the defaults. */
export interface Manner {
  /** Real milliseconds per round. */
  roundMs: number;
  /** The text beside a member of a small group. */
  label?: (run: Run, member: number) => string;
  /** Which messages are drawn, if not all. */
  draws?: (from: number, to: number) => boolean;
}

/** The run plays from the stop of the step before, or from its beginning if that had another run. */
export interface Step extends Partial<Manner> {
  run: RunPlan;
  /** Runs for the chart and the claims only. */
  beside?: readonly RunPlan[];
  /** The round after which it stops. */
  stop: number;
  says: Words;
  /** `stop` is the last round that the chart will show. */
  chart?: (runs: readonly Run[], stop: number) => ReturnType<typeof curvesModel>;
  question?: Question;
}

/** A part of the lab, with the settings and charts that matter in this chapter. */
export interface Playground {
  link: string;
  settings: readonly string[];
  charts: readonly ChartName[];
  hasSweep?: boolean;
  hasNotes?: boolean;
  /** Each ends with a question: an answer would be a claim without a check. */
  tries: readonly string[];
}

export interface Chapter extends Manner {
  name: string;
  title: string;
  /** What the colours mean, if they show the members' numbers. */
  numbers?: string;
  steps: readonly Step[];
  playground: Playground;
  /** What the papers say. Claims about a run belong into the steps. */
  Theory: ComponentType;
  sources: readonly { title: string; where: string }[];
}

export function plansOf(step: Step): RunPlan[] {
  return [step.run, ...step.beside ?? []];
}

/** What the runs of a step contradict: in its words, and in the question that it answers. */
export function doubtsOf({ steps }: Chapter, index: number): Look<string[]> {
  const question = steps[index - 1]?.question;
  const parts = [...steps[index]?.says ?? [], ...question?.asks ?? [], ...question?.choices ?? []];
  return (...runs) => parts.filter(isClaim).map((claim) => claim.doubt(...runs)).filter((doubt) => doubt !== "");
}

/** A chart of the lab, with an axis that does not move while the run plays. */
export const curves = (name: CurvesName): NonNullable<Step["chart"]> => (runs, stop) => {
  const model = curvesModel(name, runs.map((run) => ({
    name: runs.length > 1 ? run.name : "", started: run.started,
    samples: run.shots.map((shot) => ({ ...shot, at_ms: Math.min(shot.at_ms, shot.round * run.started.interval_ms) })),
  })), String(runs[0]?.started.settings["experiment"]));
  const shown = model.curves.map((curve) => ({ ...curve, points: curve.points.filter(([round]) => round <= stop) }));
  return { ...model, curves: shown, xRange: [0, stop] };
};
