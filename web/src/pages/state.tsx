// The map that all members share: find keys by prefix, write and delete them, and see their earlier values.
import { useEffect, useRef, useState } from "preact/hooks";
import { confirmAndDo, FormDialog } from "../common/dialog";
import { Choice, TextArea, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { filter, keyAddress } from "../common/router";
import { counted, listOf, momentText, valueText } from "../common/words";
import { asMessage } from "../daemon/client";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import type { StateEntry, StatePage } from "../daemon/openapi";
import { LongTable, type Column } from "../drawing/long_table";
import { KeyHistoryCard } from "../parts/key_history_card";

const kPageEntries = 500;
/** The page shows no more keys. A longer prefix shows the others. */
const kEntriesMax = 20_000;
/** Delay after a change, so that many changes need one request. */
const kReloadMs = 1_000;

/** The value of a key in one line. */
export function entryText(entry: StateEntry): string {
  switch (entry.type) {
    case "value": return valueText(entry);
    case "counter": return String(entry.count ?? 0);
    case "set": {
      const shown = (entry.elements ?? []).join(", ");
      const more = (entry.element_count ?? 0) - (entry.elements?.length ?? 0);
      return `{${shown}${more > 0 ? `, and ${more} more` : ""}}`;
    }
  }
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
        const query = { prefix, limit: kPageEntries, after: from ?? undefined };
        const page = await store.request<StatePage>("GET", ["state"], { query });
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

type Kind = "value" | "counter" | "set";

function changeOf(kind: Kind, text: string, seconds: string): object {
  switch (kind) {
    case "value": return { value: text, ...(seconds === "" ? {} : { ttl_ms: Number(seconds) * 1_000 }) };
    case "counter": {
      const by = Number(text);
      return by < 0 ? { subtract: -by } : { add: by };
    }
    case "set": return { elements_add: listOf(text) };
  }
}

const kTextLabels: Record<Kind, string> = {
  value: "Value", counter: "Number to add; negative to subtract", set: "Elements to add, separated by spaces",
};

function WriteKey({ store, entry, onClose, onDone }: {
  store: OverlayStore; entry: StateEntry | null; onClose: () => void; onDone: () => void;
}) {
  const [key, setKey] = useState(entry?.key ?? "");
  const [kind, setKind] = useState<Kind>(entry?.type ?? "value");
  const [text, setText] = useState(entry?.type === "value" ? (entry.value ?? "") : "");
  const [seconds, setSeconds] = useState("");
  const write = async () => {
    await store.request("PUT", ["state", key], { body: changeOf(kind, text, seconds) });
    onDone();
  };
  return (
    <FormDialog title={entry === null ? "Write a key" : `Change ${entry.key}`} button="Write" onClose={onClose}
      done={`${key} is written.`} action={write}>
      <TextField label="Key" required readOnly={entry !== null} value={key} onText={setKey} />
      <Choice label="Type" disabled={entry !== null} value={kind} onChoose={setKind} options={[
        ["value", "value: the latest write replaces it"],
        ["counter", "counter: all writes are added"],
        ["set", "set: contains all added elements"],
      ]} />
      {kind === "counter"
        ? <TextField label={kTextLabels[kind]} type="number" required value={text} onText={setText} />
        : <TextArea label={kTextLabels[kind]} rows={4} value={text} onText={setText} />}
      {kind === "value" && (
        <TextField label="Expires after this many seconds; empty: never" type="number" min={1} value={seconds}
          onText={setSeconds} />
      )}
    </FormDialog>
  );
}

function remove(store: OverlayStore, key: string, onDone: () => void): void {
  const question = { title: `Delete ${key}?`, text: "The key is deleted on all members.", button: "Delete" };
  confirmAndDo(question, `${key} is deleted.`, () => store.request("DELETE", ["state", key]).then(onDone));
}

function columnsOf(store: OverlayStore, prefix: string, onEdit: (entry: StateEntry) => void,
                   onDone: () => void): Column<StateEntry>[] {
  return [
    { key: "key", title: "Key", width: "2fr",
      cell: ({ key }) => <a class="mono" href={keyAddress(store.name, key, prefix)} title="Show the earlier values">{key}</a> },
    { key: "type", title: "Type", width: "5.5rem", isExtra: true, cell: (entry) => entry.type },
    { key: "value", title: "Value", width: "3fr", cell: (entry) => entryText(entry) },
    { key: "writer", title: "Written by", width: "1.2fr", isExtra: true,
      cell: (entry) => store.table.members.get(entry.writer ?? "")?.name ?? entry.writer ?? "" },
    { key: "ends", title: "Expires", width: "13.5rem", isExtra: true,
      cell: (entry) => (entry.expires_at_ms === undefined ? "" : momentText(entry.expires_at_ms)) },
    ...(may("publish") ? [{
      key: "do", title: "Actions", width: "13rem",
      cell: (entry: StateEntry) => (
        <>
          <button type="button" class="plain" aria-label={`Change ${entry.key}`} onClick={() => onEdit(entry)}>Change …</button>
          <button type="button" class="plain" aria-label={`Delete ${entry.key}`}
            onClick={() => remove(store, entry.key, onDone)}>Delete …</button>
        </>
      ),
    }] : []),
  ];
}

export default function State({ store }: PageProperties) {
  const [prefix, setPrefix] = filter("prefix");
  const [chosen, setChosen] = filter("key");
  const [edited, setEdited] = useState<StateEntry | "new" | null>(null);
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
        {may("publish") && <button type="button" class="primary" onClick={() => setEdited("new")}>Write a key …</button>}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {chosen !== "" && <KeyHistoryCard key={chosen} store={store} name={chosen} onClose={() => setChosen("")} />}
      <LongTable label="Keys" columns={columnsOf(store, prefix, setEdited, again)} rows={entries} idOf={(entry) => entry.key}
        onOpen={setEdited} empty="No keys." />
      {edited !== null && (
        <WriteKey store={store} entry={edited === "new" ? null : edited} onClose={() => setEdited(null)} onDone={again} />
      )}
    </div>
  );
}
