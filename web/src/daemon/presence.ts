// Whether the daemon answers. A frozen daemon keeps its connections open, so only a request with a
// deadline finds it.
import { signal } from "@preact/signals";
import { daemonUrl } from "./root";

/** With the pause between two probes, a silent daemon is found within 4 s. */
const kProbeTimeoutMs = 3_000;
const kPauseMs = 1_000;
/** A hidden tab shows only its title and icon. */
const kHiddenPauseMs = 10_000;

/** When the daemon answered last, by the clock of this page; null while it answers. */
export const silentSince = signal<number | null>(null);
/** Rises when the daemon answers again, so that requests that failed are repeated. */
export const returnCount = signal(0);

/**
 * Runs `action` again and again, with a pause that is longer while the tab is hidden. The signal of
 * a run is aborted when the tab is hidden or shown, and a new run starts at once. `action` must not
 * throw. Returns a function that stops it.
 */
export function repeat(action: (signal: AbortSignal) => Promise<void>): () => void {
  let controller = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const stop = () => {
    controller.abort();
    clearTimeout(timer);
  };
  const run = () => {
    stop();
    controller = new AbortController();
    const { signal } = controller;
    void action(signal).then(() => {
      if (!signal.aborted) timer = setTimeout(run, document.hidden ? kHiddenPauseMs : kPauseMs);
    });
  };
  run();
  document.addEventListener("visibilitychange", run);
  return () => {
    document.removeEventListener("visibilitychange", run);
    stop();
  };
}

export function watchDaemon(): void {
  let heard_ms = Date.now();
  repeat(async (signal) => {
    // A proxy in front of a stopped daemon answers too, but not with success.
    const isThere = await fetch(daemonUrl("/v1/health"), { cache: "no-store", signal: AbortSignal.timeout(kProbeTimeoutMs) })
      .then((response) => response.ok, () => false);
    if (signal.aborted) return;
    if (isThere) heard_ms = Date.now();
    if (isThere && silentSince.value !== null) returnCount.value += 1;
    silentSince.value = isThere ? null : heard_ms;
  });
}
