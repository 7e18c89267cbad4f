import dns from "node:dns/promises";
import { Refused, toError, Unavailable } from "./errors.js";
import type { SharedLists } from "./shared_lists.js";
import type { Instance } from "./values.js";

export const FAILING_INTERVAL_MS = 500;
const ANSWER_MS_MAX = 1000;
const VERDICT_MS = 2000;
const VERDICTS_MAX = 128; // At the limit, all are dropped.

type Status = { services?: { name: string }[] };
type ServiceStatus = { instances?: { host_id: string; instance: string; state: string }[] };

/**
 * Asks the daemon's status for what a list does not say. The routes of services would count the
 * adapter as a reader, for which drains wait. No method rejects; the first failure is reported.
 */
export class DaemonStatus {
  readonly #verdicts = new Map<string, { value: Promise<boolean>; until: number }>();
  #hasReported = false;

  constructor(private readonly lists: SharedLists) {}

  /** It opens no lookup: the daemon would report an ordinary host as a service that callers lack. */
  async knows(name: string): Promise<boolean> {
    if (this.lists.hasInstances(name)) return true;
    return this.#shared(name, VERDICT_MS, async () => {
      const status = this.#ask<Status>("status");
      await this.lists.session.http.searched(); // The saved lists depend on the token.
      if (this.lists.hasSaved(name)) return true;
      const { answer, isAway } = await status;
      // A name without an address can only be a service, so its call waits for the daemon.
      if (isAway)
        return dns.lookup(name).then(
          () => false,
          () => true,
        );
      return !!answer?.services?.some((each) => each.name.toLowerCase() === name);
    });
  }

  /** False for an instance that drains. */
  isFailing({ name, host_id, id }: Instance): Promise<boolean> {
    return this.#shared(`${host_id}/${id}`, FAILING_INTERVAL_MS / 2, async () => {
      const path = `status/services/${encodeURIComponent(name)}`;
      const { answer } = await this.#ask<ServiceStatus>(path);
      const own = answer?.instances?.find((it) => it.host_id === host_id && it.instance === id);
      return own?.state === "failing" || own?.state === "flapping";
    });
  }

  #shared(key: string, keptMs: number, find: () => Promise<boolean>): Promise<boolean> {
    const kept = this.#verdicts.get(key);
    if (kept && performance.now() < kept.until) return kept.value;
    if (this.#verdicts.size >= VERDICTS_MAX) this.#verdicts.clear();
    const verdict = { value: find(), until: Infinity };
    this.#verdicts.set(key, verdict);
    return verdict.value.finally(() => (verdict.until = performance.now() + keptMs));
  }

  async #ask<T>(path: string): Promise<{ answer?: T; isAway?: boolean }> {
    const { session } = this.lists;
    try {
      const deadline = performance.now() + ANSWER_MS_MAX;
      return { answer: await session.http.request<T>("GET", path, undefined, { deadline }) };
    } catch (cause) {
      const message = `cannot read the status: ${toError(cause).message}`;
      if (!this.#hasReported) session.onError(new Error(message, { cause }));
      this.#hasReported = true;
      const isStarting = cause instanceof Refused && cause.status === 503;
      return { isAway: isStarting || cause instanceof Unavailable };
    }
  }
}
