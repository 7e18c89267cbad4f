// Runs the jobs of a group. The daemon keeps to the slots, so each job starts when it arrives.
import { isGenerator } from "./arguments.js";
import { signalOfClose } from "./closable.js";
import { isFinalRefusal, Refused } from "./errors.js";
import { describe, FailureLog } from "./failure_log.js";
import { Part, type Session } from "./session.js";
import type { Abortable, Job, WorkOptions } from "./values.js";
import { abortable, pauseMs, sleep } from "./waiting.js";
import { encoder, readPayload, type WireItem } from "./wire.js";

const ANSWERS_MAX = 1024; // The daemon's limit for one request. At the limit, the rest goes next.
const ERROR_BYTES_MAX = 512; // The daemon keeps no more. At the limit, the text is cut.
// JSON makes up to 6 bytes of one, and 256 * 512 * 6 is half of the daemon's limit for a body.
const ANSWERS_WITH_ERRORS_MAX = 256;

/** One delivery of a job. It has an error once it has failed. */
type Run = { id: string; error?: string };
const idOf = (run: Run) => run.id;
const hasFailed = (run: Run) => run.error !== undefined;

/** Also replaces lone surrogates, for which the daemon would refuse the whole request. */
function cutError(text: string): string {
  const bytes = new Uint8Array(ERROR_BYTES_MAX);
  return new TextDecoder().decode(bytes.subarray(0, encoder.encodeInto(text, bytes).written));
}

function answersOf(runs: Run[]): object {
  const done = runs.filter((run) => !hasFailed(run)).map(idOf);
  const failed = runs.filter(hasFailed);
  if (!failed.length) return { done };
  return { done, failed: failed.map(idOf), errors: failed.map((run) => run.error) };
}

/** Waits for all promises of an array, so that no retry runs beside them. Refuses a generator. */
async function finish(result: unknown): Promise<void> {
  for (const each of await Promise.allSettled(Array.isArray(result) ? result : [result])) {
    if (each.status === "rejected") throw each.reason;
    if (isGenerator(each.value))
      throw new TypeError("the function has returned a generator, which nothing runs");
  }
}

/** Runs the jobs of a group until it is closed. */
export class Worker extends Part {
  readonly #running = new Set<Run>();
  readonly #unconfirmed: Run[] = []; // Runs that have ended, in that order.
  readonly #failures: FailureLog;
  readonly #timeoutMs: number;
  #putIn?: string; // The id of the last session to which we sent the running jobs.
  #acceptedIn?: string; // The id of the last session that has accepted the worker.
  #isSending = false;
  #closed?: Promise<void>;

  constructor(
    session: Session,
    topic: string,
    private readonly group: string,
    private readonly work: (job: Job) => unknown,
    { concurrency = 1, timeoutMs }: WorkOptions,
  ) {
    const timeout_ms = timeoutMs === Infinity ? undefined : timeoutMs;
    super(session, "workers", { topic, group, slots: concurrency, timeout_ms });
    this.#timeoutMs = timeoutMs ?? Infinity;
    this.#failures = new FailureLog(group, (error) => session.onError(error));
  }

  /** Resolves when the worker is closed. Rejects with a refusal of the daemon that ends it. */
  async wait(options?: Abortable): Promise<void> {
    await this.until(() => false, undefined, options?.signal);
    await abortable(Promise.resolve(this.#closed), options?.signal);
  }

  /** Takes no new job, and waits for the running ones. So a job may call it, but not await it. */
  override close(options: Abortable): Promise<void>;
  override close(): Promise<void>;
  override close(options?: Abortable): Promise<void> {
    return abortable((this.#closed ??= this.#close()), signalOfClose(options));
  }

  /** @internal */
  override body(): object {
    if (this.#putIn === this.session.id) return this.wanted;
    this.#putIn = this.session.id;
    const running = [...this.#running, ...this.#unconfirmed].map(idOf);
    return { ...this.wanted, running };
  }

  /** @internal */
  override accepted(): void {
    this.#acceptedIn = this.#putIn;
    void this.#sendAnswers();
  }

  /** @internal The deletion of the part returns the jobs that are not started. */
  take(item: WireItem): void {
    if (item.type !== "job" || this.#closed) return;
    void this.#run(Object.assign(item, readPayload(item), { type: "event" }) as unknown as Job);
  }

  async #run(job: Job): Promise<void> {
    const { id, attempt } = job;
    const run: Run = { id };
    // A timer would not fire while the job blocks the event loop.
    const overdueAt = performance.now() + this.#timeoutMs;
    Object.defineProperty(job, "overdue", { get: () => performance.now() >= overdueAt });
    this.#running.add(run);
    try {
      const result = await this.work.call(undefined, job);
      if (result) await finish(result);
    } catch (cause) {
      run.error = cutError(describe(cause).text);
      this.#failures.add({ id, attempt }, cause);
    } finally {
      this.#running.delete(run);
      this.#unconfirmed.push(run);
      this.changed.notify();
      void this.#sendAnswers();
    }
  }

  /** Answers that come up during a request go together in the next one. */
  async #sendAnswers(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { session } = this;
    let failures = 0;
    let hasLogged = false;
    while (this.#unconfirmed.length && this.#acceptedIn === session.id && !this.error) {
      const sessionId = session.id;
      const runs = this.#unconfirmed.slice(0, ANSWERS_MAX);
      if (runs.some(hasFailed)) runs.splice(ANSWERS_WITH_ERRORS_MAX);
      const path = `sessions/${sessionId}/workers/${this.name}/answers`;
      try {
        await session.http.request("POST", path, answersOf(runs));
        // A newer session holds these jobs as running, so it still needs the answers.
        if (session.id === sessionId) this.#unconfirmed.splice(0, runs.length);
        this.changed.notify();
        failures = 0;
      } catch (cause) {
        // The stream notices an outage, and logs it.
        if (cause instanceof Refused && isFinalRefusal(cause) && !hasLogged) {
          hasLogged = true;
          session.onError(new Error(`cannot report the end of jobs: ${cause.message}`, { cause }));
        }
        await sleep(pauseMs(failures++));
      }
    }
    this.#isSending = false;
  }

  async #close(): Promise<void> {
    const { session, changed } = this;
    const { timeoutMs } = session.http;
    this.wanted = { ...this.wanted, slots: 0 };
    this.attachedTo = "";
    session.attach(this).catch(session.onError);
    const isIdle = () => !this.#running.size;
    if (!(await changed.until(isIdle, timeoutMs))) {
      const cure = "a job that awaits the close of its worker or client never ends";
      session.onError(new Error(`closing still waits for jobs of '${this.group}'; ${cure}`));
      await changed.until(isIdle);
    }
    this.#failures.repetitions.flush();
    await changed.until(() => this.error ?? !this.#unconfirmed.length, timeoutMs);
    const count = this.#unconfirmed.length;
    const message = `the daemon lacks the results of ${count} jobs, which may run again`;
    if (count) session.onError(new Error(message));
    await super.close();
  }
}
