// Plain JavaScript can pass anything. These functions throw a TypeError for an argument whose
// content would be lost on its way to the daemon. The daemon itself refuses other wrong values.
import type { Filter } from "./values.js";

/** Unlike `instanceof`, this also works for values of another realm, such as a test's sandbox. */
const kindOf = (value: unknown) => Object.prototype.toString.call(value).slice(8, -1);

export function wrongType(given: unknown, wanted: string): TypeError {
  return new TypeError(`got a value of the type ${kindOf(given)}; pass ${wanted}`);
}

export function wrongData(given: unknown): TypeError {
  const examples = "JSON.stringify(value) or new Uint8Array(buffer)";
  return wrongType(given, `a string or Uint8Array, such as ${examples}`);
}

/** `kindOf` would be too slow for each event of a publisher. */
export const isBytes = (data: Uint8Array): boolean => data?.BYTES_PER_ELEMENT === 1;

export function checkBytes(data: Uint8Array): Uint8Array {
  if (!isBytes(data)) throw wrongData(data);
  return data;
}

/** Encodes a key or a name for a URL. */
export function escape(key: string): string {
  const isLost = typeof key === "object" && String(key).startsWith("[object ");
  if (isLost) throw wrongType(key, "a string as the key");
  return encodeURIComponent(key);
}

/** JSON writes a Map, a Set or Headers as an empty object. */
export function checkJson<T>(whole: T): T {
  JSON.stringify(whole, (key, value: Iterable<unknown>) => {
    const isLost = ["Map", "Set", "Headers"].includes(kindOf(value)) && [...value].length;
    if (isLost) throw wrongType(value, `a plain object or an array as ${key || "the body"}`);
    return value;
  });
  return whole;
}

/** A program may pass an object of its own, so only the fields of a filter are checked. */
export function toFilter(what: string | readonly string[] | Filter): Filter {
  if (typeof what === "string") return { topics: [what] };
  const given = Object(what) as Filter & { topic?: unknown };
  if (Array.isArray(what) && !given.topics) return { topics: [...(what as string[])] };
  const { topics, members, records, keys, services, cursor, fromOldest } = given;
  const filter = { topics, members, records, keys, services, cursor, fromOldest };
  // A Set has a method `keys`.
  const hasField = Object.values(filter).some((each) => each && typeof each !== "function");
  // With the singular alone, the subscription would get all topics.
  const isLost = given.topic !== undefined || !(hasField || kindOf(what) === "Object");
  if ("topics" in given || !isLost) return checkJson(filter);
  throw wrongType(what, "a topic, an array of topics, or a filter such as { topics }");
}
