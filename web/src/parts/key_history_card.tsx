// The last values of one key, and a way to write one of them again.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { attempt } from "../common/notices";
import { momentText, valueText } from "../common/words";
import type { KeyHistory, KeyVersion, StateEntry } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { useFollowed } from "./follow";
import { readKey, useSeenKey } from "./key_conflict";
import { mayChange, PresentValue } from "./key_entry";
import { DataTable } from "./result_table";
import { Mark } from "./status";

/** A longer value opens on a click, so that it does not hide the other rows. */
const kPreviewLength = 40;

/** A write would store only the beginning of a cut value, and would add to a counter or a set. */
function canPutBack({ is_deleted, is_cut, type }: KeyVersion): boolean {
  return !is_deleted && !is_cut && type === "value";
}

function Value({ version }: { version: KeyVersion }) {
  if (version.is_deleted) return <span class="quiet">deleted or expired</span>;
  const remarks = [version.type === "value" ? "" : version.type, version.is_cut ? "only the beginning" : ""]
    .filter((remark) => remark !== "").join(", ");
  const text = valueText(version);
  const line = (
    <>
      <span class="mono">{text.length > kPreviewLength ? `${text.slice(0, kPreviewLength)}…` : text}</span>
      {remarks !== "" && <span class="quiet"> ({remarks})</span>}
    </>
  );
  return text.length > kPreviewLength ? <details><summary>{line}</summary><pre>{text}</pre></details> : line;
}

function Gap({ isOldest }: { isOldest: boolean }) {
  return (
    <span class="status tone-warning">
      <Mark tone="warning" /> {isOldest ? "older values are missing" : "values may be missing here"}
    </span>
  );
}

interface Undo {
  version: KeyVersion;
  /** The entry that the version would replace. */
  present: StateEntry | null;
  /** Values between this version and the present one may be missing. */
  isBehindGap: boolean;
}

function PutBack({ store, name, undo: { version, present, isBehindGap }, onClose }: {
  store: OverlayStore; name: string; undo: Undo; onClose: () => void;
}) {
  const { notice, hasConflict, write } = useSeenKey(store, name, present);
  const { at_ms, value = "", value_base64 } = version;
  return (
    <FormDialog title={`Put back an earlier value of ${name}?`} isDangerous onClose={onClose}
      button={hasConflict ? "Put back anyway" : "Put back"} done={`${name} is written.`}
      action={() => write(value_base64 === undefined ? { value } : { value_base64 })}>
      <div>
        <p>All members get the value of {momentText(at_ms)} again. It does not expire.</p>
        <Value version={version} />
      </div>
      {isBehindGap && (
        <p class="banner">
          The history has a gap after this value, so it may not be the previous one.
        </p>
      )}
      {hasConflict ? notice : <PresentValue store={store} entry={present} />}
    </FormDialog>
  );
}

function Versions({ store, history: { key, versions } }: { store: OverlayStore; history: KeyHistory }) {
  const [undo, setUndo] = useState<Undo | null>(null);
  const mayWrite = mayChange(key);
  const ask = (version: KeyVersion) => attempt("", async () => {
    const isBehindGap = versions.slice(0, versions.indexOf(version))
      .some(({ is_after_gap }) => is_after_gap === true);
    setUndo({ version, isBehindGap, present: await readKey(store, key) });
  });
  const actionOf = (version: KeyVersion) => canPutBack(version) && (
    <button type="button" aria-label={`Put back the value of ${momentText(version.at_ms)}`}
      onClick={() => void ask(version)}>Put back …</button>
  );
  const rowOf = (cells: ComponentChildren[], action: ComponentChildren) =>
    (mayWrite ? [...cells, action] : cells);
  const rows = versions.flatMap((version, index) => {
    const { at_ms, host, writer = "", is_after_gap } = version;
    const row = rowOf([momentText(at_ms), host ?? writer, <Value key="value" version={version} />],
      index === 0 ? <span class="quiet">current</span> : actionOf(version));
    if (is_after_gap !== true) return [row];
    return [row, rowOf(["…", "", <Gap key="gap" isOldest={index === versions.length - 1} />], "")];
  });
  return (
    <>
      <DataTable label="The last values" rows={rows}
        columns={["Time", "Host", "Value", ...(mayWrite ? ["Undo"] : [])]} />
      {undo !== null && (
        <PutBack store={store} name={key} undo={undo} onClose={() => setUndo(null)} />
      )}
    </>
  );
}

export function KeyHistoryCard({ store, name, onClose }: { store: OverlayStore; name: string; onClose: () => void }) {
  const { value: history, problem } = useFollowed(store,
    (signal) => store.request<KeyHistory>("GET", ["state", name, "history"], { signal }), [name], { events: false, state: [name] });
  const title = useRef<HTMLHeadingElement>(null);
  // The card opens above the link that was pressed, where a screen reader would not notice it.
  useEffect(() => title.current?.focus(), []);
  return (
    <section class="card key-history" aria-labelledby="key-history-title">
      <div class="row">
        <h2 id="key-history-title" class="wrap" tabIndex={-1} ref={title}>History of {name}</h2>
        <span class="spring" />
        <button type="button" onClick={onClose}>Close</button>
      </div>
      <p class="problem" role="alert">{problem}</p>
      {history !== null && <Versions store={store} history={history} />}
    </section>
  );
}
