// Hooks that load services once and then follow the stream.
import { useEffect, useState } from "preact/hooks";
import { Pacer } from "../common/pacer";
import { asMessage } from "../daemon/client";
import { InstanceTable, type KnownInstance } from "../daemon/instances";
import type { OverlayStore } from "../daemon/overlay_store";
import type { ServiceInstance, ServiceSummary } from "../daemon/openapi";

/** At most one request in this time, however many changes there are. */
const kGapMs = 1_000;

/** Numbers of instances by service. Items do not contain them, so a change loads the list again. */
export function useSummaries(store: OverlayStore) {
  const [services, setServices] = useState<ServiceSummary[] | null>(null);
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const controller = new AbortController();
    const pacer = new Pacer(async () => {
      try {
        const list = await store.request<{ services: ServiceSummary[] }>("GET", ["services"], { signal: controller.signal });
        setServices(list.services);
        setProblem("");
      } catch (error) {
        if (!controller.signal.aborted) setProblem(asMessage(error));
      }
    }, kGapMs);
    const ask = () => {
      if (!document.hidden) pacer.ask();
    };
    const end = store.stream.subscribe({ events: false, services: ["*"] },
      { onItems: ask, onSubscribed: ask, onProblem: setProblem });
    document.addEventListener("visibilitychange", ask);
    return () => {
      document.removeEventListener("visibilitychange", ask);
      end();
      pacer.stop();
      controller.abort();
    };
  }, [store]);
  return { services, problem };
}

interface Wanted {
  /** The name of the service; "*" for all. */
  service: string;
  load: (signal: AbortSignal) => Promise<ServiceInstance[]>;
  /** Which instances of the stream belong to the list. */
  isWanted?: (instance: ServiceInstance) => boolean;
}

/** Instances in their order; null until they are loaded. `inputs` determine what is wanted. */
export function useInstances(store: OverlayStore, { service, load, isWanted }: Wanted, inputs: readonly unknown[]) {
  const [instances, setInstances] = useState<KnownInstance[] | null>(null);
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const controller = new AbortController();
    const table = new InstanceTable(isWanted);
    let isLoaded = false;
    const show = () => {
      if (isLoaded) setInstances(table.sorted());
    };
    const pacer = new Pacer(async () => {
      table.beginLoad();
      let list: ServiceInstance[] | null = null;
      try {
        list = await load(controller.signal);
        isLoaded = true;
        setProblem("");
      } catch (error) {
        if (!controller.signal.aborted) setProblem(asMessage(error));
      }
      if (controller.signal.aborted) return;
      table.endLoad(list, Date.now());
      show();
    }, kGapMs);
    const end = store.stream.subscribe({ events: false, services: [service] }, {
      onItems: (items, lost) => {
        if (!table.apply(items, Date.now()) || lost > 0) pacer.ask();
        show();
      },
      onSubscribed: () => pacer.ask(),
      onProblem: setProblem,
    });
    return () => {
      end();
      pacer.stop();
      controller.abort();
      setInstances(null);
    };
  }, [store, ...inputs]);
  return { instances, problem };
}
