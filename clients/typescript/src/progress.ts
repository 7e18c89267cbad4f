// Tells the daemon how far the application has read its subscriptions.
import { isFinalRefusal, Refused, toError, Unavailable } from "./errors.js";
import type { Http } from "./http.js";
import { sleep } from "./waiting.js";

const ANSWER_MS_MAX = 30_000; // Three attempts fit into the two minutes before a warning.
const ITEMS_PER_CLOCK_READ_MAX = 16; // A read for each item would cost a tenth of a flood.
const TURN_INTERVAL_MS = 100; // Nothing special in this value.

interface Reader {
  readonly name: string;
  reported?: string;
  progress?(): string | undefined;
}

export class ProgressReports {
  #dueAt = Infinity; // This time stays in the past until the report has its answer.
  #itemsPerClockRead = 1; // This count doubles while the reader is quick.
  #itemsUntilClockRead = 0;
  #clockReadAt = -Infinity;
  #turn?: Promise<void>;
  #turnedAt = -Infinity;

  constructor(
    private readonly http: Http,
    private readonly readers: () => Reader[],
    private readonly onError: (error: Error) => void,
  ) {}

  /** Until the stream ends. After a failure, the next report has the positions. */
  async run(sessionId: string, intervalMs: number, stream: AbortSignal): Promise<void> {
    let hasLogged = false;
    for (;;) {
      try {
        this.#dueAt = performance.now() + intervalMs;
        this.#itemsUntilClockRead = 0; // The items after a pause may be slow.
        await sleep(intervalMs, stream);
        await this.#report(sessionId, stream);
      } catch (error) {
        if (stream.aborted) break;
        // The stream notices an outage, and logs it.
        const isOutage =
          error instanceof Unavailable || (error instanceof Refused && !isFinalRefusal(error));
        if (isOutage || hasLogged) continue;
        hasLogged = true;
        this.onError(
          new Error(`cannot report progress: ${toError(error).message}`, { cause: error }),
        );
      }
    }
    this.#dueAt = Infinity;
  }

  /**
   * A reader awaits the result, if any, before it takes an item. A loop over items that have
   * arrived runs only microtasks, so no timer or socket would work until it has handled them all.
   * Concurrent readers get the same promise, and so keep their order.
   */
  turnIfDue(): Promise<void> | undefined {
    if (--this.#itemsUntilClockRead > 0) return undefined;
    if (this.#turn) return this.#turn;
    const now = performance.now();
    if (now < this.#dueAt) {
      const count = now - this.#clockReadAt < TURN_INTERVAL_MS ? 2 * this.#itemsPerClockRead : 1;
      this.#itemsPerClockRead = Math.min(count, ITEMS_PER_CLOCK_READ_MAX);
      this.#itemsUntilClockRead = this.#itemsPerClockRead;
      this.#clockReadAt = now;
    } else if (now - this.#turnedAt >= TURN_INTERVAL_MS) {
      this.#turnedAt = now;
      this.#turn = this.http.nextTurn()?.then(() => (this.#turn = undefined));
    }
    return this.#turn;
  }

  async #report(sessionId: string, signal: AbortSignal): Promise<void> {
    const moved = this.readers()
      .map((reader) => ({ reader, at: reader.progress?.() }))
      .filter(({ reader, at }) => at && at !== reader.reported);
    if (!moved.length) return;
    const positions = Object.fromEntries(moved.map(({ reader, at }) => [reader.name, at]));
    const limits = { deadline: performance.now() + ANSWER_MS_MAX, signal };
    await this.http.requestOnce("PUT", `sessions/${sessionId}/progress`, { positions }, limits);
    for (const { reader, at } of moved) reader.reported = at;
  }
}
