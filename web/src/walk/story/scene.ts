// One step of a story as members, lists and arrows, and the same in words.

import type { Message } from "../../lab/protocol";
import type { Script, Step } from "./script";
import type { Life, Tape } from "./tape";

export type Tone = "plain" | "news" | "well" | "warning" | "error";

export interface Row {
  name: string;
  word: string;
  tone: Tone;
}

/** Something that may change during a step: after `wave` waves of arrows, `before` becomes `now`. */
export interface Changing<T> {
  now: T;
  before: T | null;
  /** Null if it does not change. */
  wave: number | null;
}

export interface Figure {
  member: number;
  name: string;
  life: Changing<Life>;
  heading: Changing<string>;
  rows: Changing<Row>[];
  /** Stands in a list without rows. */
  blank: string;
}

export interface Arrow {
  from: number;
  to: number;
  lines: string[];
  tone: Tone;
  /** Arrows that begin at the same moment are one wave. From 0. */
  wave: number;
  /** Its receiver is down. */
  isLost: boolean;
}

export interface Scene {
  figures: Figure[];
  arrows: Arrow[];
}

const kStatuses: Record<string, [string, Tone]> = {
  alive: ["alive", "well"], suspect: ["suspect", "warning"], dead: ["dead", "error"],
  passing: ["works", "well"], avoided: ["in doubt", "warning"], critical: ["down", "error"],
};

const kRumorWords: Partial<Record<Life, string>> = { unaware: "Unaware", spreading: "Telling", quiet: "Quiet" };

const kBlanks = { members: "nobody", instances: "empty", rumor: "no rumor" };

const kTones: Record<string, Tone> = {
  alive: "news", rumor: "news", passing: "news", critical: "error", request: "well", new: "well", known: "warning",
  silent: "warning", dead: "error", failed_request: "error",
};

/** Such as "Seed, A and B". */
function joined(words: readonly string[]): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/** The label of messages of one kind, from one member to another. */
function labelOf(messages: readonly Message[], names: readonly string[]): string {
  const { kind, from } = messages[0]!;
  const members = [...new Set(messages.map((each) => each.about))].sort((one, other) => one - other);
  const about = joined(members.map((member) => names[member] ?? ""));
  const count = messages.length;
  const times = count > 1 ? ` ×${count}` : "";
  switch (kind) {
    case "hello": return `Hello?${times}`;
    case "challenge": return "Who are you?";
    case "alive": return members.every((member) => member === from) ? `I am ${about}` : `Meet ${about}`;
    case "ping": return `Still there?${times}`;
    case "ack": return `Yes${times}`;
    case "check": return `Try ${about} for me`;
    case "silent": return `${about} is silent`;
    case "dead": return `${about} is dead`;
    case "passing": return `${about} works`;
    case "critical": return `${about} is down`;
    case "request": return count > 1 ? `${count} requests` : "1 request";
    case "failed_request": return count > 1 ? `${count} requests fail` : "1 request fails";
    case "rumor": return "The rumor";
    case "new": return "That’s new!";
    case "known": return "I knew that";
    default: return kind;
  }
}

/** In the order of the first item of each group. */
function grouped<T>(items: readonly T[], keyOf: (item: T) => string | number): T[][] {
  const groups = new Map<string | number, T[]>();
  for (const item of items) groups.set(keyOf(item), [...groups.get(keyOf(item)) ?? [], item]);
  return [...groups.values()];
}

function lifeAt({ lives }: Tape, member: number, at_ms: number) {
  return lives.filter((each) => each.member === member && each.at_ms <= at_ms).at(-1);
}

function rowOf(script: Script, member: number, status: string | undefined): Row | null {
  if (status === undefined || status === "unknown") return null;
  const name = script.names[member] ?? "";
  if (script.keeps === "rumor") return { name: `from ${name}`, word: "", tone: "news" };
  const [word, tone] = kStatuses[status] ?? [status, "plain"];
  return { name, word, tone };
}

