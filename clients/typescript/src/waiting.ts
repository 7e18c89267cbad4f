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

  /** False after `timeoutMs`. Rejects with the reason of the signal. */
  until(isDone: () => unknown, timeoutMs?: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const end = (result: boolean) => {
        clearTimeout(timer);
        this.#waiting.delete(check);
        signal?.removeEventListener("abort", check);
        if (signal?.aborted) reject(signal.reason as Error);
        else resolve(result);
      };
      const check = () => (signal?.aborted || isDone()) && end(true);
      const timer = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs, false);
      this.#waiting.add(check);
      signal?.addEventListener("abort", check);
      check();
    });
  }
}
