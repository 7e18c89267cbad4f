// The last values of one key, and a way to write one of them again.
import { useEffect, useRef } from "preact/hooks";
import { confirmAndDo } from "../common/dialog";
import { momentText, valueText } from "../common/words";
import type { KeyHistory, KeyVersion } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import { useFollowed } from "./follow";
import { DataTable } from "./result_table";

/** A longer value opens on a click, so that it does not hide the other rows. */
const kPreviewLength = 40;

/** A write would store only the beginning of a cut value, and would add to a counter or a set. */
function canPutBack({ is_deleted, is_cut, type }: KeyVersion): boolean {
  return !is_deleted && !is_cut && type === "value";
}

function putBack(store: OverlayStore, key: string, { at_ms, value, value_base64 }: KeyVersion): void {
  const question = { title: `Put back the earlier value of ${key}?`, button: "Put back",
    text: `All members get the value of ${momentText(at_ms)} again. It does not expire.` };
  confirmAndDo(question, `${key} is written.`, () => store.request("PUT", ["state", key], { body: { value, value_base64 } }));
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

function Versions({ store, history: { key, versions } }: { store: OverlayStore; history: KeyHistory }) {
  const mayWrite = may("publish");
  const actionOf = (version: KeyVersion) => canPutBack(version) && (
    <button type="button" aria-label={`Put back the value of ${momentText(version.at_ms)}`}
      onClick={() => putBack(store, key, version)}>Put back …</button>
  );
  const rows = versions.map((version, index) => [
    momentText(version.at_ms), version.host ?? version.writer ?? "", <Value key="value" version={version} />,
    ...(mayWrite ? [index === 0 ? <span key="now" class="quiet">current</span> : actionOf(version)] : []),
  ]);
  return <DataTable label="The last values" columns={["Time", "Host", "Value", ...(mayWrite ? ["Undo"] : [])]} rows={rows} />;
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
