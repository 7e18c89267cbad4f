// A hook that loads something of an overlay, and loads it again when it may have changed.
import { useEffect, useRef, useState } from "preact/hooks";
import { Pacer } from "../common/pacer";
import { asMessage } from "../daemon/client";
import type { OverlayStore } from "../daemon/overlay_store";
import { returnCount } from "../daemon/presence";
import type { Subscription } from "../daemon/stream";

/** At most one request in this time, however many changes there are. */
const kGapMs = 1_000;
/** For a failed request, and so that a time axis moves on. */
const kRefreshMs = 5_000;

/**
 * The last result of `load`; null until there is one. It is loaded again when one of `inputs`, the
 * status or a member changes, and after each item of `news`, but not in a hidden tab.
 */
export function useFollowed<T>(store: OverlayStore, load: (signal: AbortSignal) => Promise<T>, inputs: readonly unknown[],
                               news?: Subscription) {
  const [value, setValue] = useState<T | null>(null);
  const [problem, setProblem] = useState("");
  const again = useRef<() => void>(null);
  useEffect(() => again.current?.(), [store.status.value?.index, store.changesVersion.value, returnCount.value]);
  useEffect(() => {
    const controller = new AbortController();
    const pacer = new Pacer(async () => {
      try {
        const loaded = await load(controller.signal);
        if (controller.signal.aborted) return;
        setValue(loaded);
        setProblem("");
      } catch (error) {
        if (!controller.signal.aborted) setProblem(asMessage(error));
      }
    }, kGapMs);
    const ask = () => {
      if (!document.hidden) pacer.ask();
    };
    again.current = ask;
    ask();
    const timer = setInterval(ask, kRefreshMs);
    const end = news === undefined ? null : store.stream.subscribe(news, { onItems: ask, onSubscribed: ask });
    document.addEventListener("visibilitychange", ask);
    return () => {
      document.removeEventListener("visibilitychange", ask);
      end?.();
      clearInterval(timer);
      pacer.stop();
      controller.abort();
    };
  }, [store, ...inputs]);
  return { value, problem };
}
