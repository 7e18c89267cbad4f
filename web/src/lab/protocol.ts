// The messages of the lab: the experiments (GET /v1/lab), and the requests and answers of a run
// (WebSocket /v1/lab/stream). `readMessage` checks every answer.

import { problemText } from "../daemon/client";

/** States of members, as in a frame's `changed`. */
export const MemberState = {
  unaware: 0,
  spreading: 1,
  removed: 2,
  down: 3,
  suspected: 4,
  dead: 5,
  joining: 6,
  deadToSome: 7,
} as const;

export const kMemberStates = 8;

/** Kinds of packets, as in a frame's `sent`. */
export const PacketKind = {
  push: 0,
  question: 1,
  answer: 2,
  probe: 3,
  repair: 4,
  lost: 5,
} as const;

export interface SettingDescription {
  name: string;
  title: string;
  type: "integer" | "number" | "choice" | "boolean";
  min?: number;
  max?: number;
  default: number | string | boolean;
  unit?: string;
  about?: string;
  choices?: { value: string; title: string }[];
}

export interface ExperimentDescription {
  name: string;
  title: string;
  about: string;
  actions: ActionName[];
  settings: SettingDescription[];
}

export interface Catalogue {
  experiments: ExperimentDescription[];
  /** The page draws no more members, only summaries. */
  drawn_max: number;
}

export type SettingValue = number | string | boolean;
export type Points = Record<string, number>;

export interface Theory {
  /** [round, value], by the name of the measured curve. */
  curves: Record<string, [number, number][]>;
  /** [k, share of members that the rumor never reaches]. */
  residues: [number, number][];
}

export interface Started {
  type: "started";
  link: string;
  settings: Record<string, SettingValue>;
  members: number;
  interval_ms: number;
  theory: Theory;
}

export interface Note {
  at_ms: number;
  kind: string;
  member?: number;
  from?: number;
  by?: number;
  /** The distance from the member that started the rumor. */
  hops?: number;
  after_ms?: number;
}

/** One statement in a datagram, or a request to a service, at the moment when it is sent. */
export interface Message {
  at_ms: number;
  kind: string;
  from: number;
  to: number;
  /** The member that the message is about, or -1. */
  about: number;
}

/** A change in the list that `owner` keeps. With the status "unknown", `member` leaves the list. */
export interface Listed {
  at_ms: number;
  owner: number;
  member: number;
  status: string;
}

/** What the experiments story and service add to a frame. */
export interface Told {
  messages: Message[];
  listed: Listed[];
  left_out: number;
}

export interface Frame {
  type: "frame";
  number: number;
  at_ms: number;
  round: number;
  changed: [number, number][];
  values: [number, number][];
  sent: [number, number, number][];
  points: Points;
  notes: Note[];
  notes_left_out: number;
  told?: Told;
}

export interface Ended {
  type: "ended";
  at_ms: number;
  trace_hash: string;
  link: string;
  summary: Record<string, unknown>;
}

export type LabMessage =
  | Started
  | Frame
  | Ended
  | { type: "acted"; link: string; at_ms: number }
  | { type: "paused" }
  | { type: "playing"; real_speed: number }
  | { type: "error"; problem: string }
  /** Sent when there is nothing else to send, to keep the connection. */
  | { type: "heartbeat" }
  | { type: "closed"; reason: string };

export type Action =
  | { do: "rumor" | "kill" | "restart"; member: number }
  | { do: "partition"; members: number[] }
  | { do: "heal" }
  | { do: "clog"; from: number; to: number; for_ms: number }
  | { do: "add"; count: number };
export type ActionName = Action["do"];

export type LabRequest =
  | { type: "start"; link: string }
  | { type: "play"; speed: number }
  | { type: "pause" }
  | { type: "step" }
  | ({ type: "act"; at_ms?: number; dry_run?: boolean } & Action)
  | { type: "seek"; at_ms: number };

type Json = Record<string, unknown>;

