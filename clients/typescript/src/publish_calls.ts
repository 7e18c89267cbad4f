// Keeps the order of the calls of `publish`. One request is under way at a time.
// A waiting call needs no timer, because all calls before it have earlier deadlines. So the queue
// holds no call beyond its deadline.
import { checkBytes } from "./arguments.js";
import {
  entryBytes,
  entryError,
  fitsBatch,
  idsOf,
  needsSingleRequests,
  OutgoingBatch,
  type Receipt,
} from "./batch.js";
import { Unavailable } from "./errors.js";
import type { Session } from "./session.js";
import type { Data } from "./values.js";
import { abortable, Condition, type Limits, msUntil, runAt } from "./waiting.js";
import { encodeBriefly, encoder, eventRequest, RawBody } from "./wire.js";

const ANSWER_MS = 2000; // A daemon that works answers within this time.
const TOO_LATE = "the time was over before the request could be sent";

type Call = Limits & {
  topic: string;
  payload: Uint8Array;
  after: string[];
  /** The topic as bytes, if the event can be in a batch. */
  name?: Uint8Array;
  resolve: (id: string) => void;
  reject: (error: unknown) => void;
};

export class PublishCalls {
  isSending = false;
  readonly #queue: Call[] = [];
  readonly #advanced = new Condition();
  #requestCount = 0;

  constructor(private readonly session: Session) {}

  publish(topic: string, data: Data, after: string[], signal?: AbortSignal): Promise<string> {
    const result = new Promise<string>((resolve, reject) => {
      // The caller may change its arrays while the call waits.
      const payload =
        typeof data === "string" ? encodeBriefly(data) : new Uint8Array(checkBytes(data));
      const { deadline } = this.session.http.limits();
      const call: Call = {
        topic,
        payload,
        after: after.slice(),
        deadline,
        signal,
        resolve,
        reject,
      };
      if (this.isSending && !after.length) {
        const name = encoder.encode(topic);
        if (!entryError(name, payload)) call.name = name; // Otherwise the daemon refuses it.
      }
      this.#queue.push(call);
      if (!this.isSending) void this.#sendAll();
    });
    return abortable(result, signal);
  }

  /** Lets begun calls end before the client closes, unless the daemon stops answering. */
  async waitWhileAnswered(): Promise<void> {
    const { deadline } = this.session.http.limits();
    for (let seen = -1; this.isSending && seen !== this.#requestCount && msUntil(deadline); ) {
      seen = this.#requestCount;
      await this.#advanced.until(() => seen !== this.#requestCount || !this.isSending, ANSWER_MS);
    }
  }

  async #sendAll(): Promise<void> {
    this.isSending = true;
    while (this.#queue.length) {
      const calls = this.#takeNext();
      const singles = calls.length > 1 ? await this.#sendBatch(calls) : calls;
      this.#advance();
      for (const call of singles) {
        await this.#sendOne(call).then(call.resolve, call.reject);
        this.#advance();
      }
    }
    this.isSending = false;
    this.#advanced.notify();
  }

  #advance(): void {
    this.#requestCount++;
    this.#advanced.notify();
  }

  #takeNext(): Call[] {
    let count = 0;
    let bytes = 0;
    for (const { name, payload } of this.#queue) {
      if (!name || !fitsBatch(count + 1, (bytes += entryBytes(name, payload)))) break;
      count++;
    }
    return this.#queue.splice(0, count || 1);
  }

  async #sendOne(call: Call): Promise<string> {
    if (!msUntil(call.deadline)) throw new Unavailable(TOO_LATE);
    await this.session.waitForSubscriptions(call);
    const [path, body] = eventRequest(call.topic, call.payload, call.after);
    return (await this.session.http.request<{ id: string }>("POST", path, body, call)).id;
  }

  /**
   * Returns the calls that must be sent singly. The request lasts as long as its youngest call, and
   * each attempt has only the calls that still wait.
   */
  async #sendBatch(calls: Call[]): Promise<Call[]> {
    const waiting = new Set(calls);
    const abort = new AbortController();
    const limits = { deadline: calls.at(-1)!.deadline, signal: abort.signal };
    let trouble: unknown = new Unavailable(TOO_LATE);
    const end = (call: Call) => {
      call.reject(trouble);
      if (waiting.delete(call) && !waiting.size) abort.abort();
    };
    const undos = calls.map((call) => atEnd(call, () => end(call)));
    const attempt = async () => {
      const sent = [...waiting];
      const batch = new OutgoingBatch();
      for (const { name, payload } of sent) batch.add(name!, payload);
      trouble = new Unavailable("no answer from the daemon: timed out", true);
      try {
        const body = new RawBody(batch.bytes);
        const ids = idsOf(
          await this.session.http.requestOnce<Receipt>("POST", "batches", body, limits),
        );
        sent.forEach((call, index) => call.resolve(ids[index]!));
      } catch (error) {
        throw (trouble = error);
      }
    };
    try {
      await this.session.waitForSubscriptions(limits);
      await this.session.http.repeat("POST", attempt, limits);
    } catch (error) {
      if (needsSingleRequests(error)) return [...waiting];
      for (const call of waiting) call.reject(error);
    } finally {
      for (const undo of undos) undo();
    }
    return [];
  }
}

/** Runs the action at the deadline or the abort. Returns a function that undoes it. */
function atEnd({ deadline, signal }: Limits, action: () => void): () => void {
  if (signal?.aborted || !msUntil(deadline)) action();
  const cancel = runAt(deadline, action);
  signal?.addEventListener("abort", action);
  return () => {
    cancel();
    signal?.removeEventListener("abort", action);
  };
}
