// The one stream of a client. It is opened again after each failure, with all its parts.
import { Closable, signalOfClose } from "./closable.js";
import { Closed, isFinalRefusal, Refused, toError, Unavailable } from "./errors.js";
import { type Http, noAnswer } from "./http.js";
import { ItemReader } from "./item_reader.js";
import type { Incoming } from "./platform.js";
import { ProgressReports } from "./progress.js";
import type { Abortable } from "./values.js";
import {
  abortable,
  Condition,
  endsInTime,
  type Limits,
  msUntil,
  pauseMs,
  runAfterListening,
  runAt,
  sleep,
} from "./waiting.js";
import type { WireItem } from "./wire.js";

const SILENCE_MS_MAX = 45_000; // Then the stream counts as lost.
const RENEWAL_MS = 100; // A new timer for each piece of the stream would delay its items.
const FIRST_ATTEMPT_MS = 2000; // A daemon that hangs must not hold up the start of an application.

/** What a session carries. */
export abstract class Part extends Closable {
  /** @internal */
  readonly name: string;
  /** @internal The id of the session in which the daemon has it. */
  attachedTo = "";
  /** @internal */
  error?: Error;
  /** @internal It has ended, but a new session must put it in order to delete it. */
  isDraining = false;
  /** @internal The daemon has confirmed its deletion. */
  isDeleted = false;
  /** @internal The progress that the daemon knows. */
  reported?: string;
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

  close(options: Abortable): Promise<void>;
  close(): Promise<void>;
  close(options?: Abortable): Promise<void> {
    return this.session.remove(this, signalOfClose(options));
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
  /** @internal A part that has this stays after a refusal, and the next session puts it again. */
  refused?(refusal: Refused): void;
  /** @internal The position in the daemon's log that the application has reached. */
  progress?(): string | undefined;
  /** @internal */
  silenceEnded?(): void;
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
  /** Added while the daemon was away or did not answer. */
  hasWaitingParts = false;
  readonly reports: ProgressReports;
  readonly #parts = new Map<string, Part>();
  readonly #changed = new Condition();
  #lastChange: Promise<unknown> = Promise.resolve();
  #abort?: AbortController;
  #failure?: Error;
  #isReady = false;
  #startedAt?: number;
  #heardAt = 0;
  #staleAfterMs = SILENCE_MS_MAX;
  #forgetExit?: () => void;

  constructor(
    readonly http: Http,
    readonly onError: (error: Error) => void,
  ) {
    this.reports = new ProgressReports(http, () => this.parts, onError);
  }

  /** The stream stays open meanwhile, because its end would count as a crash. */
  get isSilent(): boolean {
    return performance.now() - this.#heardAt > this.#staleAfterMs;
  }

  get parts(): Part[] {
    return [...this.#parts.values()];
  }

  /** Why the last attempt to open the stream has failed, or why the stream has ended. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Calls `onChange` at least after each failure. Returns a function that undoes it. */
  watch(onChange: () => void): () => void {
    return this.#changed.watch(onChange);
  }

  /** At the deadline the part stays, and the daemon gets it when it answers again. */
  async add<T extends Part>(part: T, signal?: AbortSignal): Promise<T> {
    const limits = this.http.limits(signal);
    await this.#start(limits, FIRST_ATTEMPT_MS);
    const added = this.#inOrder(async () => {
      if (this.http.isClosed) throw new Closed("the client is closed");
      if (part.error) return;
      this.#parts.set(part.name, part);
      await this.#put(part);
    });
    const isInTime = await this.#waitFor(added, limits).catch((error) => part.abandon(error));
    this.hasWaitingParts ||= !isInTime || !this.id;
    return part;
  }

  async ready(limits: Limits): Promise<void> {
    await this.#start(limits);
    const lastChange = this.#lastChange;
    const isInTime = await endsInTime(lastChange, limits);
    const isDone = () => this.#isReady || this.http.isClosed;
    await this.#changed.until(isDone, msUntil(limits.deadline), limits.signal);
    if (this.http.isClosed) throw new Closed("the client is closed");
    if (!isInTime || !this.#isReady) throw new Unavailable(`not connected: ${this.trouble}`);
    if (lastChange === this.#lastChange) this.hasWaitingParts = false;
  }

  /** An earlier subscription must get the events that follow. */
  async waitForSubscriptions(limits: Limits): Promise<void> {
    if (this.hasWaitingParts) await this.ready(limits);
  }

  /** Why a wait for the daemon has failed. */
  get trouble(): string {
    return this.#failure?.message ?? "the daemon does not answer";
  }

  /** Puts the part if the daemon lacks it. Throws a refusal, which ends the part. */
  async attach(part: Part, signal?: AbortSignal): Promise<void> {
    const put = this.#inOrder(() => this.#put(part));
    await this.#waitFor(put, this.http.limits(signal));
  }

  async remove(part: Part, signal?: AbortSignal): Promise<void> {
    part.isDraining = false;
    part.end(new Closed("it is closed"));
    const deleted = this.#inOrder(() => this.#delete(part));
    await this.#waitFor(deleted, this.http.limits(signal));
  }

  /** Removes the part, in a later session if need be. Throws unless the daemon confirms it. */
  async drain(part: Part, deadline: number): Promise<void> {
    if (!part.error) part.isDraining = true;
    part.end(new Closed("it is closed"));
    const remove = () => this.#inOrder(() => this.#delete(part));
    const canContinue = () => this.id || !part.isDraining;
    while ((await endsInTime(remove(), { deadline })) && part.isDraining && msUntil(deadline)) {
      await this.#changed.until(canContinue, msUntil(deadline));
    }
    if (part.isDeleted) return;
    const reason = part.isDraining ? this.trouble : part.error?.message;
    part.isDraining = false;
    void remove();
    throw new Unavailable(`the instance may still be listed: ${reason}`);
  }

  close(signal?: AbortSignal): Promise<void> {
    const end = () => {
      this.#forgetExit?.();
      this.http.isClosed = true;
      this.#drop(new Closed("the client is closed"));
      this.http.reset();
    };
    const deleted = this.#inOrder(async () => {
      for (const part of this.#parts.values()) {
        part.isDraining = false;
        await this.#delete(part);
      }
      end();
    });
    // The signal must not end the stream before the deletions, which would count as a crash.
    return abortable(this.#waitFor(deleted, this.http.limits()).then(end), signal);
  }

  /** False at the deadline. The change then continues, and its failure goes to the log. */
  async #waitFor(change: Promise<void>, limits: Limits): Promise<boolean> {
    if (await endsInTime(change, limits)) return true;
    change.catch(this.onError);
    this.onError(new Unavailable(`the daemon has not answered within ${this.http.timeoutMs} ms`));
    return false;
  }

