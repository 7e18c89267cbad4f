import { msUntil, runAt } from "./waiting.js";

// All libraries have this value: see "Losses" in clients/conformance/README.md.
const LINE_INTERVAL_MS = 10_000;

const nodeProcess = typeof process !== "undefined" && process.versions?.node ? process : undefined;
// The logs with a timer. They share one listener, because Node warns of an eleventh.
const waiting = new Set<LossLog>();

function flushAll(): void {
  for (const log of waiting) log.flush();
}

/** Reports the gaps of one subscription, with a limit on the rate of its lines. */
export class LossLog {
  #count = 0; // Lost events that no line has reported yet.
  #nextLineAt = 0;
  #cancelTimer?: () => void;

  constructor(
    private readonly topics: readonly string[],
    private readonly report: (error: Error) => void,
  ) {}

  add(count: number): void {
    this.#count += count;
    if (waiting.has(this)) return;
    if (!msUntil(this.#nextLineAt)) return this.flush();
    this.#cancelTimer = runAt(this.#nextLineAt, () => this.flush());
    if (!waiting.size) nodeProcess?.on("exit", flushAll);
    waiting.add(this);
  }

  flush(): void {
    const count = this.#count;
    if (!count) return;
    this.#count = 0;
    this.#nextLineAt = performance.now() + LINE_INTERVAL_MS;
    this.#cancelTimer?.();
    if (waiting.delete(this) && !waiting.size) nodeProcess?.off("exit", flushAll);
    const text =
      `the subscription to '${this.topics.join(", ") || ">"}' has lost ${count} event(s), counted ` +
      "over all topics: the program has read too slowly, or a daemon was stopped or cut off; " +
      "read faster or raise retention_bytes, and read the present state again";
    this.report(new Error(text));
  }
}
