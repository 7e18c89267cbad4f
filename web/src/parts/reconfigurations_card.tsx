// Which host was reconfigured, and why. Nothing until a renderer announces something.
import { useEffect, useState } from "preact/hooks";
import { overlayAddress } from "../common/router";
import { clockText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import { kReconfigurationTopics, withItems, type Reconfigurations } from "../daemon/reconfigurations";

const kNone: Reconfigurations = { rows: [], isComplete: true };

export function ReconfigurationsCard({ store }: { store: OverlayStore }) {
  const [{ rows, isComplete }, setList] = useState(kNone);
  useEffect(() => {
    setList(kNone);
    return store.stream.subscribe({ events: true, topics: kReconfigurationTopics, from: "oldest" }, {
      onItems: (items, lost) => setList((before) => withItems(before, items, lost)),
      onProblem: (text) => {
        store.problem.value = text;
      },
    });
  }, [store]);
  if (rows.length === 0) return null;
  return (
    <section class="card" aria-labelledby="reconfigurations-title">
      <h2 id="reconfigurations-title">Reconfigurations</h2>
      <ol class="changes reconfigurations" aria-live="polite">
        {rows.map((row) => (
          <li key={row.id}>
            <span class="mono quiet">{clockText(row.at_ms).slice(0, 8)}</span>
            <a href={overlayAddress(store.name, "members", row.publisher)}>{row.host}</a>
            <span>
              <span class="label">{row.name}</span> {row.action}
              {row.cause !== "" && <span class="quiet">, because {row.cause}</span>}
            </span>
          </li>
        ))}
      </ol>
      {!isComplete && <p class="quiet">Some are not shown. The log of each renderer has all of its own.</p>}
    </section>
  );
}