function objectOf(value: unknown): Json {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Json) : {};
}

function isNumber(value: unknown): value is number {
  return typeof value === "number" && Number.isFinite(value);
}

/** The fields of `defaults`, from `value` if they have the same type there. */
function fields<T extends Record<string, number | string>>(value: Json, defaults: T): T {
  const read = { ...defaults };
  for (const [name, given] of Object.entries(value)) {
    const isValid = typeof given === typeof defaults[name] && (typeof given === "string" || isNumber(given));
    if (isValid) Object.assign(read, { [name]: given });
  }
  return read;
}

/** The entries of an object whose value passes a check. */
function entriesOf<T>(value: unknown, isValid: (part: unknown) => part is T): Record<string, T> {
  const valid = Object.entries(objectOf(value)).filter((entry): entry is [string, T] => isValid(entry[1]));
  return Object.fromEntries(valid);
}

/** Lists of finite numbers of the length `width`; others are left out. */
function tuples<T extends number[]>(value: unknown, width: T["length"]): T[] {
  return Array.isArray(value)
    ? value.filter((item): item is T => Array.isArray(item) && item.length >= width && item.every(isNumber)) : [];
}

function theoryOf(value: unknown): Theory {
  const lists = Object.entries(objectOf(value))
    .map(([name, part]) => [name, tuples<[number, number]>(part, 2)] as const)
    .filter(([, list]) => list.length > 0);
  const { residues = [], ...curves } = Object.fromEntries(lists);
  return { curves, residues };
}

function notesOf(value: unknown): Note[] {
  return (Array.isArray(value) ? value : []).map(objectOf)
    .filter((note) => typeof note.kind === "string")
    .map((note) => ({ ...entriesOf(note, isNumber), ...fields(note, { at_ms: 0, kind: "" }) }));
}

function toldOf({ messages, listed, told_left_out }: Json): { told?: Told } {
  if (!Array.isArray(messages) || !Array.isArray(listed)) return {};
  return {
    told: {
      messages: messages.map((each) => fields(objectOf(each), { at_ms: 0, kind: "", from: 0, to: 0, about: -1 })),
      listed: listed.map((each) => fields(objectOf(each), { at_ms: 0, owner: 0, member: 0, status: "" })),
      left_out: isNumber(told_left_out) ? told_left_out : 0,
    },
  };
}

/** One message of the stream; null if it is invalid. */
export function readMessage(text: string): LabMessage | null {
  let value: Json;
  try {
    value = objectOf(JSON.parse(text));
  } catch {
    return null;
  }
  const { type } = value;
  switch (type) {
    case "started":
      return {
        type, ...fields(value, { link: "", members: 0, interval_ms: 200 }), theory: theoryOf(value.theory),
        settings: entriesOf(value.settings, (part): part is SettingValue => typeof part !== "object"),
      };
    case "frame":
      return {
        type, ...fields(value, { number: 0, at_ms: 0, round: 0, notes_left_out: 0 }),
        changed: tuples<[number, number]>(value.changed, 2), values: tuples<[number, number]>(value.values, 2),
        sent: tuples<[number, number, number]>(value.sent, 3), points: entriesOf(value.points, isNumber),
        notes: notesOf(value.notes), ...toldOf(value),
      };
    case "ended":
      return { type, ...fields(value, { at_ms: 0, trace_hash: "", link: "" }), summary: objectOf(value.summary) };
    case "acted": {
      const { link, action } = fields(value, { link: "", action: "" });
      const at_ms = Number.parseInt(action, 10);
      return Number.isNaN(at_ms) ? null : { type, link, at_ms };
    }
    case "playing": return { type, ...fields(value, { real_speed: 1 }) };
    case "error": return { type, problem: problemText(objectOf(value.problem)) };
    case "closed": return { type, ...fields(value, { reason: "" }) };
    case "paused": case "heartbeat": return { type };
    default: return null;
  }
}
