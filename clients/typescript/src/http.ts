// Requests to the daemon, and the rules for repeating them.
import { browserPlatform } from "./browser.js";
import { Closed, Refused, toError, Unavailable, UnknownOutcome } from "./errors.js";
import {
  checkUrl,
  type Endpoint,
  type Incoming,
  type ListStore,
  type Outgoing,
  type Platform,
} from "./platform.js";
import { readRawValues } from "./raw_values.js";
import type { Options } from "./values.js";
import {
  abortable,
  LazyAbortController,
  type Limits,
  msUntil,
  pauseMs,
  runAt,
  sleep,
} from "./waiting.js";
import { decoder, joinBytes, RawBody } from "./wire.js";

const RAW_TYPE = "application/octet-stream";

/** `extraMs` is the time that the daemon may take on purpose. */
type RequestLimits = Limits & { extraMs?: number };

export class Http {
  readonly timeoutMs: number;
  isClosed = false;
  #loading?: Promise<Platform>;
  #platform?: Platform;
  #search?: Promise<[Platform, Endpoint]>;
  #endpoint?: Endpoint;
  #overlay?: string;
  #lastUsed?: Endpoint; // It outlasts `reset`, because an exit cannot look for the daemon.

  constructor(private readonly options: Options) {
    checkUrl(options.url);
    this.timeoutMs = Number(options.timeoutMs ?? 30_000); // A value of process.env is a text.
  }

  get listStore(): ListStore | undefined {
    return this.#platform?.listStore;
  }

