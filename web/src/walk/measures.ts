// What the claims of several chapters measure in a run.

import { MemberState, PacketKind, type Note } from "../lab/protocol";
import type { Look } from "./claims";
import type { Run, Shot } from "./recording";

export const members: Look<number> = (run) => run.now.states.length;
export const rounds: Look<number> = (run) => run.now.round;

export const setting = (name: string): Look<number> => (run) => Number(run.started.settings[name]);
export const point = (name: string): Look<number> => (run) => run.now.points[name] ?? NaN;
export const uses = (name: string, value: string): Look<boolean> => (run) => run.started.settings[name] === value;

/** The same measure of a run beside the first; 0 is the first of them. */
export const beside = (index: number, measure: Look<number>): Look<number> => (_, ...others) =>
  (others[index] === undefined ? NaN : measure(others[index]));

export function inState({ states }: Shot, state: number): number {
  return states.filter((each) => each === state).length;
}

export const sending: Look<number> = (run) => inState(run.now, MemberState.spreading);
export const unaware: Look<number> = (run) => inState(run.now, MemberState.unaware);
export const knowing: Look<number> = (run) => members(run) - unaware(run);

/** The first round after which at least this share of the members knows the rumor. */
export const roundOfShare = (share: number): Look<number> => (run) =>
  run.shots.find((shot) => (shot.points["infected"] ?? 0) >= share)?.round ?? NaN;

/** Copies of the rumor that were sent in the last round, and those of them that told nothing new. */
export const copies: Look<number> = (run) => run.now.sent.filter(([, , kind]) => kind === PacketKind.push).length;
export const wasted: Look<number> = (run) => copies(run) - run.now.notes.filter((note) => note.kind === "learned").length;

export function notes(run: Run, kind: string): Note[] {
  return run.shots.flatMap((shot) => shot.notes).filter((note) => note.kind === kind);
}

export function isBetween(value: number, least: number, most: number): boolean {
  return value >= least && value <= most;
}
