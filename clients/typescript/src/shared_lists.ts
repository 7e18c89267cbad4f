// Equal lookups share one part, because a session has at most 256 parts.
import { Balancer } from "./balancer.js";
import { NoInstance, toError, Unavailable } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { ListedInstance } from "./values.js";
import { readInstance, type WireItem } from "./wire.js";

/** It counts its users and has no reference to them, so an unclosed lookup keeps no memory. */
export class SharedList extends Part {
  readonly balancer = new Balancer();
  readonly added: Promise<unknown>;
  /** It is 0 until the first list arrives. */
  version = 0;
  #users = 0;
  #listedInSession?: string;
  #hasWarned = false;

  constructor(
    session: Session,
    readonly service: string,
    tags: string[],
    private readonly onEnd: () => void,
  ) {
    super(session, "lookups", { name: service, tags });
    this.added = session.add(this);
    this.added.catch((error) => this.end(toError(error)));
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

  warnIfStale(): void {
    if (this.#hasWarned || !this.isStale) return;
    this.#hasWarned = true;
    this.session.onError(this.#staleError());
  }

  /** Waits for the first list, at most for the client's timeout. */
  waitForList(signal: AbortSignal): Promise<boolean> {
    return this.until(() => this.version, this.session.http.timeoutMs, signal);
  }

  /** The instance for the first attempt of a call. */
  pickOrThrow(): ListedInstance {
    if (this.error) throw this.error;
    this.warnIfStale();
    const instance = this.balancer.pick(performance.now());
    if (instance) return instance;
    if (this.isStale) throw this.#staleError();
    const cure = "check the name, and see 'grapevine status'";
    throw new NoInstance(`the service '${this.service}' has no available instance; ${cure}`);
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type !== "instances") return;
    const removed = item.is_whole ? [...this.balancer.byKey.keys()] : item.removed;
    this.balancer.update(item.changed.map(readInstance), removed);
    this.#listedInSession = this.session.id || undefined;
    this.#hasWarned = false;
    this.version++;
  }

  /** @internal */
  override silenceEnded(): void {
    if (!this.isStale) this.#hasWarned = false;
  }

  /** @internal */
  override end(error: Error): void {
    if (!this.error) this.onEnd();
    super.end(error);
  }

  #staleError(): Unavailable {
    const reason = this.error?.message ?? this.session.trouble;
    return new Unavailable(`the list of the service '${this.service}' is stale: ${reason}`);
  }
}

/** The lists of one client. */
export class SharedLists {
  readonly #byKey = new Map<string, SharedList>();

  constructor(private readonly session: Session) {}

  /** The caller must release the list. */
  acquire(name: string, tags: string[]): SharedList {
    tags = [...new Set(tags)].sort();
    const key = JSON.stringify([name, tags]);
    let list = this.#byKey.get(key);
    if (!list) {
      list = new SharedList(this.session, name, tags, () => this.#byKey.delete(key));
      this.#byKey.set(key, list);
    }
    return list.acquire();
  }
}
