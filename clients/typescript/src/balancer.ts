// Which instance gets a request, and when it is repeated. It has no clock and no connection.
import { NoAnswer, NotSent } from "./errors.js";
import { Owners } from "./owners.js";
import type { Instance } from "./values.js";

// All libraries have these values: see "Calls" in clients/conformance/README.md.
const AVOID_MS = 10_000;
const INSTANCES_PER_CALL_MAX = 10;
const REPETITIONS_PER_CALL_MAX = 2;
const BUDGET_MAX = 500;
const CALLS_PER_REPETITION = 5;

export const keyOf = ({ host_id, id }: Instance) => `${host_id}/${id}`;

export function byWeight<T extends Instance>(instances: readonly T[]): T | undefined {
  let left = Math.random() * instances.reduce((sum, { weight }) => sum + weight, 0);
  return instances.find(({ weight }) => (left -= weight) < 0);
}

/** The instances of one service, their recent failures, and the budget of repetitions. */
export class Balancer {
  /** Also those that this host avoids. */
  byKey = new Map<string, Instance>();
  usable: readonly Instance[] = [];
  /** It has only keys of `usable`, which limits its size. */
  readonly #failedAt = new Map<string, number>();
  #budget = BUDGET_MAX;
  #calls = 0;
  #owners?: Owners;

  get owners(): Owners {
    return (this.#owners ??= new Owners(this.byKey));
  }

  update(changed: Instance[], removed: string[]): void {
    for (const key of removed) this.byKey.delete(key);
    for (const each of changed) this.byKey.set(keyOf(each), each);
    this.byKey = new Map([...this.byKey].sort(([one], [other]) => (one < other ? -1 : 1)));
    this.usable = [...this.byKey.values()].filter((each) => !each.is_avoided);
    this.#owners = undefined;
    for (const key of this.#failedAt.keys()) if (!this.#isUsable(key)) this.#failedAt.delete(key);
  }

  has(instance: Instance): boolean {
    return this.#isUsable(keyOf(instance));
  }

  pick(now: number, among = this.usable): Instance | undefined {
    if (!this.#failedAt.size) return byWeight(among);
    for (const [key, at] of this.#failedAt) if (now - at >= AVOID_MS) this.#failedAt.delete(key);
    return byWeight(among.filter((each) => !this.#failedAt.has(keyOf(each)))) ?? byWeight(among);
  }

  failed(instance: Instance, now: number): void {
    if (this.has(instance)) this.#failedAt.set(keyOf(instance), now);
  }

  succeeded(instance: Instance): void {
    if (this.#failedAt.size) this.#failedAt.delete(keyOf(instance));
  }

  countCall(): void {
    if (++this.#calls % CALLS_PER_REPETITION === 0 && this.#budget < BUDGET_MAX) this.#budget++;
  }

  takeFromBudget(): boolean {
    if (!this.#budget) return false;
    this.#budget--;
    return true;
  }

  #isUsable(key: string): boolean {
    const instance = this.byKey.get(key);
    return instance !== undefined && !instance.is_avoided;
  }
}

/** The attempts of one call. */
export class Attempts {
  readonly #tried: Instance[];
  #repetitions = 0;

  constructor(
    private readonly balancer: Balancer,
    first: Instance,
    private readonly isIdempotent: boolean,
  ) {
    this.#tried = [first];
    balancer.countCall();
  }

  /** Records the error of an attempt. Returns the instance for the next one, if one follows. */
  after(instance: Instance, error: unknown, now: number): Instance | undefined {
    if (!(error instanceof NotSent || error instanceof NoAnswer)) return undefined;
    this.balancer.failed(instance, now);
    if (this.#tried.length >= INSTANCES_PER_CALL_MAX) return undefined;
    const tried = new Set(this.#tried.map(keyOf));
    const others = this.balancer.usable.filter((each) => !tried.has(keyOf(each)));
    const next = this.balancer.pick(now, others);
    if (!next || (error instanceof NoAnswer && !this.takeRepetition(instance))) return undefined;
    this.#tried.push(next);
    return next;
  }

  /** Whether a request that this instance may have got can be sent again. If so, it is counted. */
  takeRepetition(instance: Instance): boolean {
    if (!this.isIdempotent || this.#repetitions >= REPETITIONS_PER_CALL_MAX) return false;
    if (this.balancer.has(instance) && !this.balancer.takeFromBudget()) return false;
    this.#repetitions++;
    return true;
  }
}
