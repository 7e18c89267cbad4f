// Plain JavaScript can pass anything. These functions throw a TypeError for an argument whose
// content would be lost on its way to the daemon. The daemon itself refuses other wrong values.
import type { Filter } from "./values.js";

/** Unlike `instanceof`, this also works for values of another realm, such as a test's sandbox. */
const kindOf = (value: unknown) => Object.prototype.toString.call(value).slice(8, -1);
const isByte = (value: unknown) => typeof value === "number" && value === (value & 255);

export function wrongType(given: unknown, wanted: string): TypeError {
  return new TypeError(`got a value of the type ${kindOf(given)}; pass ${wanted}`);
}

export function wrongData(given: unknown): TypeError {
  const examples = "JSON.stringify(value) or new Uint8Array(buffer)";
  return wrongType(given, `a string or Uint8Array, such as ${examples}`);
}

/** Also accepts other collections whose elements are all bytes. */
export function checkBytes(data: Uint8Array): Uint8Array {
  if (data?.BYTES_PER_ELEMENT === 1) return data;
  const elements = data?.[Symbol.iterator] && [...data];
  if (!elements?.every(isByte)) throw wrongData(data);
  return Uint8Array.from(elements);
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

export function toFilter(what: string | readonly string[] | Filter): Filter {
  if (typeof what === "string") return { topics: [what] };
  if (Array.isArray(what)) return { topics: [...(what as string[])] };
  // With the singular alone, the subscription would get all topics.
  const isFilter = kindOf(what) === "Object" && ("topics" in what || !("topic" in what));
  if (isFilter) return checkJson(what as Filter);
  throw wrongType(what, "a topic, an array of topics, or a filter such as { topics }");
}
