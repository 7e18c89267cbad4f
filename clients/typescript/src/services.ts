import { Refused, toError, Unavailable, UnknownOutcome } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { Abortable, DrainResult, Health, Service } from "./values.js";
import { abortable, msUntil, pauseMs, sleep } from "./waiting.js";
import { checkBody, type WireItem } from "./wire.js";

const CONFIRM_MS_MAX = 120_000; // The daemon refuses a longer wait.
const ANSWER_MS = 2000; // What a busy daemon gets for a deletion, and beyond the wait for readers.
const UNCONFIRMED_MS = 1000; // Lookups learn of a change within half of this.

type DrainWait = number | ({ timeoutMs?: number } & Abortable);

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
      // Empty values are left out: the daemon has defaults for them.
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
   * `timeoutMs`, which is 30 seconds by default and two minutes at most. Within that time it waits
   * for a daemon that is away. If the daemon cannot confirm, the reason goes to `onError`.
   *
   * With a number it waits so many milliseconds and asks nobody. An abort ends only the waiting:
   * the instance still leaves the lists.
   */
  drain(wait: DrainWait = {}, { signal }: Abortable = {}): Promise<DrainResult> {
    if (typeof wait === "number") return this.#drain(Math.max(wait, ANSWER_MS), signal, wait);
    return this.#drain(Math.min(wait.timeoutMs ?? 30_000, CONFIRM_MS_MAX), signal ?? wait.signal);
  }

  async #drain(timeoutMs: number, signal?: AbortSignal, fixedMs?: number): Promise<DrainResult> {
    const deadline = performance.now() + timeoutMs;
    try {
      await abortable(this.session.drain(this, deadline), signal);
      if (fixedMs === undefined) return await this.#confirm(deadline, signal);
      await sleep(fixedMs, signal);
    } catch (cause) {
      signal?.throwIfAborted();
      const message = `the drain cannot be confirmed: ${toError(cause).message}`;
      this.session.onError(new Error(message, { cause }));
      await sleep(Math.min(fixedMs ?? UNCONFIRMED_MS, msUntil(deadline)), signal);
    }
    return { is_confirmed: false, readers: [], behind: [] };
  }

  async #confirm(deadline: number, signal?: AbortSignal): Promise<DrainResult> {
    type Answer = Omit<DrainResult, "behind">;
    const { http } = this.session;
    const path = `services/${encodeURIComponent(this.#serviceName)}/confirm`;
    const limits = { deadline, extraMs: ANSWER_MS, signal };
    for (let failures = 0; ; failures++) {
      try {
        const body = { drain: true, wait_ms: Math.ceil(msUntil(deadline)) };
        const { is_confirmed, readers } = await http.requestOnce<Answer>(
          "POST",
          path,
          body,
          limits,
        );
        const behind = readers.filter(({ state }) => state !== "confirmed" && state !== "assumed");
        return { is_confirmed, readers, behind };
      } catch (error) {
        if (error instanceof UnknownOutcome) throw error;
        if (error instanceof Unavailable) http.reset();
        else if (!(error instanceof Refused && error.status === 503)) throw error;
        await sleep(Math.min(pauseMs(failures), msUntil(deadline)), signal);
        if (!msUntil(deadline)) throw error;
      }
    }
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
