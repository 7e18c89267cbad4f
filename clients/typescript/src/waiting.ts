const TIMER_MS_MAX = 2 ** 31 - 1; // A longer timer fires at once.
const STEP_MS = 1000; // Nothing special in this value.

/** What ends a call. Each deadline is a value of `performance.now()`. */
export type Limits = { deadline: number; signal?: AbortSignal };

/** Makes its signal only on demand, because that costs a good part of a short request. */
export class LazyAbortController {
  /** A listener that needs no signal. */
  onAbort?: () => void;
  #controller?: AbortController;

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
    this.onAbort?.();
  }
}

export function msUntil(deadline: number): number {
  return Math.max(0, deadline - performance.now());
}

/** Unlike `setTimeout`, it never runs early. Returns a function that cancels it. */
export function runAt(deadline: number, action: () => void): () => void {
  const start = () => setTimeout(check, Math.min(Math.ceil(msUntil(deadline)), TIMER_MS_MAX));
  function check(): void {
    if (msUntil(deadline) > 0) timer = start();
    else action();
  }
  let timer = start();
  return () => clearTimeout(timer);
}

/**
 * A timeout for an answer, which a blocked event loop cannot use up: Node runs overdue timers
 * before it reads what has arrived meanwhile. So this counts seconds, and lets sockets have their
 * turn after each. Without `nextTurn` it is a plain timer. Returns a function that cancels it.
 */
export function runAfterListening(
  ms: number,
  nextTurn: () => Promise<void> | undefined,
  action: () => void,
): () => void {
  const deadline = performance.now() + ms;
  let isCancelled = false;
  let cancel = runAt(performance.now() + STEP_MS, step);
  function step(): void {
    const turn = nextTurn();
    if (!turn) cancel = runAt(deadline, action);
    void turn?.then(() => {
      if (isCancelled) return;
      if ((ms -= STEP_MS) > 0) cancel = runAt(performance.now() + STEP_MS, step);
      else action();
    });
  }
  return () => {
    isCancelled = true;
    cancel();
  };
}

/** False at the deadline. The work itself continues. */
export async function endsInTime(work: Promise<unknown>, limits: Limits): Promise<boolean> {
  let cancel = () => {};
  const late = new Promise<boolean>((end) => (cancel = runAt(limits.deadline, () => end(false))));
  return abortable(Promise.race([work.then(() => true), late]), limits.signal).finally(cancel);
}

export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  await new Condition().until(() => false, ms, signal);
}

/** Rejects with the reason of the signal as soon as that aborts. The work itself continues. */
export function abortable<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
  if (!signal) return work;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    work.finally(() => signal.removeEventListener("abort", abort)).then(resolve, reject);
  });
}

/** The pause after so many failures in a row. */
export function pauseMs(failures: number): number {
  return Math.min(20 * 2 ** failures, 500);
}

/** Lets tasks wait for a change of some state. */
export class Condition {
  readonly #waiting = new Set<() => void>();

  notify(): void {
    for (const check of this.#waiting) check();
  }

  /** Returns a function that undoes it. */
  watch(onChange: () => void): () => void {
    this.#waiting.add(onChange);
    return () => this.#waiting.delete(onChange);
  }

  /** False after `timeoutMs`. Rejects with the reason of the signal. */
  until(isDone: () => unknown, timeoutMs?: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const end = (result: boolean) => {
        cancel?.();
        this.#waiting.delete(check);
        signal?.removeEventListener("abort", check);
        if (signal?.aborted) reject(signal.reason as Error);
        else resolve(result);
      };
      const check = () => (signal?.aborted || isDone()) && end(true);
      const cancel =
        timeoutMs === undefined
          ? undefined
          : runAt(performance.now() + timeoutMs, () => end(false));
      this.#waiting.add(check);
      signal?.addEventListener("abort", check);
      check();
    });
  }
}
