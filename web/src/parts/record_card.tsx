// The record of one member: the keys that it has set, updated as they change.
import { useEffect, useState } from "preact/hooks";
import { confirmAndDo } from "../common/dialog";
import { valueText } from "../common/words";
import { asMessage } from "../daemon/client";
import type { KnownMember } from "../daemon/members";
import type { OverlayStore } from "../daemon/overlay_store";
import { returnCount } from "../daemon/presence";
import { may } from "../daemon/session";
import { pushBounded } from "../daemon/stream";
import type { KeyValue, MemberRecord, RecordItem } from "../daemon/openapi";
import { SetRecord } from "./set_record";

/** Changes that can arrive while the record is loaded, which takes milliseconds. */
const kHeldChangesMax = 1_000;

/** The keys of a record after one change. */
export function withChange(items: readonly KeyValue[], item: RecordItem): KeyValue[] {
  const changed = new Map(items.map((each) => [each.key, each]));
  for (const { key, value, value_base64 } of item.changes) {
    if (value_base64 !== undefined) changed.set(key, { key, value_base64, version: item.version });
    else if (value === null || value === undefined) changed.delete(key);
    else changed.set(key, { key, value, version: item.version });
  }
  return [...changed.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** The keys of a record after those of the changes that are newer. */
export function withHeld(record: MemberRecord, held: readonly RecordItem[]): KeyValue[] {
  return held.filter((change) => change.version > record.version).reduce(withChange, record.items);
}

function useRecord(store: OverlayStore, id: string) {
  const [items, setItems] = useState<KeyValue[]>([]);
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const controller = new AbortController();
    let held: RecordItem[] | null = [];
    const listener = (change: RecordItem) => {
      if (change.member !== id) return;
      if (held === null) setItems((before) => withChange(before, change));
      else pushBounded(held, change, kHeldChangesMax);
    };
    store.recordListeners.add(listener);
    store.request<MemberRecord>("GET", ["members", id, "record"], { signal: controller.signal }).then(
      (record) => {
        setItems(withHeld(record, held ?? []));
        setProblem("");
        held = null;
      },
      (error: unknown) => {
        if (!controller.signal.aborted) setProblem(asMessage(error));
      },
    );
    return () => {
      store.recordListeners.delete(listener);
      controller.abort();
    };
  }, [store, id, returnCount.value]);
  return { items, problem };
}

function removeKey(store: OverlayStore, key: string): void {
  confirmAndDo({ title: `Delete ${key}?`, text: "The key is deleted from this member's record.", button: "Delete" },
    `${key} is deleted.`, () => store.request("DELETE", ["record", key]));
}

export function RecordCard({ store, member }: { store: OverlayStore; member: KnownMember }) {
  const { items, problem } = useRecord(store, member.id);
  const [edited, setEdited] = useState<{ key: string; value: string } | null>(null);
  const canChange = member.is_self && may("publish");
  return (
    <section class="card" aria-labelledby="record-title">
      <div class="row"><h2 id="record-title">Record</h2><span class="spring" />
        {canChange && <button type="button" onClick={() => setEdited({ key: "", value: "" })}>Set a key …</button>}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {items.length === 0 && problem === "" && <p class="quiet">The record has no keys.</p>}
      <table class="plain">
        <tbody>
          {items.map((item) => (
            <tr key={item.key}>
              <th scope="row">{item.key}</th>
              <td class="mono wrap">{valueText(item)}</td>
              {canChange && !item.key.startsWith("gv.") && (
                <td class="number">
                  <button type="button" onClick={() => setEdited({ key: item.key, value: item.value ?? "" })}
                    aria-label={`Change ${item.key}`}>Change …</button>{" "}
                  <button type="button" class="danger" onClick={() => removeKey(store, item.key)}
                    aria-label={`Delete ${item.key}`}>Delete …</button>
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {edited !== null && <SetRecord store={store} first={edited} onClose={() => setEdited(null)} />}
    </section>
  );
}
