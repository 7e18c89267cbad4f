import { Attempts, byWeight, type Balancer } from "./balancer.js";
import { Closable, signalOfClose } from "./closable.js";
import { Closed } from "./errors.js";
import type { SharedList } from "./shared_lists.js";
import type { Abortable, CallOptions, Instance } from "./values.js";
import { abortable, msUntil, runAt } from "./waiting.js";

/** A copy of the chosen instances of a service. Pickers return undefined if it is empty. */
export class Lookup extends Closable implements AsyncIterable<Instance[]> {
  readonly #list: SharedList;
  readonly #timeoutMs: number;
  #isClosed = false;

  /** @internal It takes over one use of the list. */
  constructor(list: SharedList, timeoutMs: number) {
    super();
    this.#list = list;
    this.#timeoutMs = timeoutMs;
  }

  /** Equal lookups stay open. */
  close(options: Abortable): Promise<void>;
  close(): Promise<void>;
  async close(options?: Abortable): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#list.changed.notify();
    await this.#list.release(signalOfClose(options));
  }

  get instances(): Instance[] {
    return [...this.#use().usable];
  }

  /** True while the daemon is away or silent. The lookup then has its last list. */
  get isStale(): boolean {
    return this.#isClosed || this.#list.isStale;
  }

  /** By their weights. */
  random(): Instance | undefined {
    return byWeight(this.#use().usable);
  }

  /** Like `random`, without the instances that have failed, unless all have. */
  pick(): Instance | undefined {
    return this.#use().pick(performance.now());
  }

  /** Makes `pick` and `call` of all equal lookups avoid the instance for 10 seconds. */
  failed(instance: Instance): void {
    this.#list.balancer.failed(instance, performance.now());
  }

  /**
   * Gives a picked instance to `send`. It tries another one if `send` throws `NotSent`, or
   * `NoAnswer` in an idempotent call, and rejects with the last error. If the time ends during an
   * attempt, the signal of `send` aborts, and the call rejects with a `TimeoutError`.
   */
  async call<T>(
    send: (instance: Instance, signal: AbortSignal) => T | Promise<T>,
    { isIdempotent = false, timeoutMs, signal }: CallOptions = {},
  ): Promise<T> {
    const deadline = performance.now() + (timeoutMs ?? (signal ? Infinity : this.#timeoutMs));
    if (!this.#list.version) {
      await this.#until(() => this.#list.version, timeoutMs ?? this.#timeoutMs, signal);
    }
    signal?.throwIfAborted();
    if (this.#isClosed) throw new Closed("the lookup is closed");
    let instance = this.#list.pickOrThrow();
    const attempts = new Attempts(this.#list.balancer, instance, isIdempotent);
    const abort = new AbortController();
    const passAbort = () => abort.abort(signal?.reason);
    signal?.addEventListener("abort", passAbort);
    const cancelTimer = runAt(deadline, () => {
      const message = `${instance.name} at ${instance.endpoint} has not answered in time`;
      abort.abort(new DOMException(message, "TimeoutError"));
    });
    try {
      for (;;) {
        try {
          const answer = Promise.resolve(send(instance, abort.signal));
          const result = await abortable(answer, abort.signal);
          this.#list.balancer.succeeded(instance);
          return result;
        } catch (error) {
          abort.signal.throwIfAborted();
          const next = attempts.after(instance, error, performance.now());
          if (!next || !msUntil(deadline)) throw error;
          instance = next;
        }
      }
    } finally {
      cancelTimer();
      signal?.removeEventListener("abort", passAbort);
    }
  }

  /** One of those on the host with the shortest round trip. */
  nearest(): Instance | undefined {
    const { usable } = this.#use();
    const distance = (instance: Instance) => instance.rtt_us ?? Infinity;
    const best = usable.reduce((least, each) => Math.min(least, distance(each)), Infinity);
    return byWeight(usable.filter((each) => distance(each) === best));
  }

  /** The same as `grapevine owners KEY --service NAME`, in every language. */
  owner(key: string): Instance | undefined {
    return this.#use().owners.of(key);
  }

  /** Waits for at least `count` instances. False after the timeout, or when it is closed. */
  wait(count = 1, timeoutMs?: number, { signal }: Abortable = {}): Promise<boolean> {
    return this.#until(() => this.#list.balancer.usable.length >= count, timeoutMs, signal);
  }

  [Symbol.asyncIterator](): AsyncIterator<Instance[]> {
    return this.changes();
  }

  /** The instances now, and after each change. */
  async *changes({ signal }: Abortable = {}): AsyncGenerator<Instance[], void> {
    let seen = 0;
    while (await this.#until(() => this.#list.version !== seen, undefined, signal)) {
      seen = this.#list.version;
      yield this.instances;
    }
  }

  #use(): Balancer {
    if (!this.#isClosed) this.#list.noteUse(performance.now());
    return this.#list.balancer;
  }

  async #until(isDone: () => unknown, timeoutMs?: number, signal?: AbortSignal): Promise<boolean> {
    const isInTime = await this.#list.until(() => this.#isClosed || isDone(), timeoutMs, signal);
    return isInTime && !this.#isClosed;
  }
}
