import { buffer } from "node:stream/consumers";
import { Attempts, keyOf } from "./balancer.js";
import { NoAnswer, NotSent, toError } from "./errors.js";
import { CONNECT_MS, type Target, tryToConnect, watchHost } from "./host_probe.js";
import type { SharedList } from "./shared_lists.js";
import { observe, onCancel, reject } from "./undici.js";
import type { Abort, Dispatcher, DispatchOptions, DispatchHandler } from "./undici.js";
import type { Instance } from "./values.js";
import { runAt } from "./waiting.js";

const COPIED_BODY_BYTES_MAX = 16 << 20; // Nothing special in this value.
const IDEMPOTENT = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"]);
// The caller or its dispatcher causes these errors, so they say nothing about the instance.
const CALLER_ERRORS = new Set([
  "UND_ERR_INVALID_ARG",
  "UND_ERR_NOT_SUPPORTED",
  "UND_ERR_REQ_CONTENT_LENGTH_MISMATCH",
  "UND_ERR_CLOSED",
  "UND_ERR_DESTROYED",
]);
const CLOSED_BY_PEER = new Set(["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"]);
// It splits a URL into what precedes the host, the host, the port and the rest.
const LOCATION = /^((?:https?:)?\/\/)([^/?#:]+):(\d+)([/?#].*)?$/i;

interface Attempt {
  instance: Instance;
  /** While it is absent, the attempt has no connection and has sent nothing. */
  abort?: Abort;
  cancelTimer?: () => void;
  stopProbe?: () => void;
}

/** One request of fetch to a service. It has one attempt at a time. */
export class FetchCall {
  #current?: Attempt;
  #attempts?: Attempts;
  #state: "choosing" | "answered" | "ended" = "choosing";
  #stopWatching?: () => void;
  /** A slow request can itself fail the checks of each instance that gets it, so it is cut once. */
  #wasCut = false;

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
      this.#stopWatching = list.changed.watch(() => this.#probeIfUnlisted());
      this.#send(first);
    } catch (error) {
      this.#fail(toError(error));
    }
  }

  #send(instance: Instance): void {
    const attempt: Attempt = { instance };
    this.#current = attempt;
    const origin = this.#isSecure ? instance.url.replace("http:", "https:") : instance.url;
    // undici checks the certificate against this header. V8 is slow to add a field to a spread.
    const headers = Object.assign({}, this.options.headers, { host: this.list.service });
    const handler = observe(this.handler, {
      connected: (abort) => {
        attempt.cancelTimer?.();
        attempt.abort = abort;
        if (attempt !== this.#current) this.#abandon(attempt);
      },
      answered: (status) => this.#answered(attempt, status),
      relocate: (location) => this.#withoutPort(location, instance),
      completed: () => this.#finish("ended"),
      failed: (error) => {
        attempt.abort &&= () => {}; // The dispatcher has ended it, and may reuse its connection.
        this.#failed(attempt, error);
      },
    });
    try {
      this.dispatcher.dispatch({ ...this.options, origin, headers }, handler);
    } catch (error) {
      this.#failed(attempt, toError(error));
    }
    if (attempt === this.#current && !attempt.abort) this.#limitConnecting(attempt);
  }

  get #isSecure(): boolean {
    return this.options.origin.startsWith("https:");
  }

  #targetOf({ address, port }: Instance): Target {
    return { host: address, port: port || (this.#isSecure ? 443 : 80) };
  }

  /** Only TCP has a limit. The dispatcher reports nothing before the end of the TLS handshake. */
  #limitConnecting(attempt: Attempt): void {
    const probe = async () => {
      const result = await tryToConnect(this.#targetOf(attempt.instance), CONNECT_MS / 2);
      if (result === "unreachable") this.#replaceUnconnected(attempt);
    };
    attempt.cancelTimer = this.#isSecure
      ? runAt(performance.now() + CONNECT_MS / 2, () => void probe())
      : runAt(performance.now() + CONNECT_MS, () => this.#replaceUnconnected(attempt));
  }

  /** The last instance gets the dispatcher's own timeout, because it may only wait in its queue. */
  #replaceUnconnected(attempt: Attempt): void {
    if (attempt === this.#current && !attempt.abort) this.#tryAnother(attempt, new NotSent());
  }

  /** An instance that has left the list may be draining, so that alone ends no attempt. */
  #probeIfUnlisted(): void {
    const attempt = this.#current;
    if (!attempt) return;
    if (this.list.balancer.has(attempt.instance)) return stopProbe(attempt);
    attempt.stopProbe ??= watchHost(this.#targetOf(attempt.instance), () =>
      this.#failed(attempt, new Error("its host is lost")),
    );
    if (this.#wasCut || !["GET", "HEAD"].includes(this.options.method)) return;
    if (this.list.failing.has(keyOf(attempt.instance))) {
      this.#wasCut = this.#tryAnother(attempt, new NoAnswer());
    }
  }

  /** False if no other attempt may follow. */
  #tryAnother(attempt: Attempt, error: Error): boolean {
    const next = this.#attempts?.after(attempt.instance, error, performance.now());
    if (!next) return false;
    this.#abandon(attempt);
    this.#send(next);
    return true;
  }

  #answered(attempt: Attempt, status: number): boolean {
    if (attempt !== this.#current) return false;
    if (status !== 503) this.list.balancer.succeeded(attempt.instance);
    else if (this.#tryAnother(attempt, new NoAnswer())) return false;
    stopProbe(attempt);
    this.#finish("answered");
    return true;
  }

  /** A server can build a URL from the Host header and its own port, which would be no service. */
  #withoutPort(location: string, instance: Instance): string {
    const [, start, host, port, rest = ""] = LOCATION.exec(location) ?? [];
    const isOwn =
      host?.toLowerCase() === this.list.service && Number(port) === this.#targetOf(instance).port;
    return isOwn ? `${start}${host}${rest}` : location;
  }

  #failed(attempt: Attempt, cause: NodeJS.ErrnoException): void {
    if (attempt !== this.#current) return;
    const { instance } = attempt;
    const { code = "" } = cause;
    if (CALLER_ERRORS.has(code)) return this.#fail(cause);
    const message = `${this.list.service} at ${instance.endpoint}: ${cause.message}`;
    const error = new (attempt.abort ? NoAnswer : NotSent)(message, { cause });
    // Nothing is repeated after a timeout, which may be that of the caller's dispatcher.
    if (this.#state === "answered" || code === "UND_ERR_HEADERS_TIMEOUT") {
      this.list.balancer.failed(instance, performance.now());
      return this.#fail(error);
    }
    if (this.#tryAnother(attempt, error)) return;
    // A healthy instance can close an idle connection just as the request is written. Other HTTP
    // clients then open a new one by themselves. undici knows the bytes only after an orderly end.
    const wasNew = (cause as { socket?: { bytesRead?: number } }).socket?.bytesRead === 0;
    const wasIdle = attempt.abort && CLOSED_BY_PEER.has(code) && !wasNew;
    if (!wasIdle || !this.#attempts?.takeRepetition(instance)) return this.#fail(error);
    this.#abandon(attempt);
    this.#send(instance);
    this.#probeIfUnlisted();
  }

  #abandon(attempt: Attempt): void {
    if (attempt === this.#current) this.#current = undefined;
    attempt.cancelTimer?.();
    stopProbe(attempt);
    attempt.abort?.(new Error("the answer is no longer needed"));
  }

  #fail(error: Error): void {
    // Fetch also cancels a complete redirect. In Node 18, an error would then empty the next body.
    if (this.#state === "ended") return;
    this.#finish("ended");
    if (this.#current) this.#abandon(this.#current);
    reject(this.handler, error);
  }

  #finish(state: "answered" | "ended"): void {
    if (this.#state === "choosing") {
      this.#stopWatching?.();
      void this.list.release();
    }
    this.#state = state;
  }
}

function stopProbe(attempt: Attempt): void {
  attempt.stopProbe?.();
  attempt.stopProbe = undefined;
}

function lengthOf(headers: Record<string, string>): number {
  const found = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-length");
  return found ? Number(found[1]) : Infinity;
}
