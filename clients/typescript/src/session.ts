// The one stream of a client. It is opened again after each failure, with all its parts.
import { Closable } from "./closable.js";
import { Closed, Refused, toError, Unavailable } from "./errors.js";
import { type Http, noAnswer } from "./http.js";
import { abortable, Condition, pauseMs, sleep } from "./waiting.js";
import type { WireItem } from "./wire.js";

const SILENCE_MS_MAX = 45_000; // Three heartbeats.
const LINE_LENGTH_MAX = 64 << 20;

/** What a session carries. */
export abstract class Part extends Closable {
  /** @internal */
  readonly name: string;
  /** @internal The id of the session in which the daemon has it. */
  attachedTo = "";
  /** @internal */
  error?: Error;
  /** @internal */
  readonly changed = new Condition();

  constructor(
    protected readonly session: Session,
    readonly route: string,
    protected wanted: object,
  ) {
    super();
    this.name = String(++session.partCount);
  }

  close(): Promise<void> {
    return this.session.remove(this);
  }

  /** @internal For a part that the application does not get, and so cannot close. */
  abandon(error: unknown): never {
    this.close().catch(this.session.onError);
    throw error;
  }

  /** @internal Undefined: do not put it now. */
  body(): object | undefined {
    return this.wanted;
  }
  /** @internal */
  accepted?(answer: { cursor: string }): void;
  /** @internal */
  abstract take(item: WireItem): void;

  /** @internal */
  end(error: Error): void {
    this.error ??= error;
    this.changed.notify();
  }

  /** @internal False after the timeout, or when it is closed. Throws a refusal. */
  async until(isDone: () => unknown, timeoutMs?: number, signal?: AbortSignal): Promise<boolean> {
    const isInTime = await this.changed.until(() => this.error ?? isDone(), timeoutMs, signal);
    if (this.error instanceof Refused) throw this.error;
    return isInTime && !this.error;
  }
}

export class Session {
  /** Empty while there is no stream. */
  id = "";
  partCount = 0;
  /** Added while the daemon was away. */
  hasWaitingParts = false;
  readonly #parts = new Map<string, Part>();
  readonly #changed = new Condition();
  #lastChange: Promise<unknown> = Promise.resolve();
  #abort?: AbortController;
  #failure?: Error;
  #isReady = false;
  #forgetExit?: () => void;

  constructor(
    readonly http: Http,
    readonly onError: (error: Error) => void,
  ) {}