  /** Waits for the search for the daemon, which sets `listStore`. A request gets its error. */
  async searched(): Promise<void> {
    await Promise.allSettled([this.#search]);
  }

  /** Resolves when timers and sockets have had their turn. Undefined in a browser. */
  nextTurn(): Promise<void> | undefined {
    return this.#platform?.nextTurn?.();
  }

  /** The limits of a call that begins now. */
  limits(signal?: AbortSignal): Limits {
    return { deadline: performance.now() + this.timeoutMs, signal };
  }

  request<T>(
    method: string,
    path: string,
    body?: unknown,
    limits: RequestLimits = this.limits(),
  ): Promise<T> {
    return this.repeat(method, () => this.requestOnce<T>(method, path, body, limits), limits);
  }

  /** Repeats a request until the deadline, while that cannot repeat its effect. */
  async repeat<T>(
    method: string,
    attempt: () => Promise<T>,
    limits: Limits,
    statuses = [429, 503],
  ): Promise<T> {
    let previous: Error | undefined;
    let hasNewToken = false;
    for (let failures = 0; ; failures++) {
      try {
        return await attempt();
      } catch (error) {
        limits.signal?.throwIfAborted();
        if (error instanceof UnknownOutcome) throw error;
        let pause = pauseMs(failures);
        if (error instanceof Unavailable) {
          this.reset();
          if (error.wasSent && method !== "GET") throw error;
          // The deadline has interrupted this attempt, so the previous one has the real cause.
          if (previous && !msUntil(limits.deadline)) throw previous;
        } else if (error instanceof Refused && error.status === 401 && !hasNewToken) {
          hasNewToken = true;
          this.reset();
        } else if (error instanceof Refused && statuses.includes(error.status)) {
          pause = Math.max(pause, error.retryAfterMs);
        } else {
          throw error;
        }
        if (pause > msUntil(limits.deadline)) throw error;
        previous = error;
        await sleep(pause, limits.signal);
      }
    }
  }

  async requestOnce<T>(
    method: string,
    path: string,
    body?: unknown,
    { deadline, extraMs = 0, signal }: RequestLimits = this.limits(),
  ): Promise<T> {
    signal?.throwIfAborted();
    const abort = new LazyAbortController();
    const answer = this.open(method, path, body, abort).then((got) => contentOf(method, got));
    const cancel = runAt(deadline + extraMs, () => abort.abort(new Error("timed out")));
    try {
      return (await abortable(answer, signal)) as T;
    } catch (error) {
      if (signal?.aborted) abort.abort(signal.reason);
      throw error;
    } finally {
      cancel();
    }
  }

  async open(
    method: string,
    path: string,
    content: unknown,
    abort: Outgoing["abort"],
  ): Promise<Incoming> {
    if (this.isClosed) throw new Closed("the client is closed");
    const isRelative = !path.startsWith("/");
    const known = this.#known(isRelative);
    const [platform, to] = known ?? (await this.#findUntil(isRelative, abort.signal));
    if (!known) abort.signal.throwIfAborted();
    if (isRelative) path = this.#belowOverlay(path);
    const headers = headersWith(to.token);
    const isRaw = content instanceof RawBody;
    const body = isRaw ? content.bytes : JSON.stringify(content);
    if (body) headers["content-type"] = isRaw ? RAW_TYPE : "application/json";
    const request = { method, headers, body, abort };
    const response = await platform.send(to, path, request).catch(noAnswer);
    const { status } = response;
    if (status < 300) return response;
    const problem = (await contentOf(method, response)) ?? {};
    const { detail, cure, field } = problem as Partial<Refused>;
    const seconds = (status === 429 && Number(response.header("retry-after"))) || 0;
    const refused = new Refused(status, detail ?? `HTTP ${status}`, cure, field, seconds * 1000);
    throw status === 504 ? new UnknownOutcome(refused.message) : refused;
  }

  #known(needsOverlay: boolean): [Platform, Endpoint] | undefined {
    if (!this.#platform || !this.#endpoint || (needsOverlay && !this.#overlay)) return undefined;
    return [this.#platform, this.#endpoint];
  }

  #findUntil(needsOverlay: boolean, signal: AbortSignal): Promise<[Platform, Endpoint]> {
    return abortable(this.#find(needsOverlay, signal), signal).catch((error) => {
      if (!signal.aborted) throw error;
      throw new Unavailable(`cannot reach the daemon: ${toError(error).message}`);
    });
  }

  async #find(needsOverlay: boolean, signal: AbortSignal): Promise<[Platform, Endpoint]> {
    const [platform, endpoint] = await (this.#search = this.#findEndpoint());
    if (needsOverlay) this.#overlay ??= endpoint.overlay || (await this.#onlyOverlay(signal));
    return [platform, endpoint];
  }

  async #findEndpoint(): Promise<[Platform, Endpoint]> {
    this.#platform = await (this.#loading ??= loadPlatform(this.options));
    const given = this.options.token;
    this.#endpoint ??= await this.#platform.find(
      typeof given === "function" ? await given() : given,
    );
    return [this.#platform, (this.#lastUsed = this.#endpoint)];
  }

  /** Returns a function that undoes it, or nothing if the platform is not loaded or has no exit. */
  deleteAtCleanExit(paths: () => string[]): (() => void) | undefined {
    return this.#platform?.deleteAtCleanExit?.(() => {
      if (!this.#lastUsed) return [];
      const to = this.#lastUsed;
      const headers = headersWith(to.token);
      return paths().map((path) => ({ to, path: this.#belowOverlay(path), headers }));
    });
  }

  #belowOverlay(path: string): string {
    return `/v1/overlays/${encodeURIComponent(this.#overlay ?? "")}/${path}`;
  }

  /** The next request looks for the daemon and the token again. */
  reset(): void {
    this.#endpoint = undefined;
    this.#platform?.closeIdle();
  }

  async #onlyOverlay(signal: AbortSignal): Promise<string> {
    type List = { overlays: { name: string }[] };
    const list = this.requestOnce<List>("GET", "/v1/overlays", undefined, this.limits(signal));
    const { overlays } = await list.catch((error) => {
      // The caller's own request was not sent.
      throw error instanceof Unavailable ? new Unavailable(error.message) : error;
    });
    const names = overlays.map(({ name }) => name);
    if (!names[0]) throw new Unavailable("the daemon has no overlay; create or join one");
    if (names.length === 1) return names[0];
    const cure = "name one in the option overlay, or in GRAPEVINE_OVERLAY";
    throw new Refused(400, `the daemon has the overlays ${names.join(", ")}`, cure, "overlay");
  }
}

async function loadPlatform(options: Options): Promise<Platform> {
  // Node's fetch cannot use a Unix socket.
  const isNode = typeof process !== "undefined" && process.versions?.node;
  return isNode ? (await import("./node.js")).nodePlatform(options) : browserPlatform(options);
}

function headersWith(token?: string): Record<string, string> {
  return { accept: "application/json", ...(token ? { authorization: `Bearer ${token}` } : {}) };
}

export function noAnswer(error: unknown): never {
  if (error instanceof Unavailable) throw error;
  throw new Unavailable(`the connection to the daemon was lost: ${toError(error).message}`, true);
}

async function contentOf(method: string, response: Incoming): Promise<unknown> {
  try {
    const pieces: Uint8Array[] = [];
    await response.read((piece) => void pieces.push(piece));
    const type = method === "HEAD" ? "" : response.header("content-type");
    if (type === RAW_TYPE) return readRawValues(joinBytes(pieces));
    const text = decoder.decode(joinBytes(pieces));
    return type.includes("json") ? JSON.parse(text) : text || undefined;
  } catch (error) {
    noAnswer(error);
  }
}
