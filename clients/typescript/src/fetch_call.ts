import { buffer } from "node:stream/consumers";
import { Attempts } from "./balancer.js";
import { NoAnswer, NotSent, toError } from "./errors.js";
import type { SharedList } from "./shared_lists.js";
import { observe, onCancel, reject } from "./undici.js";
import type { Abort, Dispatcher, DispatchOptions, DispatchHandler } from "./undici.js";
import type { ListedInstance } from "./values.js";
import { runAt } from "./waiting.js";

const CONNECT_MS = 2000; // TCP repeats a lost first packet after one second.
const COPIED_BODY_BYTES_MAX = 16 << 20; // Nothing special in this value.
const IDEMPOTENT = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"]);
// They may be repeated, but must not overlap.
const WRITES = new Set(["PUT", "DELETE"]);
// The caller or its dispatcher causes these errors, so they say nothing about the instance.
const CALLER_ERRORS = new Set([
  "UND_ERR_INVALID_ARG",
  "UND_ERR_NOT_SUPPORTED",
  "UND_ERR_REQ_CONTENT_LENGTH_MISMATCH",
  "UND_ERR_CLOSED",
  "UND_ERR_DESTROYED",
]);
const CLOSED_BY_PEER = new Set(["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"]);

interface Attempt {
  instance: ListedInstance;
  /** While it is absent, the attempt has no connection and has sent nothing. */
  abort?: Abort;
  cancelTimer?: () => void;
  /** Another attempt has begun beside this one. */
  hasSuccessor?: boolean;
}

/** One request of fetch to a service. Fetch gets the first answer that is not repeated. */
export class FetchCall {
  readonly #running = new Set<Attempt>();
  #attempts?: Attempts;
  #state: "choosing" | "answered" | "failed" = "choosing";
  #stopWatching?: () => void;

  constructor(
    private readonly list: SharedList,
    private readonly dispatcher: Dispatcher,
    private options: DispatchOptions,
    private readonly handler: DispatchHandler,
  ) {}

  /** It never rejects: errors go to the handler. */
  async start(): Promise<void> {
    const list = this.list.acquire();
    try {
      const waiting = list.version ? undefined : new AbortController();
      onCancel(this.handler, (reason) => {
        waiting?.abort(reason);
        this.#fail(toError(reason));
      });
      if (waiting) await list.waitForList(waiting.signal);
      const { method, headers, body } = this.options;
      const canCopy = !body || lengthOf(headers) <= COPIED_BODY_BYTES_MAX;
      const isIdempotent = IDEMPOTENT.has(method) && canCopy;
      if (isIdempotent && body && Symbol.asyncIterator in body) {
        this.options = { ...this.options, body: await buffer(body) };
      }
      if (this.#state !== "choosing") return;
      const first = list.pickOrThrow();
      this.#attempts = new Attempts(list.balancer, first, isIdempotent);
      this.#stopWatching = list.changed.watch(() => this.#replaceUnlisted());
      this.#send(first);
    } catch (error) {
      this.#fail(toError(error));
    }
  }

  #send(instance: ListedInstance): void {
    const attempt: Attempt = { instance };
    this.#running.add(attempt);
    const isSecure = this.options.origin.startsWith("https:");
    const origin = isSecure ? instance.url.replace("http:", "https:") : instance.url;
    // undici checks the certificate against this header. V8 is slow to add a field to a spread.
    const headers = Object.assign({}, this.options.headers, { host: this.list.service });
    const handler = observe(this.handler, {
      connected: (abort) => {
        attempt.cancelTimer?.();
        attempt.abort = abort;
        if (!this.#running.has(attempt)) this.#abandon(attempt);
      },
      answered: (status) => this.#answered(attempt, status),
      failed: (error) => this.#failed(attempt, error),
    });
    try {
      this.dispatcher.dispatch({ ...this.options, origin, headers }, handler);
    } catch (error) {
      this.#failed(attempt, toError(error));
    }
    if (attempt.abort || !this.#running.has(attempt)) return;
    // The last instance gets the dispatcher's own timeout, because it may only wait in its queue.
    attempt.cancelTimer = runAt(performance.now() + CONNECT_MS, () => this.#replace(attempt));
  }

  #replaceUnlisted(): void {
    for (const attempt of [...this.#running]) {
      if (!this.list.balancer.has(attempt.instance)) this.#replace(attempt);
    }
  }

  /** A sent request continues, because a draining instance looks like a host without power. */
  #replace(attempt: Attempt): void {
    if (attempt.abort && WRITES.has(this.options.method)) return;
    const next = this.#successorOf(attempt, attempt.abort ? new NoAnswer() : new NotSent());
    if (!next) return;
    if (!attempt.abort) this.#abandon(attempt);
    this.#send(next);
  }

  #successorOf(attempt: Attempt, error: Error): ListedInstance | undefined {
    if (attempt.hasSuccessor || this.#state !== "choosing") return undefined;
    const next = this.#attempts?.after(attempt.instance, error, performance.now());
    attempt.hasSuccessor = next !== undefined;
    return next;
  }

  #answered(attempt: Attempt, status: number): boolean {
    if (!this.#running.has(attempt)) return false;
    if (status === 503) {
      const next = this.#successorOf(attempt, new NoAnswer());
      if (next || this.#running.size > 1) {
        this.#abandon(attempt);
        if (next) this.#send(next);
        return false;
      }
    } else {
      this.list.balancer.succeeded(attempt.instance);
    }
    this.#finish("answered", attempt);
    return true;
  }

  #failed(attempt: Attempt, cause: NodeJS.ErrnoException): void {
    if (!this.#running.delete(attempt)) return;
    attempt.cancelTimer?.();
    const { instance } = attempt;
    const { code = "" } = cause;
    if (CALLER_ERRORS.has(code)) return this.#fail(cause);
    const message = `${this.list.service} at ${instance.endpoint}: ${cause.message}`;
    const error = new (attempt.abort ? NoAnswer : NotSent)(message, { cause });
    if (this.#state === "answered") {
      this.list.balancer.failed(instance, performance.now());
      return this.#fail(error);
    }
    const next = this.#successorOf(attempt, error);
    if (next) return this.#send(next);
    if (this.#running.size) return;
    // A healthy instance can close an idle connection just as the request is written. Other HTTP
    // clients then open a new one by themselves. undici knows the bytes only after an orderly end.
    const wasNew = (cause as { socket?: { bytesRead?: number } }).socket?.bytesRead === 0;
    const wasIdle = attempt.abort && CLOSED_BY_PEER.has(code) && !wasNew;
    if (wasIdle && this.#attempts?.takeRepetition(instance)) this.#send(instance);
    else this.#fail(error);
  }

  #abandon(attempt: Attempt): void {
    this.#running.delete(attempt);
    attempt.cancelTimer?.();
    attempt.abort?.(new Error("the answer is no longer needed"));
  }

  #fail(error: Error): void {
    if (this.#state === "failed") return;
    this.#finish("failed");
    reject(this.handler, error);
  }

  #finish(state: "answered" | "failed", chosen?: Attempt): void {
    if (this.#state === "choosing") {
      this.#stopWatching?.();
      void this.list.release();
    }
    this.#state = state;
    for (const attempt of this.#running) if (attempt !== chosen) this.#abandon(attempt);
  }
}

function lengthOf(headers: Record<string, string>): number {
  const found = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-length");
  return found ? Number(found[1]) : Infinity;
}
