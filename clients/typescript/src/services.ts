import { toError, Unavailable } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { Abortable, DrainResult, Health, Instance, Service } from "./values.js";
import { abortable, sleep } from "./waiting.js";
import { checkBody, encoder, readInstance, type WireItem } from "./wire.js";

const CONFIRM_MS_MAX = 120_000; // The daemon refuses a longer wait.
const UNCONFIRMED_MS = 1000; // Lookups learn of a change within half of this.

/** An instance that is listed until it is closed, or this process ends. */
export class Registration extends Part {
  #isAskedToEnd = false;
  #isRemoved = false;
  readonly #serviceName: string;

  /** @internal */
  constructor(session: Session, service: Service) {
    const { policy, external, ...rest } = service;
    super(session, "registrations", {
      ...rest,
      checks: service.checks?.map(checkBody),
      // An older daemon refuses these fields.
      ...(policy && { policy }),
      ...(external && { external }),
    });
    this.#serviceName = service.name;
  }

  /** Sets its health until the next report. While it is critical it is in no list. */
  async report(status: Health, output = "", { signal }: Abortable = {}): Promise<void> {
    signal?.throwIfAborted();
    if (!["passing", "warning", "critical"].includes(status)) {
      throw new TypeError(`'${status}' is no health; report passing, warning or critical`);
    }
    if (this.error) throw this.error;
    this.wanted = { ...this.wanted, status, output };
    this.attachedTo = "";
    await this.session.attach(this, signal);
  }

  /** True when an operator asks the instance to end, or deregisters it; false when it is closed. */
  waitForDrain({ signal }: Abortable = {}): Promise<boolean> {
    return this.until(() => this.#isAskedToEnd, undefined, signal);
  }

  /**
   * Leaves all lists, then waits until the readers of the service have the new list: at most for
   * `timeoutMs`, which is 30 seconds by default and two minutes at most. If the daemon cannot
   * confirm, it passes the reason to `onError` and waits one second.
   *
   * With a number it waits so many milliseconds and asks nobody. An abort ends only the waiting:
   * the instance still leaves the lists.
   */
  async drain(
    wait: number | ({ timeoutMs?: number } & Abortable) = {},
    { signal }: Abortable = {},
  ): Promise<DrainResult> {
    if (typeof wait !== "number") signal ??= wait.signal;
    const sessionId = this.session.id;
    await abortable(this.close(), signal);
    if (typeof wait === "number") return unconfirmedAfter(wait, signal);
    try {
      // Without a stream, a daemon that has restarted may still list the instance.
      if (!sessionId || this.session.id !== sessionId) {
        throw new Unavailable("there is no connection to the daemon");
      }
      const waitMs = Math.ceil(Math.min(wait.timeoutMs ?? 30_000, CONFIRM_MS_MAX));
      return await this.#confirm(waitMs, signal);
    } catch (cause) {
      signal?.throwIfAborted();
      const message = `the drain cannot be confirmed: ${toError(cause).message}`;
      this.session.onError(new Error(message, { cause }));
      return unconfirmedAfter(UNCONFIRMED_MS, signal);
    }
  }

  async #confirm(waitMs: number, signal?: AbortSignal): Promise<DrainResult> {
    const path = `services/${encodeURIComponent(this.#serviceName)}/confirm`;
    const { is_confirmed, readers } = await this.session.http.requestOnce<
      Omit<DrainResult, "behind">
    >("POST", path, { drain: true, wait_ms: waitMs }, { extraMs: waitMs, signal });
    const behind = readers.filter(({ state }) => state !== "confirmed" && state !== "assumed");
    return { is_confirmed, readers, behind };
  }

  /** @internal */
  override body(): object | undefined {
    return this.#isRemoved ? undefined : this.wanted;
  }

  /** @internal */
  take({ type }: WireItem): void {
    this.#isRemoved ||= type === "removed";
    this.#isAskedToEnd ||= type === "drain" || type === "removed";
  }
}

/** A copy of the chosen instances of a service. Pickers return undefined if it is empty. */
export class Lookup extends Part implements AsyncIterable<Instance[]> {
  /** @internal */
  version = 0;
  /** Also those that this host avoids. */
  #byKey = new Map<string, Instance>();

  get instances(): Instance[] {
    return [...this.#byKey.values()].filter((each) => !each.is_avoided);
  }

  /** By their weights. */
  random(): Instance | undefined {
    return byWeight(this.instances);
  }

  /** One of those on the host with the shortest round trip. */
  nearest(): Instance | undefined {
    const distance = (instance: Instance) => instance.rtt_us ?? Infinity;
    const best = this.instances.reduce((least, each) => Math.min(least, distance(each)), Infinity);
    return byWeight(this.instances.filter((each) => distance(each) === best));
  }

  /** The same as `grapevine owners KEY --service NAME`, in every language. */
  owner(key: string): Instance | undefined {
    const wanted = hash(key);
    let best = -1n;
    let owner: Instance | undefined;
    for (const [name, instance] of this.#byKey) {
      const own = hash(name);
      for (let draw = 0n; draw < instance.weight; draw++) {
        const score = scatter(wanted ^ scatter(own + draw));
        if (score > best) [best, owner] = [score, instance];
      }
    }
    return owner;
  }

  /** Waits for at least `count` instances. False after the timeout, or when it is closed. */
  wait(count = 1, timeoutMs?: number, { signal }: Abortable = {}): Promise<boolean> {
    return this.until(() => this.instances.length >= count, timeoutMs, signal);
  }

  [Symbol.asyncIterator](): AsyncIterator<Instance[]> {
    return this.changes();
  }

  /** The instances now, and after each change. */
  async *changes({ signal }: Abortable = {}): AsyncGenerator<Instance[], void> {
    let seen = 0;
    while (await this.until(() => this.version !== seen, undefined, signal)) {
      seen = this.version;
      yield this.instances;
    }
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type !== "instances") return;
    if (item.is_whole) this.#byKey.clear();
    for (const key of item.removed) this.#byKey.delete(key);
    for (const each of item.changed) {
      this.#byKey.set(`${each.host_id}/${each.id}`, readInstance(each));
    }
    this.#byKey = new Map([...this.#byKey].sort(([one], [other]) => (one < other ? -1 : 1)));
    this.version++;
  }
}

async function unconfirmedAfter(ms: number, signal?: AbortSignal): Promise<DrainResult> {
  await sleep(ms, signal);
  return { is_confirmed: false, readers: [], behind: [] };
}

function byWeight(instances: Instance[]): Instance | undefined {
  let left = Math.random() * instances.reduce((sum, { weight }) => sum + weight, 0);
  return instances.find(({ weight }) => (left -= weight) < 0);
}

/** One step of splitmix64. */
function scatter(value: bigint): bigint {
  value = BigInt.asUintN(64, value + 0x9e3779b97f4a7c15n);
  value = BigInt.asUintN(64, (value ^ (value >> 30n)) * 0xbf58476d1ce4e5b9n);
  value = BigInt.asUintN(64, (value ^ (value >> 27n)) * 0x94d049bb133111ebn);
  return value ^ (value >> 31n);
}

/** FNV-1a, scattered. */
function hash(text: string): bigint {
  let value = 0xcbf29ce484222325n;
  for (const byte of encoder.encode(text)) {
    value = BigInt.asUintN(64, (value ^ BigInt(byte)) * 0x100000001b3n);
  }
  return scatter(value);
}