  /** Its failure ends the stream, so it waits as long as the stream does, whatever callers do. */
  #request<T>(method: string, path: string, body?: object): Promise<T> {
    const abort = this.#abort;
    const limits = { deadline: Infinity, signal: abort?.signal };
    const request = this.http.requestOnce<T>(method, `sessions/${this.id}/${path}`, body, limits);
    return request.finally(this.#abortAfterSilence(abort));
  }

  /** A job that blocks the event loop must not end the stream: it would be given out again. */
  #abortAfterSilence(abort?: AbortController): () => void {
    const end = () => abort?.abort(new Unavailable("the daemon is silent"));
    return runAfterListening(SILENCE_MS_MAX + RENEWAL_MS, () => this.http.nextTurn(), end);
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
    const isWanted = !part.error || part.isDraining;
    const body = this.id && part.attachedTo !== this.id && isWanted && part.body();
    if (!body) return;
    part.attachedTo = this.id;
    try {
      const query = part.route === "subscriptions" ? "?batches=1" : "";
      const path = `${part.route}/${part.name}${query}`;
      const answer = await this.#request<{ cursor: string }>("PUT", path, body);
      part.accepted?.(answer);
    } catch (error) {
      if (!(error instanceof Refused && isFinalRefusal(error))) return this.#drop(error);
      if (part.refused) {
        part.attachedTo = "";
        return part.refused(error);
      }
      this.#parts.delete(part.name);
      part.end(error);
      throw error;
    }
  }

  async #delete(part: Part): Promise<void> {
    part.end(new Closed("it is closed"));
    const wasRefused = part.refused && !part.attachedTo;
    if (this.#parts.has(part.name) && this.id && !wasRefused) {
      await this.#request("DELETE", `parts/${part.name}`).then(
        () => (part.isDeleted = true),
        (error) => this.#drop(error), // The end of the stream ends the part too.
      );
    }
    if (part.isDraining && !part.isDeleted && this.#parts.has(part.name)) return;
    // Not earlier: if the process exits meanwhile, the request must be repeated.
    this.#parts.delete(part.name);
    part.isDraining = false;
    this.#changed.notify();
  }

  /** Waits for the first attempt to open the stream, at most until that is `ageMsMax` old. */
  async #start({ deadline, signal }: Limits, ageMsMax = Infinity): Promise<void> {
    signal?.throwIfAborted();
    if (this.#startedAt === undefined) {
      this.#startedAt = performance.now();
      void this.#run();
    }
    deadline = Math.min(deadline, this.#startedAt + ageMsMax);
    await this.#changed.until(() => this.#isReady || this.#failure, msUntil(deadline), signal);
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
      const giveUp = () => abort.abort(new Error("the daemon is silent"));
      let cancel = runAt(performance.now() + this.http.timeoutMs, giveUp);
      let renewedAt = -Infinity;
      const heard = (now: number) => {
        if (now - renewedAt < RENEWAL_MS) return;
        renewedAt = now;
        cancel();
        cancel = this.#abortAfterSilence(abort);
      };
      try {
        this.http.reset();
        const stream = await this.http.open("POST", "sessions", undefined, abort);
        await this.#read(stream, heard).catch(noAnswer);
      } catch (error) {
        if (this.#isReady) failures = 0;
        this.#drop(error);
      }
      cancel();
      await sleep(pauseMs(failures));
    }
  }

  async #read(stream: Incoming, heard: (now: number) => void): Promise<never> {
    const reader = new ItemReader();
    await stream.read((piece) => {
      const wasSilent = this.isSilent;
      heard((this.#heardAt = performance.now()));
      if (wasSilent) for (const part of this.#parts.values()) part.silenceEnded?.();
      return this.#deliver(reader.read(piece));
    });
    throw new Unavailable("the connection to the daemon was lost");
  }

  /** Returns a promise if further items must wait until the parts are restored. */
  #deliver(items: Iterator<WireItem, void>): Promise<void> | void {
    for (let item; (item = items.next().value); ) {
      if (item.type === "session") {
        const { id } = item;
        this.#staleAfterMs = 3 * item.heartbeat_ms;
        if (this.#abort) void this.reports.run(id, item.heartbeat_ms, this.#abort.signal);
        return this.#inOrder(() => this.#restore(id)).then(() => this.#deliver(items));
      }
      if (item.type === "ended") {
        throw new Unavailable(`the daemon has ended the stream: ${item.reason}`);
      }
      const part = this.#parts.get(item.subscription ?? "");
      if (!part || part.error) continue;
      part.take(item);
      part.changed.notify();
    }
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
