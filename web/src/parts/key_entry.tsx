// One key of the shared map: how it reads, and who may change it.
import { momentText, valueText } from "../common/words";
import type { StateEntry } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";

/** The daemon keeps its own data below this prefix, and refuses to change it. */
export const kReservedPrefix = ".grapevine/";
/** Only administrators may change the keys below this prefix. */
const kRendererPrefix = "render/numbers/";

export function mayChange(key: string): boolean {
  if (key.startsWith(kReservedPrefix)) return false;
  return may(key.startsWith(kRendererPrefix) ? "admin" : "publish");
}

/** Quotes show where an element ends, if its commas or blanks would hide that. */
function elementText(element: string): string {
  return /[,"]|^\s|\s$/.test(element) ? JSON.stringify(element) : element;
}

/** The number of a set's elements that the daemon has not listed. */
export function unlistedCount(entry: StateEntry | null): number {
  return (entry?.element_count ?? 0) - (entry?.elements?.length ?? 0);
}

/** The value of a key in one line. */
export function entryText(entry: StateEntry): string {
  switch (entry.type) {
    case "value": return valueText(entry);
    case "counter": return String(entry.count ?? 0);
    case "set": {
      const shown = (entry.elements ?? []).map(elementText).join(", ");
      const more = unlistedCount(entry);
      return `{${shown}${more > 0 ? `, and ${more} more` : ""}}`;
    }
  }
}

export function writerText(store: OverlayStore, { writer = "" }: StateEntry): string {
  return store.table.members.get(writer)?.name ?? writer;
}

/** The whole value of a key, with its writer and expiry. Null: the key does not exist. */
export function PresentValue({ store, entry }: { store: OverlayStore; entry: StateEntry | null }) {
  if (entry === null) return <p>The key does not exist now.</p>;
  const { type, writer, expires_at_ms } = entry;
  return (
    <div>
      <p>
        The present {type}{writer !== undefined && `, written by ${writerText(store, entry)}`}
        {expires_at_ms !== undefined && `, expires ${momentText(expires_at_ms)}`}:
      </p>
      <pre class="payload" tabIndex={0} role="group" aria-label="Present content">
        {entryText(entry)}
      </pre>
    </div>
  );
}
