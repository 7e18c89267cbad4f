// Plain JavaScript can pass anything. These functions throw a TypeError for an argument whose
// content would be lost on its way to the daemon. The daemon itself refuses other wrong values.
import type { Filter, WorkOptions } from "./values.js";

const FILTER_KEYS = ["topics", "members", "records", "keys", "services", "cursor", "fromOldest"];
// A program's own object may well have these, beside the fields of a filter.
const SINGULARS = ["topic", "member", "record", "key", "service"];
const ASK_KEYS = ["where", "timeoutMs", "signal"];
const WORK_KEYS = ["concurrency", "timeoutMs", "signal"];
const DECLARE_KEYS = ["fromNow", "signal"];

/** Unlike `instanceof`, this also works for values of another realm, such as a test's sandbox. */
const kindOf = (value: unknown) => Object.prototype.toString.call(value).slice(8, -1);

/** For such a function, and for its result. */
export const isGenerator = (value: unknown): boolean => kindOf(value).includes("Generator");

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

export function ignoredCallback(): TypeError {
  return new TypeError("this call takes no callback; pass none, and await its result");
}

export function refuseCallbacks(...given: unknown[]): void {
  if (given.some((each) => typeof each === "function")) throw ignoredCallback();
}

/** Ignores case, separators and the unit, and then allows one slip of the keyboard. */
function isNear(given: string, known: string): boolean {
  const plain = (key: string) => key.replace(/Ms$|_ms$|[_-]/g, "").toLowerCase();
  const [one, other] = [plain(given), plain(known)];
  if (one === other) return true;
  if (other.length < 4) return false;
  let same = 0;
  while (one[same] === other[same]) same++;
  const [left, right] = [one.slice(same), other.slice(same)];
  if (left.slice(1) === right || left === right.slice(1)) return true;
  // In a short word, another letter often makes another word, such as "stage" of "state".
  if (other.length > 5 && left.slice(1) === right.slice(1)) return true;
  return left === `${right[1]}${right[0]}${right.slice(2)}`;
}

/** A program may pass an object of its own, so other unknown keys are no error. */
export function refuseNearMisses(given: object, known: string[], allowed: string[] = []): void {
  const absent = known.filter((key) => !(key in given));
  for (const key of Object.keys(given)) {
    if (known.includes(key) || allowed.includes(key)) continue;
    const meant = absent.find((each) => isNear(key, each));
    if (meant) throw new TypeError(`there is no option '${key}'; pass ${meant} instead`);
  }
}

/** For an argument that limits a call: one that has no effect would select everything. */
function requireKnownKey(given: unknown, known: string[], wanted: string): void {
  const fields = Object(given) as Record<string, unknown>;
  // An array and a Set have a method `keys`.
  if (known.some((key) => key in fields && typeof fields[key] !== "function")) return;
  if (kindOf(given) !== "Object") throw wrongType(given, wanted);
  const [key] = Object.keys(fields);
  if (key !== undefined) throw new TypeError(`there is no option '${key}'; pass ${wanted}`);
}

export function checkAskOptions(options: object): void {
  refuseCallbacks(options);
  requireKnownKey(options, ASK_KEYS, 'options such as { where: ["dc=fra"] }');
  refuseNearMisses(options, ASK_KEYS);
  // The command and the HTTP API have this word.
  const other = "where" in options ? undefined : Object.keys(options).find(isFilterWord);
  if (other) throw new TypeError(`there is no option '${other}'; pass where instead`);
}

/** A second parameter can also be an optional one of the program's own, so its use decides. */
function takesCallback(work: { length: number; toString(): string }): boolean {
  if (work.length < 2) return false;
  const source = work.toString();
  // A bound function hides its source.
  if (source.includes("[native code]")) return kindOf(work) !== "AsyncFunction";
  const name = /^[^(]*\([^)]*,\s*(\w+)[\s,]*\)/.exec(source)?.[1];
  if (!name) return false;
  return /^(done|callback|cb|next)$/i.test(name) || new RegExp(`[^\\w$.]${name}\\(`).test(source);
}

/** The call of a generator would count as the whole job, although it runs nothing. */
export function checkWork(work: unknown, options: WorkOptions): void {
  if (typeof work !== "function" || isGenerator(work))
    throw wrongType(work, "a function that does the job, and returns or resolves then");
  if (takesCallback(work))
    throw new TypeError(
      "a job gets no callback such as 'done'; pass a function of one parameter that returns a " +
        "promise, or util.promisify(yourFunction)",
    );
  requireKnownKey(options, WORK_KEYS, "options such as { concurrency: 4 }");
  refuseNearMisses(options, WORK_KEYS);
  const { concurrency = 1 } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1)
    throw new TypeError(`'${concurrency}' is no concurrency; pass a whole number of 1 or more`);
}

export function checkDeclareOptions(options: object): void {
  requireKnownKey(options, DECLARE_KEYS, "options such as { fromNow: true }");
  refuseNearMisses(options, DECLARE_KEYS);
}

const isFilterWord = (key: string) => isNear(key, "filter");

/** Only the fields of a filter are sent. `options` is the second argument of `subscribe`. */
export function toFilter(what: string | readonly string[] | Filter, options?: unknown): Filter {
  refuseCallbacks(what, options);
  if (options && typeof options === "string")
    throw wrongType(options, "several topics in one array");
  const misplaced = Object.keys(options ?? {}).find((key) => FILTER_KEYS.includes(key));
  if (misplaced && options !== what)
    throw new TypeError(`the second argument has no option '${misplaced}'; pass it in the filter`);
  if (typeof what === "string") return { topics: [what] };
  const isList = Array.isArray(what) && !("topics" in what);
  const given = (isList ? { topics: [...(what as string[])] } : what) as Filter;
  requireKnownKey(
    given,
    FILTER_KEYS,
    "a topic, an array of topics, or a filter such as { topics }",
  );
  const { topics, members, records, keys, services, cursor, fromOldest } = given;
  const filter = checkJson({ topics, members, records, keys, services, cursor, fromOldest });
  const lists = [topics, keys, services].filter((each) => each && typeof each !== "function");
  const namesSomething = members || records || lists.some((each) => each?.length);
  refuseNearMisses(given, FILTER_KEYS, namesSomething ? SINGULARS : []);
  if (namesSomething || !lists.length) return filter;
  throw new TypeError(
    "the lists of the subscription are empty; pass something, or '>' for all topics",
  );
}
