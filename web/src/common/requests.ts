// Hooks for requests of a component.
import { useEffect, useState } from "preact/hooks";
import { asMessage } from "../daemon/client";
import { returnCount } from "../daemon/presence";

/** Runs an action when the reader wants it, with its state and its last error. */
export function useAction() {
  const [isRunning, setRunning] = useState(false);
  const [problem, setProblem] = useState("");
  const run = async (action: () => Promise<unknown>): Promise<void> => {
    setRunning(true);
    try {
      await action();
      setProblem("");
    } catch (error) {
      setProblem(asMessage(error));
    }
    setRunning(false);
  };
  return { isRunning, problem, run };
}

/**
 * The result of `load`, requested again when one of `inputs` changes. With `everyMs` it is also
 * requested repeatedly while the page is visible. `again` requests it now, and so does the return of
 * a silent daemon.
 */
export function useLoaded<T>(load: (signal: AbortSignal) => Promise<T>, inputs: readonly unknown[], everyMs = 0) {
  const [value, setValue] = useState<T | null>(null);
  const [problem, setProblem] = useState("");
  const [requests, setRequests] = useState(0);
  useEffect(() => setValue(null), inputs);
  useEffect(() => {
    const controller = new AbortController();
    const request = () => {
      load(controller.signal).then((loaded) => {
        if (controller.signal.aborted) return;
        setValue(loaded);
        setProblem("");
      }, (error: unknown) => {
        if (!controller.signal.aborted) setProblem(asMessage(error));
      });
    };
    request();
    const timer = everyMs === 0 ? undefined : setInterval(() => {
      if (!document.hidden) request();
    }, everyMs);
    return () => {
      clearInterval(timer);
      controller.abort();
    };
  }, [...inputs, requests, returnCount.value]);
  return { value, problem, again: () => setRequests((before) => before + 1) };
}
