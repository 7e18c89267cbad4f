// The frame of all pages of one overlay. They share a store, which is open while one of them is
// shown.
import type { ComponentType } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { PageProperties } from "../common/page";
import { kEntryPages, type OverlayRoute } from "../common/router";
import { useTabProblems } from "../common/tab";
import { counted } from "../common/words";
import { OverlayStore } from "../daemon/overlay_store";
import { silentSince } from "../daemon/presence";

type PageFile = { default: ComponentType<PageProperties> };
const kFiles = import.meta.glob<PageFile>(["../pages/*.tsx", "!../pages/overlays.tsx"], { eager: true });
/** The pages by the names of their files. */
const kPages = new Map(Object.entries(kFiles).map(([path, file]) => [path.replace(/^.*\/|\.tsx$/g, ""), file.default]));

function Connection({ store }: { store: OverlayStore }) {
  const problem = store.problem.value || store.statusProblem.value;
  const missed = store.missed.value;
  useTabProblems(store.status.value === null ? [] : [store.status.value]);
  if (silentSince.value !== null) return null; // The header says it.
  return (
    <div role="status" class="connection">
      {problem !== "" && <p class="banner problem">{problem}</p>}
      {problem === "" && store.stream.state.value === "waiting" && (
        <p class="banner">The connection to the daemon is lost. This page tries to connect again; its data may be old.</p>
      )}
      {store.overlay.value?.state === "left" && (
        <p class="banner">
          This daemon has left {store.name}. It joins again with <code>grapevine rejoin --overlay {store.name}</code>, or
          when it is restarted.
        </p>
      )}
      {missed.times > 0 && (
        <p class="banner row">
          <span>
            This page could not keep up: {missed.isExact ? "" : "at least "}
            {counted(missed.items, "item")} {missed.items === 1 ? "was" : "were"} dropped. The list of members was
            loaded again.
          </span>
          <button type="button" onClick={() => {
            store.missed.value = { items: 0, isExact: true, times: 0 };
          }}>Hide</button>
        </p>
      )}
    </div>
  );
}

export function OverlayFrame({ route }: { route: OverlayRoute }) {
  const [store, setStore] = useState<OverlayStore | null>(null);
  useLayoutEffect(() => {
    const made = new OverlayStore(route.overlay);
    made.start();
    setStore(made);
    return () => made.stop();
  }, [route.overlay]);
  const Page = kPages.get(route.entry === "" ? route.part : kEntryPages[route.part] ?? "");
  return (
    <main id="content" tabIndex={-1}>
      {store?.name !== route.overlay || Page === undefined ? <p role="status">Loading …</p> : (
        <>
          <Connection store={store} />
          <Page key={route.entry} store={store} route={route} />
        </>
      )}
    </main>
  );
}
