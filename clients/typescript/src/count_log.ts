import { msUntil, runAt } from "./waiting.js";

// All libraries have this value: see "Losses" in clients/conformance/README.md.
const LINE_INTERVAL_MS = 10_000;

const nodeProcess = typeof process !== "undefined" && process.versions?.node ? process : undefined;
// The logs with a timer. They share one listener, because Node warns of an eleventh.
const waiting = new Set<CountLog>();

function flushAll(): void {
  for (const log of waiting) log.flush();
}

/** Reports how often something has happened, with a limit on the rate of its lines. */
export class CountLog {
  #count = 0; // What no line has reported yet.
  #nextLineAt = 0;
  #cancelTimer?: () => void;

  constructor(private readonly write: (count: number) => void) {}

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
    this.write(count);
  }
}
