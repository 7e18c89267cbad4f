// The last values of one key, and a way to write one of them again.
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

interface Undo {
  version: KeyVersion;
  /** The entry that the version would replace. */
  present: StateEntry | null;
}

function PutBack({ store, name, undo: { version, present }, onClose }: {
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
      {hasConflict ? notice : <PresentValue store={store} entry={present} />}
    </FormDialog>
  );
}

function Versions({ store, history: { key, versions } }: { store: OverlayStore; history: KeyHistory }) {
  const [undo, setUndo] = useState<Undo | null>(null);
  const mayWrite = mayChange(key);
  const ask = (version: KeyVersion) => attempt("", async () => {
    setUndo({ version, present: await readKey(store, key) });
  });
  const actionOf = (version: KeyVersion) => canPutBack(version) && (
    <button type="button" aria-label={`Put back the value of ${momentText(version.at_ms)}`}
      onClick={() => void ask(version)}>Put back …</button>
  );
  const rows = versions.map((version, index) => [
    momentText(version.at_ms), version.host ?? version.writer ?? "", <Value key="value" version={version} />,
    ...(mayWrite ? [index === 0 ? <span key="now" class="quiet">current</span> : actionOf(version)] : []),
  ]);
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