  async add<T extends Part>(part: T, signal?: AbortSignal): Promise<T> {
    await this.#start(signal);
    const added = this.#inOrder(async () => {
      signal?.throwIfAborted();
      if (this.http.isClosed) throw new Closed("the client is closed");
      this.#parts.set(part.name, part);
      await this.#put(part);
      this.hasWaitingParts ||= !this.id;
    });
    await abortable(added, signal).catch((error) => part.abandon(error));
    return part;
  }

  async ready(signal?: AbortSignal): Promise<void> {
    await this.#start(signal);
    await this.#changed.until(
      () => this.#isReady || this.http.isClosed,
      this.http.timeoutMs,
      signal,
    );
    if (this.http.isClosed) throw new Closed("the client is closed");
    if (!this.#isReady) throw new Unavailable(`not connected: ${this.#failure?.message}`);
  }

  /** Puts the part if the daemon lacks it. Throws a refusal, which ends the part. */
  attach(part: Part, signal?: AbortSignal): Promise<void> {
    return abortable(
      this.#inOrder(() => this.#put(part)),
      signal,
    );
  }

  remove(part: Part): Promise<void> {
    return this.#inOrder(() => this.#delete(part));
  }

  close(): Promise<void> {
    return this.#inOrder(async () => {
      for (const part of this.#parts.values()) await this.#delete(part);
      this.#forgetExit?.();
      this.http.isClosed = true;
      this.#drop(new Closed("the client is closed"));
      this.http.reset();
    });
  }

  #pathsOfInstances(): string[] {
    return [...this.#parts.values()]
      .filter((part) => this.id && part.route === "registrations")
      .map((part) => `sessions/${this.id}/parts/${part.name}`);
  }

  #inOrder(change: () => Promise<void>): Promise<void> {
    const done = this.#lastChange.then(change);
    this.#lastChange = Promise.allSettled([done]);
    return done;
  }

  async #put(part: Part): Promise<void> {
    const body = this.id && part.attachedTo !== this.id && !part.error && part.body();
    if (!body) return;
    part.attachedTo = this.id;
    try {
      const path = `sessions/${this.id}/${part.route}/${part.name}`;
      const answer = await this.http.requestOnce<{ cursor: string }>("PUT", path, body);
      part.accepted?.(answer);
    } catch (error) {
      const isFinal =
        error instanceof Refused && error.status < 500 && ![401, 404, 429].includes(error.status);
      if (!isFinal) return this.#drop(error);
      this.#parts.delete(part.name);
      part.end(error);
      throw error;
    }
  }

  async #delete(part: Part): Promise<void> {
    part.end(new Closed("it is closed"));
    if (this.#parts.has(part.name) && this.id) {
      const path = `sessions/${this.id}/parts/${part.name}`;
      // The end of the stream ends the part too.
      await this.http.requestOnce("DELETE", path).catch((error) => this.#drop(error));
    }
    // Not earlier: if the process exits meanwhile, the request must be repeated.
    this.#parts.delete(part.name);
  }

  async #start(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (!this.#abort) void this.#run();
    await this.#changed.until(() => this.#isReady || this.#failure, undefined, signal);
    const failure = this.#failure;
    if (failure instanceof Refused && [400, 401, 403].includes(failure.status)) throw failure;
  }

  #drop(thrown: unknown): void {
    const failure = toError(thrown);
    this.id = "";
    this.#isReady = false;
    this.#abort?.abort(failure);
    if (!this.http.isClosed && failure.message !== this.#failure?.message) this.onError(failure);
    this.#failure = failure;
    this.#changed.notify();
  }

  async #run(): Promise<void> {
    for (let failures = 0; !this.http.isClosed; failures++) {
      const abort = (this.#abort = new AbortController());
      let timer: ReturnType<typeof setTimeout> | undefined;
      const allow = (ms: number) => {
        clearTimeout(timer);
        timer = setTimeout(() => abort.abort(new Error("the daemon is silent")), ms);
      };
      try {
        allow(this.http.timeoutMs);
        this.http.reset();
        const { body } = await this.http.open("POST", "sessions", undefined, abort.signal);
        await this.#read(body, () => allow(SILENCE_MS_MAX)).catch(noAnswer);
      } catch (error) {
        if (this.#isReady) failures = 0;
        this.#drop(error);
      }
      clearTimeout(timer);
      await sleep(pauseMs(failures));
    }
  }

  async #read(pieces: AsyncIterable<string>, heard: () => void): Promise<never> {
    let begun = ""; // If the stream ends within this line, the line will come again.
    for await (const piece of pieces) {
      heard();
      const lines = piece.split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() ?? "";
      if (begun.length > LINE_LENGTH_MAX) break;
      for (const line of lines) {
        if (!line.startsWith("data: ")) continue;
        const item = JSON.parse(line.slice(6)) as WireItem;
        if (item.type === "session") await this.#inOrder(() => this.#restore(item.id));
        if (item.type === "ended") {
          throw new Unavailable(`the daemon has ended the stream: ${item.reason}`);
        }
        const part = this.#parts.get(item.subscription ?? "");
        if (!part || part.error) continue;
        part.take(item);
        part.changed.notify();
      }
    }
    throw new Unavailable("the connection to the daemon was lost");
  }

  async #restore(id: string): Promise<void> {
    this.id = id;
    this.#forgetExit ??= this.http.deleteAtCleanExit(() => this.#pathsOfInstances());
    this.#failure = undefined;
    for (const part of this.#parts.values()) await this.#put(part).catch(this.onError);
    this.#isReady = this.id !== "";
    if (this.#isReady) this.hasWaitingParts = false;
    this.#changed.notify();
  }
}
