export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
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

  /** False after `timeoutMs`. */
  until(isDone: () => unknown, timeoutMs?: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (result: boolean) => {
        clearTimeout(timer);
        this.#waiting.delete(check);
        resolve(result);
      };
      const check = () => isDone() && end(true);
      const timer = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs, false);
      this.#waiting.add(check);
      check();
    });
  }
}
