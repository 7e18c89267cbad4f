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

/** A class with methods or getters can have private content, so its instances are not blank. */
function isBlank(object: object | null): boolean {
  if (!object || Object.hasOwn(object, "isPrototypeOf")) return true;
  const isUnset = (key: string | symbol) => {
    const property = Object.getOwnPropertyDescriptor(object, key)!;
    return key === "constructor"
      ? !property.enumerable
      : !property.get && property.value === undefined;
  };
  return Reflect.ownKeys(object).every(isUnset) && isBlank(Object.getPrototypeOf(object) as object);
}

/** Whether an empty payload loses nothing of the value, as for `{}` or `[]`. */
export function isEmpty(value: unknown): boolean {
  if (typeof value !== "object" || !value) return false;
  if (Array.isArray(value)) return !Object.keys(value).length;
  const kind = kindOf(value);
  if (kind === "Map" || kind === "Set") return !(value as Set<unknown>).size;
  if (kind === "ArrayBuffer" || kind === "DataView") return !(value as ArrayBuffer).byteLength;
  return isBlank(value);
}

/** Also accepts empty values, and other collections whose elements are all bytes. */
export function checkBytes(data: Uint8Array): Uint8Array {
  if (data?.BYTES_PER_ELEMENT === 1) return data;
  if (isEmpty(data)) return new Uint8Array();
  const isCollection = !!data?.[Symbol.iterator] || (isByte(data?.[0]) && data.length > 0);
  const elements = isCollection ? Array.from(data) : undefined;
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
