// The map that all members share: find keys by prefix, write and delete them, and see their earlier values.
import { useEffect, useRef, useState } from "preact/hooks";
import { Dialog } from "../common/dialog";
import { TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { filter, keyAddress } from "../common/router";
import { counted, momentText } from "../common/words";
import { asMessage } from "../daemon/client";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import type { StateEntry, StatePage } from "../daemon/openapi";
import { LongTable, type Column } from "../drawing/long_table";
import { DeleteKey, WriteKey } from "../parts/key_dialogs";
import {
  entryText, kReservedPrefix, mayChange, PresentValue, writerText,
} from "../parts/key_entry";
import { KeyHistoryCard } from "../parts/key_history_card";

const kPageEntries = 500;
/** The page shows no more keys. A longer prefix shows the others. */
const kEntriesMax = 20_000;
/** Delay after a change, so that many changes need one request. */
const kReloadMs = 1_000;
/** Sorts after all reserved keys. */
const kAfterReserved = `${kReservedPrefix}\u{10ffff}`;

/** Omits the daemon's own keys, like the count of the overview, unless the prefix names them. */
async function loadPage(store: OverlayStore, prefix: string,
                        after: string | null): Promise<StatePage> {
  const query = { prefix, limit: kPageEntries, after: after ?? undefined };
  const { entries, next } =
    await store.request<StatePage>("GET", ["state"], { query, isExact: true });
  const isHidden = (key: string) =>
    key.startsWith(kReservedPrefix) && !prefix.startsWith(kReservedPrefix);
  return {
    entries: entries.filter(({ key }) => !isHidden(key)),
    next: next !== null && isHidden(next) ? kAfterReserved : next,
  };
}

function useEntries(store: OverlayStore, prefix: string) {
  const [entries, setEntries] = useState<StateEntry[]>([]);
  const [next, setNext] = useState<string | null>(null);
  const [problem, setProblem] = useState("");
  const wanted = useRef(kPageEntries);
  const turn = useRef(0);
  const load = async (after: string | null, kept: StateEntry[]) => {
    turn.current += 1;
    const mine = turn.current;
    try {
      let list = kept;
      let from = after;
      do {
        const page = await loadPage(store, prefix, from);
        if (mine !== turn.current) return; // A newer load has started.
        list = [...list, ...page.entries];
        from = page.next;
      } while (from !== null && list.length < Math.min(wanted.current, kEntriesMax));
      setEntries(list.slice(0, kEntriesMax));
      setNext(list.length >= kEntriesMax ? null : from);
      setProblem("");
    } catch (error) {
      if (mine === turn.current) setProblem(asMessage(error));
    }
  };
  useEffect(() => {
    wanted.current = kPageEntries;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const reload = () => {
      timer ??= setTimeout(() => {
        timer = undefined;
        void load(null, []);
      }, kReloadMs);
    };
    const end = store.stream.subscribe({ events: false, state: [prefix], from: "now" },
      { onItems: reload, onProblem: setProblem, onSubscribed: () => void load(null, []) });
    return () => {
      clearTimeout(timer);
      end();
    };
  }, [store, prefix]);
  const more = () => {
    wanted.current += kPageEntries;
    void load(next, entries);
  };
  return { entries, next, problem, more, again: () => void load(null, []) };
}

type OpenDialog =
  | { kind: "write"; entry: StateEntry | null }
  | { kind: "delete" | "show"; entry: StateEntry };

function KeyDialog({ open, ...common }: {
  store: OverlayStore; open: OpenDialog; onClose: () => void; onDone: () => void;
}) {
  switch (open.kind) {
    case "write": return <WriteKey {...common} entry={open.entry} />;
    case "delete": return <DeleteKey {...common} entry={open.entry} />;
    case "show": return (
      <Dialog title={open.entry.key} onClose={common.onClose}>
        <PresentValue store={common.store} entry={open.entry} />
      </Dialog>
    );
  }
}

function columnsOf(store: OverlayStore, prefix: string,
                   onOpen: (open: OpenDialog) => void): Column<StateEntry>[] {
  const recorded = store.overlay.value?.history_prefixes ?? [];
  const hasHistory = (key: string) =>
    !key.startsWith(kReservedPrefix) && recorded.some((each) => key.startsWith(each));
  return [
    { key: "key", title: "Key", width: "2fr",
      cell: ({ key }) => (hasHistory(key)
        ? <a class="mono" href={keyAddress(store.name, key, prefix)}
          title="Show the earlier values">{key}</a>
        : <span class="mono">{key}</span>) },
    { key: "type", title: "Type", width: "5.5rem", isExtra: true, cell: (entry) => entry.type },
    { key: "value", title: "Value", width: "3fr", cell: (entry) => entryText(entry) },
    { key: "writer", title: "Written by", width: "1.2fr", isExtra: true,
      cell: (entry) => writerText(store, entry) },
    { key: "ends", title: "Expires", width: "13.5rem", isExtra: true,
      cell: (entry) => (entry.expires_at_ms === undefined ? "" : momentText(entry.expires_at_ms)) },
    ...(may("publish") ? [{
      key: "do", title: "Actions", width: "13rem",
      cell: (entry: StateEntry) => mayChange(entry.key) && (
        <>
          <button type="button" class="plain" aria-label={`Change ${entry.key}`}
            onClick={() => onOpen({ kind: "write", entry })}>Change …</button>
          <button type="button" class="plain" aria-label={`Delete ${entry.key}`}
            onClick={() => onOpen({ kind: "delete", entry })}>Delete …</button>
        </>
      ),
    }] : []),
  ];
}

export default function State({ store }: PageProperties) {
  const [prefix, setPrefix] = filter("prefix");
  const [chosen, setChosen] = filter("key");
  const [open, setOpen] = useState<OpenDialog | null>(null);
  const { entries, next, problem, more, again } = useEntries(store, prefix);
  void store.membersVersion.value;
  return (
    <div class="full-height">
      <div class="row title">
        <h1>Key-value store</h1>
        <TextField label="Keys that start with" class="quiet" type="search" value={prefix} onText={setPrefix} />
        <span class="quiet" role="status">{counted(entries.length, "key")}{next !== null ? ", and more" : ""}</span>
        {next !== null && <button type="button" onClick={more}>Show more</button>}
        <span class="spring" />
        {may("publish") && (
          <button type="button" class="primary"
            onClick={() => setOpen({ kind: "write", entry: null })}>Write a key …</button>
        )}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {chosen !== "" && <KeyHistoryCard key={chosen} store={store} name={chosen} onClose={() => setChosen("")} />}
      <LongTable label="Keys" columns={columnsOf(store, prefix, setOpen)} rows={entries}
        idOf={(entry) => entry.key} empty="No keys."
        onOpen={(entry) => setOpen({ kind: mayChange(entry.key) ? "write" : "show", entry })} />
      {open !== null && (
        <KeyDialog store={store} open={open} onClose={() => setOpen(null)} onDone={again} />
      )}
    </div>
  );
}
