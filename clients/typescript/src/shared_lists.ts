// Equal lookups share one part, because a session has at most 256 parts.
import { Balancer } from "./balancer.js";
import { NoInstance, Refused, toError, Unavailable } from "./errors.js";
import { SavedList } from "./saved_list.js";
import { Part, type Session } from "./session.js";
import type { Instance } from "./values.js";
import { msUntil, runAt } from "./waiting.js";
import { readInstance, type WireItem } from "./wire.js";

const FIRST_LIST_MS = 1000; // If the daemon sends no list for so long, the saved one is used.
const RESTART_WAIT_MS = 4000;

/** All lookups of a process share one wait for a daemon that may be restarting. */
let restartDeadline: number | undefined;

const keyOf = (name: string, sortedTags: string[]) => JSON.stringify([name, sortedTags]);

/** It counts its users and has no reference to them, so an unclosed lookup keeps no memory. */
export class SharedList extends Part {
  readonly balancer = new Balancer();
  /** The keys of the instances that fail their checks. */
  readonly failing = new Set<string>();
  /** It is 0 until the first list arrives. */
  version = 0;
  #users = 0;
  #listedInSession?: string;
  #hasWarned = false;
  /** The daemon has the part, or is away and the saved list was tried. */
  #isAdded = false;
  #savedAttempt?: Promise<void>;
  readonly #createdAt = performance.now();
  readonly #cancelTimer = runAt(performance.now() + FIRST_LIST_MS, () => void this.#takeSaved());
  readonly #stopWatching = this.session.watch(() => void this.#followSession());

  constructor(
    session: Session,
    readonly service: string,
    tags: string[],
    private readonly saved: SavedList,
    private readonly onEnd: () => void,
  ) {
    super(session, "lookups", { name: service, tags, with_failing: true });
    this.#add().catch((error) => this.end(toError(error)));
  }

  /** Each call needs one `release`. */
  acquire(): this {
    this.#users++;
    return this;
  }

  release(signal?: AbortSignal): Promise<void> | undefined {
    return --this.#users ? undefined : this.close({ signal });
  }

  get isStale(): boolean {
    return !!this.error || this.#listedInSession !== this.session.id || this.session.isSilent;
  }

  /** Keeps the saved list from expiring, and warns if the list is stale. */
  noteUse(now: number): void {
    if (!this.error) this.saved.renew(now);
    if (this.#hasWarned || !this.isStale) return;
    this.#hasWarned = true;
    this.session.onError(this.#staleError());
  }

  /** Waits for the first list, unless there is no stream. Throws why the part was not added. */
  async waitUntilOpen(signal?: AbortSignal): Promise<void> {
    const { deadline } = this.session.http.limits();
    await this.until(() => this.version || this.#isAdded, undefined, signal);
    if (this.error && !this.#isAdded) throw this.error;
    if (this.session.id) await this.until(() => this.version, msUntil(deadline), signal);
  }

  /** Waits for the first list, at most for the client's timeout. */
  waitForList(signal: AbortSignal): Promise<boolean> {
    return this.until(() => this.version, this.session.http.timeoutMs, signal);
  }

  /** The instance for the first attempt of a call. */
  pickOrThrow(): Instance {
    if (this.error) throw this.error;
    const now = performance.now();
    this.noteUse(now);
    const instance = this.balancer.pick(now);
    if (instance) return instance;
    if (this.isStale) throw this.#staleError();
    const cure = "check the name, and see 'grapevine status'";
    throw new NoInstance(`the service '${this.service}' has no available instance; ${cure}`);
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type === "failing") {
      if (item.is_whole) this.failing.clear();
      for (const key of item.removed) this.failing.delete(key);
      for (const key of item.added) this.failing.add(key);
    }
    if (item.type !== "instances") return;
    const removed = item.is_whole ? [...this.balancer.byKey.keys()] : item.removed;
    this.balancer.update(item.changed.map(readInstance), removed);
    this.#listedInSession = this.session.id || undefined;
    this.#hasWarned = false;
    this.version++;
    this.saved.save(this.balancer.byKey.values());
  }

  /** @internal */
  override silenceEnded(): void {
    if (!this.isStale) this.#hasWarned = false;
  }

  /** @internal */
  override end(error: Error): void {
    if (!this.error) this.onEnd();
    if (error instanceof Refused) this.saved.delete();
    this.#cancelTimer();
    this.#stopWatching();
    super.end(error);
  }

  async #add(): Promise<void> {
    await this.session.add(this);
    await this.#followSession(); // The stream may have failed before this list was made.
    await this.#savedAttempt;
    this.#isAdded = true;
    this.changed.notify();
  }

  async #followSession(): Promise<void> {
    const { failure } = this.session;
    if (failure instanceof Refused) {
      if (failure.status === 401 || failure.status === 403) this.saved.delete();
    } else if (failure) {
      if (this.#listedInSession && !this.session.http.isClosed) this.saved.markFollowed();
      await this.#takeSaved();
    }
  }

  #takeSaved(): Promise<void> {
    return (this.#savedAttempt ??= this.session.http.searched().then(async () => {
      if (!this.version && !this.error && this.saved.isUnfollowed()) await this.#waitForRestart();
      if (this.version || this.error) return;
      const instances = this.saved.load();
      if (!instances.length) return;
      this.balancer.update(instances, []);
      this.version++;
      this.changed.notify();
    }));
  }

  /** The caller keeps half of its time for the saved list. */
  async #waitForRestart(): Promise<void> {
    restartDeadline ??= this.#createdAt + RESTART_WAIT_MS;
    const leftMs = RESTART_WAIT_MS - this.saved.waitedMs();
    restartDeadline = Math.min(restartDeadline, performance.now() + leftMs);
    const deadline = Math.min(restartDeadline, this.#createdAt + this.session.http.timeoutMs / 2);
    if (deadline === restartDeadline && msUntil(deadline)) this.saved.markWaited();
    await this.changed.until(() => this.version || this.error, msUntil(deadline));
  }

  #staleError(): Unavailable {
    const reason = this.error?.message ?? this.session.trouble;
    return new Unavailable(`the list of the service '${this.service}' is stale: ${reason}`);
  }
}

/** The lists of one client. */
export class SharedLists {
  readonly #byKey = new Map<string, SharedList>();
  #hasReported = false;

  constructor(readonly session: Session) {}

  /** The caller must release the list. */
  acquire(name: string, tags: string[]): SharedList {
    tags = [...new Set(tags)].sort();
    const key = keyOf(name, tags);
    let list = this.#byKey.get(key);
    if (!list) {
      const saved = this.#savedList(key);
      list = new SharedList(this.session, name, tags, saved, () => this.#byKey.delete(key));
      this.#byKey.set(key, list);
    }
    return list.acquire();
  }

  /** It opens no lookup. */
  hasInstances(name: string): boolean {
    return !!this.#byKey.get(keyOf(name, []))?.balancer.byKey.size;
  }

  hasSaved(name: string): boolean {
    return this.#savedList(keyOf(name, [])).exists();
  }

  #savedList(key: string): SavedList {
    return new SavedList(this.session.http, key, (error) => this.reportOnce(error));
  }

  reportOnce(cause: unknown): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    this.session.onError(new Error(`cannot use saved lists: ${toError(cause).message}`, { cause }));
  }
}
