// What happened, as a timeline and in words: in the whole overlay, or to one service or member.
import { useState } from "preact/hooks";
import { kLanes, Timeline, toneOf } from "../charts/timeline";
import { Choice, TextField } from "../common/form";
import { choiceFilter, filter, keyAddress, overlayAddress } from "../common/router";
import { ageText, dayText, momentText, timeText } from "../common/words";
import type { Change } from "../daemon/members";
import type { OverlayStore } from "../daemon/overlay_store";
import type { History, HistoryEntry } from "../daemon/openapi";
import { chosenSpanMs, SpanChoice } from "./filters";
import { useFollowed } from "./follow";
import { Mark } from "./status";

/** Entries in one request, about 100 kB. The reader gets older ones with a button. */
const kEntriesMax = 500;
/** Entries in words at first, and after each "Show more". */
const kListedFirst = 10;
const kListedMore = 100;
/** The axis begins a little before the oldest entry, and shows at least this time. */
const kAxisMinMs = 15_000;
/** What renderers announce does not change the status: docs/reference/render.md. */
const kReconfigurationTopics = ["render.template.*", "render.handler.*"];
/**
 * The default of `history_prefixes`. Changes below other prefixes appear with the next regular
 * request, because following all keys would send every write of a busy store to the browser.
 */
const kFollowedPrefixes = ["flags/"];

interface Wanted {
  span_ms: number;
  /** 0: now. */
  until_ms: number;
  name: string;
  /** Separated by spaces. The daemon sends the kind `key` only to a request that names it. */
  kinds: string;
}

/** The nearest event of the history for each change in the stream. */
const kEvents: Record<string, HistoryEntry["event"]> = {
  joined: "joined", suspected: "warning", cleared: "returned", died: "died", left: "left", returned: "returned",
};

/** Gossiperl overlays have no history. They show the changes of members that this page knows. */
function historyOf(changes: readonly Change[], { span_ms, name }: Wanted, now_ms: number): History {
  const entries = changes.filter((change) => change.at_ms >= now_ms - span_ms && (name === "" || change.name === name))
    .map(({ at_ms, kind, name: host }): HistoryEntry => ({
      at_ms, last_at_ms: at_ms, count: 1, kind: "member", event: kEvents[kind] ?? "removed", host, text: `${host} ${kind}`,
      severity: kind === "died" ? "error" : kind === "suspected" ? "warning" : "info",
    }));
  return { now_ms, complete_since_ms: 0, is_cut: false, entries: entries.reverse() };
}

async function load(store: OverlayStore, wanted: Wanted, signal: AbortSignal): Promise<History> {
  if (store.isGossiperl) return historyOf(store.table.changes.toArray(), wanted, Date.now());
  const { span_ms, until_ms, name, kinds } = wanted;
  const query = { since_ms: Math.max(0, (until_ms || store.now()) - span_ms), until_ms: until_ms || undefined, name,
    // Without the times in which the daemon was away, a gap would look like peace.
    kind: [...kinds.split(" "), "away"], limit: kEntriesMax };
  return await store.request<History>("GET", ["history"], { query, signal });
}

/** What the line of an entry says after its text. */
export function remarkOf({ kind, event, reason = "", count, at_ms, last_at_ms }: HistoryEntry): string {
  const why = kind === "reconfiguration" && reason !== "" ? `because ${reason}` : reason;
  const until = `until ${momentText(last_at_ms)}`;
  // A daemon that has vanished did not note when.
  const away = `${event === "vanished" ? "at most " : ""}${ageText(last_at_ms - at_ms)}`;
  const span = kind === "away" ? `${away}, ${until}` : count > 1 ? `${count} changes ${until}` : "";
  return [why, span].filter((part) => part !== "").join(" · ");
}

function addressOf(overlay: string, { kind, name = "", service, host }: HistoryEntry): string {
  if (kind === "key") return keyAddress(overlay, name);
  return service === undefined ? overlayAddress(overlay, "members", host) : overlayAddress(overlay, "services", service);
}

