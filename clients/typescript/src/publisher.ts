import {
  borrowBytes,
  entryBytes,
  entryError,
  fitsBatch,
  needsSingleRequests,
  OutgoingBatch,
  readEntries,
} from "./batch.js";
import { Closable, signalOfClose } from "./closable.js";
import { Closed, Refused, toError, Unavailable } from "./errors.js";
import { addFailure, PublishError, type PublishFailure } from "./publish_error.js";
import type { Session } from "./session.js";
import type { Abortable, Data } from "./values.js";
import { Condition, msUntil, pauseMs, sleep } from "./waiting.js";
import { encoder, eventRequest, RawBody } from "./wire.js";

const BUFFER_BYTES_MAX = 1 << 20; // At the limit, `publish` waits.
const TURN_MS_MAX = 1; // For so long, a loop that awaits only `publish` holds up all I/O.
const READY = Promise.resolve();

/** What a client knows of its publishers. It keeps no idle ones in memory. */
export type Senders = { isClosed: boolean; running: Set<Promise<void>> };
/** `isAway`: it has waited for the daemon as long as it may. */
type Outcome = { error?: Error; isAway?: boolean };

/** Sends events in order, and none twice. Failures also go to `onError`. */
export class Publisher extends Closable {
  readonly #changed = new Condition();
  #buffer: OutgoingBatch[] = [];
  #bufferBytes = 0;
  #accepted = 0;
  #settled = 0; // A settled event is published or has failed.
  #failures: PublishFailure[] = [];
  #isSending = false;
  #isClosed = false;
  #turnEndsAt = 0;
  #pause?: Promise<void>;
  #topic = { text: "", bytes: encoder.encode("") };

  /** @internal */
  constructor(
    private readonly session: Session,
    private readonly senders: Senders,
  ) {
    super();
  }

  /** Copies the event, and resolves when the buffer has room. Await it to bound the memory. */
  publish(topic: string, payload: Data = ""): Promise<void> {
    if (topic !== this.#topic.text) this.#topic = { text: topic, bytes: encoder.encode(topic) };
    const name = this.#topic.bytes;
    const bytes = borrowBytes(payload);
    const isClosed = this.#isClosed || this.senders.isClosed;
    const error = isClosed ? new Closed("the publisher is closed") : entryError(name, bytes);
    if (error) return Promise.reject(error);
    const size = entryBytes(name, bytes);
    let last = this.#buffer.at(-1);
    if (!last || !fitsBatch(last.count + 1, last.size + size)) {
      this.#buffer.push((last = new OutgoingBatch()));
    }
    last.add(name, bytes);
    this.#bufferBytes += size;
    this.#accepted++;
    if (!this.#isSending) this.#start();
    if (this.#bufferBytes <= BUFFER_BYTES_MAX && performance.now() < this.#turnEndsAt) return READY;
    return (this.#pause ??= this.#waitForRoom());
  }

  /** Waits for all earlier events. A `PublishError` has the failures since the last flush. */
  async flush({ signal }: Abortable = {}): Promise<void> {
    const count = this.#accepted;
    await this.#changed.until(() => this.#settled >= count, undefined, signal);
    if (this.#failures.length) throw new PublishError(this.#failures.splice(0));
  }

  /** Refuses further events, and flushes. */
  close(options?: Abortable): Promise<void> {
    this.#isClosed = true;
    return this.flush({ signal: signalOfClose(options) });
  }

  async #waitForRoom(): Promise<void> {
    await nextTurn();
    await this.#changed.until(() => this.#bufferBytes <= BUFFER_BYTES_MAX);
    this.#turnEndsAt = performance.now() + TURN_MS_MAX;
    this.#pause = undefined;
  }

  #start(): void {
    this.#isSending = true;
    this.#turnEndsAt = performance.now() + TURN_MS_MAX;
    const running: Promise<void> = this.#sendAll().finally(() =>
      this.senders.running.delete(running),
    );
    this.senders.running.add(running);
  }

  async #sendAll(): Promise<void> {
    await nextTurn(); // The events of this turn share a batch.
    for (let batch; (batch = this.#buffer.shift()); ) {
      this.#bufferBytes -= batch.size;
      this.#changed.notify();
      const { error, isAway } = await this.#send(batch);
      if (error && isAway) this.#abandon(error);
    }
    this.#isSending = false;
  }

  async #send(batch: OutgoingBatch): Promise<Outcome> {
    const whole = await this.#post("batches", new RawBody(batch.bytes));
    if (!needsSingleRequests(whole.error)) {
      this.#settle(batch.count, whole.error);
      return whole;
    }
    for (const [topic, payload] of readEntries(batch.bytes)) {
      const outcome = await this.#post(...eventRequest(topic, payload));
      this.#settle(1, outcome.error);
      if (outcome.isAway) return outcome;
    }
    return {};
  }

  async #post(path: string, body: RawBody): Promise<Outcome> {
    const { http } = this.session;
    for (;;) {
      const limits = http.limits();
      try {
        await this.session.waitForSubscriptions(limits);
        await http.repeat("POST", () => http.requestOnce("POST", path, body, limits), limits, [
          503,
        ]);
        return {};
      } catch (error) {
        if (!(error instanceof Refused)) {
          return { error: toError(error), isAway: !wasSent(error) || !msUntil(limits.deadline) };
        }
        // A 429 needs no limit: the daemon ends it when a member or a group is stuck.
        if (error.status !== 429) return { error, isAway: error.status === 503 };
        await sleep(error.retryAfterMs || pauseMs(0));
      }
    }
  }

  /** Fails all events that have not been sent. */
  #abandon(cause: Error): void {
    this.#buffer = [];
    this.#bufferBytes = 0;
    const count = this.#accepted - this.#settled;
    if (count) this.#settle(count, wasSent(cause) ? new Unavailable(cause.message) : cause);
  }

  #settle(count: number, error?: Error): void {
    const first = this.#settled;
    this.#settled += count;
    if (error) {
      const failure = { first, last: first + count - 1, error, wasSent: wasSent(error) };
      addFailure(this.#failures, failure);
      // A callback that throws must not stop the sending.
      queueMicrotask(() => this.session.onError(new PublishError([failure])));
    }
    this.#changed.notify();
  }
}

function wasSent(error: unknown): boolean {
  return error instanceof Unavailable && error.wasSent;
}

/** Browsers lack `setImmediate`, and delay the timers of hidden pages. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    if (typeof setImmediate === "function") return void setImmediate(resolve);
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(null);
  });
}
