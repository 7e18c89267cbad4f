import { CountLog } from "./count_log.js";
import type { Job } from "./values.js";

// All libraries have these values: see "Failed jobs" in clients/conformance/README.md.
const KNOWN_MAX = 1024; // At the limit, all errors count as new again.
const KNOWN_MS = 600_000;
const KEY_LENGTH_MAX = 4096; // At the limit, the rest of a text distinguishes no errors.

/** Any value can be thrown, and reading it can throw again. */
function textOf(thrown: unknown): string {
  try {
    const text = String(thrown);
    if (text !== "[object Object]") return text;
    const { message } = thrown as { message?: unknown };
    return typeof message === "string" ? message : (JSON.stringify(thrown) ?? text);
  } catch {
    return `an unprintable ${typeof thrown}`;
  }
}

/** The text has the type, the message and the direct cause. */
export function describe(thrown: unknown): { text: string; name: string; frames: string[] } {
  const text = textOf(thrown);
  try {
    if (thrown instanceof Error) {
      const inner = thrown.cause instanceof Error ? ` (caused by ${textOf(thrown.cause)})` : "";
      // A frame begins with "at" in V8, and has an "@" in other engines.
      const frames = thrown.stack?.match(/^(\s+at |\S*@).*:\d+\)?$/gm) ?? [];
      return { text: text + inner, name: String(thrown.name), frames };
    }
  } catch {
    // A getter of the error has thrown.
  }
  return { text, name: "", frames: [] };
}

/** Reports each error of a worker's jobs once, and counts its repetitions. */
export class FailureLog {
  readonly repetitions: CountLog;
  readonly #known = new Set<string>(); // The reported stacks, and stacks with their text.
  #knownUntil = 0;
  #lastRepeated = "";

  constructor(
    private readonly group: string,
    private readonly report: (error: Error) => void,
  ) {
    this.repetitions = new CountLog((count) => {
      const what = `jobs of '${group}' have failed ${count} more time(s) with known errors`;
      report(new Error(`${what}, last ${this.#lastRepeated}`));
    });
  }

  add({ id, attempt }: Pick<Job, "id" | "attempt">, cause: unknown): void {
    const { text, name, frames } = describe(cause);
    const stack = [name, ...frames].join("\n");
    const key = `${stack}\n${text.slice(0, KEY_LENGTH_MAX)}`;
    if (this.#known.size >= KNOWN_MAX || performance.now() >= this.#knownUntil) {
      this.#known.clear();
      this.#knownUntil = performance.now() + KNOWN_MS;
    }
    if (this.#known.has(key)) {
      this.#lastRepeated = `${id}: ${text}`;
      return this.repetitions.add(1);
    }
    const why = [text, ...(this.#known.has(stack) ? [] : frames)].join("\n");
    this.#known.add(stack).add(key);
    const what = `the job ${id} of '${this.group}' has failed in attempt ${attempt}`;
    this.report(new Error(`${what}: ${why}`, { cause }));
  }
}