function figureOf(script: Script, step: Step, tape: Tape, member: number, waveAt: (at_ms: number) => number): Figure | null {
  const [from_ms, to_ms] = step.between;
  const life = lifeAt(tape, member, to_ms);
  if (life === undefined) return null;
  const lifeBefore = lifeAt(tape, member, from_ms)?.life ?? null;
  const own = tape.listed.filter((each) => each.owner === member && each.at_ms <= to_ms);
  const rows = script.names.flatMap((_, listed): Changing<Row>[] => {
    const changes = own.filter((each) => each.member === listed);
    const last = changes.at(-1);
    const now = rowOf(script, listed, last?.status);
    if (last === undefined || now === null) return [];
    const before = rowOf(script, listed, changes.filter((each) => each.at_ms <= from_ms).at(-1)?.status);
    return [{ now, before, wave: before?.word === now.word ? null : waveAt(last.at_ms) }];
  });
  const name = script.names[member] ?? "";
  const wave = lifeBefore === life.life ? null : lifeBefore === null ? 0 : waveAt(life.at_ms);
  const headingOf = (of: Life) => kRumorWords[of] ?? (of === "down" ? `${name}: ${step.run.killed ?? "down"}` : `${name}’s list`);
  const hasBegunIt = script.keeps === "rumor" && life.life !== "unaware" && rows.length === 0;
  return {
    member, name, rows,
    life: { now: life.life, before: lifeBefore, wave },
    heading: { now: headingOf(life.life), before: lifeBefore === null ? null : headingOf(lifeBefore), wave },
    blank: hasBegunIt ? "began it" : life.life === "down" ? "no list" : kBlanks[script.keeps],
  };
}

/** The stream does not say what news of a service is. The list of its receiver does. */
function withContent({ listed }: Tape, message: Message): Message {
  if (message.kind !== "service") return message;
  const effect = listed.find((each) =>
    each.owner === message.to && each.member === message.about && each.at_ms > message.at_ms);
  return { ...message, kind: effect?.status ?? message.kind };
}

export function sceneOf(script: Script, step: Step, tape: Tape): Scene {
  const [from_ms, to_ms] = step.between;
  const shown = tape.messages.filter((each) => each.at_ms >= from_ms && each.at_ms < to_ms &&
    step.shows.includes(each.kind) && (step.only?.(each) ?? true))
    .map((each) => withContent(tape, each));
  const pairs = grouped(shown, ({ from, to }) => `${from} ${to}`);
  const waves = [...new Set(pairs.map((messages) => messages[0]!.at_ms))];
  const arrows = pairs.map((messages): Arrow => {
    const { from, to, at_ms } = messages[0]!;
    const last = messages.at(-1)!;
    return {
      from, to, wave: waves.indexOf(at_ms), tone: kTones[last.kind] ?? "plain",
      lines: grouped(messages, (each) => each.kind).map((same) => labelOf(same, script.names)),
      isLost: lifeAt(tape, to, last.at_ms)?.life === "down",
    };
  });
  const waveAt = (at_ms: number) => waves.filter((each) => each < at_ms).length;
  return { arrows, figures: script.names.flatMap((_, member) => figureOf(script, step, tape, member, waveAt) ?? []) };
}

/** For screen readers: a sentence for each arrow, and one for each member. */
export function sentencesOf(script: Script, { arrows, figures }: Scene): { messages: string[]; lists: string[] } {
  return {
    messages: arrows.map(({ from, to, lines, isLost }) =>
      `${script.names[from]} to ${script.names[to]}: ${lines.join(", ")}${isLost ? " (no answer)" : ""}`),
    lists: figures.map(({ name, life, heading: { now: heading }, rows, blank }) => {
      const entries = rows.map(({ now }) => `${now.name} ${now.word}`.trim()).join(", ") || blank;
      if (script.keeps === "rumor") return `${name}: ${heading.toLowerCase()}, ${entries}`;
      if (life.now !== "down") return `${heading}: ${entries}`;
      return rows.length === 0 ? heading : `${heading}. Its list: ${entries}`;
    }),
  };
}