function Entry({ overlay, entry }: { overlay: string; entry: HistoryEntry }) {
  const { at_ms, kind, text } = entry;
  const address = addressOf(overlay, entry);
  return (
    <li class={kind === "away" ? "away" : entry.severity} data-event={entry.event}>
      <time dateTime={new Date(at_ms).toISOString()} title={momentText(at_ms)}>{timeText(at_ms)}</time>
      <Mark tone={toneOf(entry)} />
      <span>{kind === "away" ? text : <a href={address}>{text}</a>} <span class="quiet">{remarkOf(entry)}</span></span>
    </li>
  );
}

function Entries({ overlay, history, onOlder }: { overlay: string; history: History; onOlder: (until_ms: number) => void }) {
  const [listedMax, setListedMax] = useState(kListedFirst);
  const { entries } = history;
  const days = new Map<string, HistoryEntry[]>();
  for (const entry of entries.slice(0, listedMax)) {
    const day = dayText(entry.at_ms);
    days.set(day, [...(days.get(day) ?? []), entry]);
  }
  const left = entries.length - listedMax;
  return (
    <>
      {[...days].map(([day, ofDay]) => (
        <div key={day} class="day">
          <h3>{day}</h3>
          <ol>
            {ofDay.map((entry) => (
              <Entry key={`${entry.at_ms} ${entry.name ?? ""} ${entry.text}`} overlay={overlay} entry={entry} />
            ))}
          </ol>
        </div>
      ))}
      <p class="row quiet more">
        {left > 0 && (
          <button type="button" onClick={() => setListedMax(listedMax + kListedMore)}>Show {Math.min(left, kListedMore)} more</button>
        )}
        {history.is_cut && (
          <>
            These are the newest {entries.length} entries.
            <button type="button" onClick={() => onOlder(entries.at(-1)?.at_ms ?? 0)}>Show older ones</button>
          </>
        )}
      </p>
    </>
  );
}

/** `subject` is the name of a service or member. Without it, the reader can choose one. */
export function HistoryCard({ store, subject, hasKeys = true }: {
  store: OverlayStore; subject?: string; hasKeys?: boolean
}) {
  const lanes = Object.entries(kLanes).filter(([each]) => hasKeys || each !== "key");
  const allKinds = lanes.map(([each]) => each);
  const [kind, setKind] = choiceFilter("kind", ["", ...allKinds]);
  const [typed, setTyped] = filter("name");
  const [until, setUntil] = filter("until");
  const until_ms = /^\d{1,15}$/.test(until) ? Number(until) : 0;
  const wanted = { span_ms: chosenSpanMs(), until_ms, name: subject ?? typed.trim(), kinds: kind || allKinds.join(" ") };
  // The protocol of the overlay decides where the history comes from.
  const isKnown = store.overlay.value !== null;
  const { value: history, problem } = useFollowed(store,
    async (signal) => (isKnown ? await load(store, wanted, signal) : null), [isKnown, ...Object.values(wanted)],
    { events: true, topics: kReconfigurationTopics, ...(hasKeys ? { state: kFollowedPrefixes } : {}) });
  const to_ms = until_ms || (history?.now_ms ?? 0);
  const filled_ms = Math.max(kAxisMinMs, 1.03 * (to_ms - (history?.entries.at(-1)?.at_ms ?? to_ms)));
  return (
    <section class="card history" aria-labelledby="history-title">
      <div class="row">
        <h2 id="history-title">History</h2>
        <span class="spring" />
        {subject === undefined && (
          <TextField label="Of" class="quiet" type="search" placeholder="service, host, key" value={typed} onText={setTyped} />
        )}
        {!store.isGossiperl && (
          <Choice label="Kind" class="quiet" value={kind} onChoose={setKind} options={[["", "All"], ...lanes]} />
        )}
        <SpanChoice />
        {until_ms > 0 && <button type="button" onClick={() => setUntil("")}>Until {momentText(to_ms)}: back to now</button>}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {history?.entries.length === 0 && <p class="quiet">Nothing is recorded for this time.</p>}
      {history !== null && history.entries.length > 0 && (
        <>
          <Timeline entries={history.entries} from_ms={to_ms - Math.min(wanted.span_ms, filled_ms)} to_ms={to_ms} />
          <Entries overlay={store.name} history={history} onOlder={(at_ms) => setUntil(String(at_ms))} />
        </>
      )}
      {history !== null && history.complete_since_ms > to_ms - wanted.span_ms && (
        <p class="quiet begin">This history is complete since {momentText(history.complete_since_ms)}.</p>
      )}
    </section>
  );
}
