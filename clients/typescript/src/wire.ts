// The daemon's JSON, where it differs from what applications get.
import { checkBytes, wrongType } from "./arguments.js";
import type { Check, Data, Entry, Event, Instance, Item, Job, Payload } from "./values.js";

export type WirePayload = { payload?: string; payload_base64?: string };
export type WireValue = { key: string; value?: string | null; value_base64?: string };
export type WireEntry = Omit<Entry, "value"> & WireValue;
export type WireInstance = Omit<Instance, "endpoint" | "url">;
export type WireQuery = WirePayload & { id: string; name: string; from: { name: string } };
export type WireBatch = Record<"subscription" | "life" | "publisher", string> &
  Record<"offset" | "epoch" | "sequence" | "published_at_ms" | "seen_at_ms" | "bytes", number> & {
    type: "batch";
    channel?: number;
    /** From the bytes after its line. */
    entries: [topic: string, payload: Uint8Array][];
  };
export type WireItem = { subscription?: string; cursor?: string; cause?: string } & (
  | Extract<Item, { type: "gap" | "missed" | "member" }>
  | { type: "service"; kind: "changed" | "removed"; instance: WireInstance }
  | (Omit<Event, keyof Payload> & WirePayload)
  | (Omit<Job, keyof Payload | "type"> & WirePayload & { type: "job" })
  | { type: "record"; member: string; changes: WireValue[] }
  | { type: "state"; key: string; entry: WireEntry | null }
  | { type: "state_reload" | "ended"; reason: string }
  | { type: "session"; id: string; heartbeat_ms: number }
  | WireBatch
  | { type: "instances"; is_whole: boolean; changed: WireInstance[]; removed: string[] }
  | { type: "failing"; is_whole: boolean; added: string[]; removed: string[] }
  | { type: "existence"; is_service: boolean }
  | { type: "keys"; is_whole: boolean; changed: WireEntry[]; removed: string[] }
  | { type: "stale"; problem: { status: number; detail: string; cure?: string; field?: string } }
  | { type: "query"; query: WireQuery }
  | { type: "position" | "paused" | "drain" | "removed" }
);

export const LINE_FEED = 10;
export const encoder = new TextEncoder();
export const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

// A bundler would add a slow copy of `Buffer` to a page if the name stood alone.
const NodeBuffer = globalThis.Buffer as typeof Buffer | undefined;

/** For bytes that the application does not get: in Node they share their memory with others. */
export function encodeBriefly(text: string): Uint8Array {
  return NodeBuffer ? NodeBuffer.from(text) : encoder.encode(text);
}

export function joinBytes(pieces: Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

export function toBase64(data: Data): string {
  const bytes = typeof data === "string" ? encodeBriefly(data) : checkBytes(data);
  if (NodeBuffer)
    return NodeBuffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
  let letters = "";
  // In pieces, because a call takes a limited number of arguments.
  for (let at = 0; at < bytes.length; at += 8192) {
    letters += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return btoa(letters);
}

/** The body of a request that is not sent as JSON. */
export class RawBody {
  constructor(readonly bytes: Uint8Array) {}
}

/** The request that publishes one event. */
export function eventRequest(
  topic: string,
  payload: Uint8Array,
  after: string[] = [],
): [path: string, body: RawBody] {
  if (typeof topic !== "string") throw wrongType(topic, "a string as the topic");
  let path = `events?topic=${encodeURIComponent(topic)}`;
  for (const id of after) path += `&after=${encodeURIComponent(id)}`;
  return [path, new RawBody(payload)];
}

export function readPayload({ payload: text = "", payload_base64 }: WirePayload): Payload {
  if (payload_base64 === undefined) return { payload: encoder.encode(text), text };
  const payload = Uint8Array.from(atob(payload_base64), (letter) => letter.charCodeAt(0));
  return { payload, text: new TextDecoder().decode(payload) };
}

function readValue({ value, value_base64 }: WireValue): Payload | undefined {
  if ((value ?? value_base64) === undefined) return undefined;
  return readPayload({ payload: value ?? "", payload_base64: value_base64 });
}

export function readEntry(entry: WireEntry): Entry {
  const value = readValue(entry);
  return { ...entry, value: value?.payload, text: value?.text };
}

export function readInstance(instance: WireInstance): Instance {
  const { address, port } = instance;
  const authority = (address.includes(":") ? `[${address}]` : address) + (port ? `:${port}` : "");
  const url = `http://${authority.replaceAll("%", "%25")}`;
  return { ...instance, endpoint: port ? authority : address, url };
}

export function checkBody({ intervalMs, timeoutMs, ttlMs, removeAfterMs, ...rest }: Check): object {
  return {
    ...rest,
    interval_ms: intervalMs,
    timeout_ms: timeoutMs,
    ttl_ms: ttlMs,
    remove_after_ms: removeAfterMs,
  };
}

export function readRecord<T>(items: WireValue[], deleted: T): Record<string, string | T> {
  return Object.fromEntries(items.map((item) => [item.key, readValue(item)?.text ?? deleted]));
}

export function readItem(item: WireItem): Item | undefined {
  switch (item.type) {
    case "event":
      return Object.assign(item, readPayload(item)); // A copy costs more than the parsing.
    case "gap":
    case "missed":
    case "member":
      return item;
    case "service":
      return { ...item, instance: readInstance(item.instance) };
    case "state_reload":
      return { type: "missed", reason: item.reason };
    case "record":
      return { type: "record", member: item.member, changes: readRecord(item.changes, null) };
    case "state":
      return { type: "key", key: item.key, entry: item.entry && readEntry(item.entry) };
    default:
      return undefined;
  }
}
