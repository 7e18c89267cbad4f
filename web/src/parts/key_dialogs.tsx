// The dialogs that write and delete a key of the shared map.
import { useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { Checkbox, Choice, TextArea, TextField } from "../common/form";
import { counted, momentText } from "../common/words";
import type { StateEntry } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { useSeenKey } from "./key_conflict";
import {
  contentOf, counterChange, newDraftId, setChange, valueChange, type ValueDraft,
} from "./key_draft";
import { unlistedCount } from "./key_entry";

interface KeyDialogProperties<Entry> {
  store: OverlayStore;
  entry: Entry;
  onClose: () => void;
  /** Called after a change. */
  onDone: () => void;
}

function ValueFields({ draft, entry, onDraft }: {
  draft: ValueDraft; entry: StateEntry | null; onDraft: (draft: ValueDraft) => void;
}) {
  const content = contentOf(draft, entry);
  const expires_at_ms = entry?.expires_at_ms;
  const keepsExpiry = expires_at_ms !== undefined && draft.seconds === undefined;
  const keepExpiry = (isKept: boolean) => {
    const { seconds = "", ...rest } = draft;
    onDraft(isKept ? rest : { ...rest, seconds });
  };
  return (
    <>
      {"value" in content ? (
        <TextArea label="Value" rows={4} value={content.value}
          onText={(value) => onDraft({ ...draft, content: { value } })} />
      ) : (
        <TextArea label="Value in base64, because it is not text" rows={4} spellcheck={false}
          value={content.value_base64}
          onText={(value_base64) => onDraft({ ...draft, content: { value_base64 } })} />
      )}
      {expires_at_ms !== undefined && (
        <Checkbox label={`Keep the expiry: ${momentText(expires_at_ms)}`} isChecked={keepsExpiry}
          onCheck={keepExpiry} />
      )}
      {!keepsExpiry && (
        <TextField label="Expires after this many seconds; empty: never" type="number" min={1}
          value={draft.seconds ?? ""} onText={(seconds) => onDraft({ ...draft, seconds })} />
      )}
    </>
  );
}

/** Changes `entry`, or writes a new key if it is null. */
export function WriteKey({ store, entry, onClose, onDone }:
  KeyDialogProperties<StateEntry | null>) {
  const isNew = entry === null;
  const listed = entry?.elements ?? [];
  const [key, setKey] = useState(entry?.key ?? "");
  const [type, setType] = useState(entry?.type ?? "value");
  const [draft, setDraft] = useState<ValueDraft>(isNew ? { content: { value: "" } } : {});
  const [step, setStep] = useState("");
  const [draftId] = useState(newDraftId);
  const [elements, setElements] = useState(listed.join("\n"));
  const [unlisted, setUnlisted] = useState("");
  const { seen, notice, hasConflict, write } = useSeenKey(store, key, entry);
  // The fields of a key that was deleted meanwhile keep their content.
  const base = seen ?? entry;
  const action = async () => {
    if (type === "value") {
      await write(valueChange(draft, base, store.now()));
    } else {
      // Counters and sets merge, so their changes replace no other write.
      const body = type === "counter" ? counterChange(step, draftId)
        : setChange(listed, elements, unlisted);
      await store.request("PUT", ["state", key], { body });
    }
    onDone();
  };
  return (
    <FormDialog title={isNew ? "Write a key" : `Change ${key}`} onClose={onClose} action={action}
      button={hasConflict && type === "value" ? "Write anyway" : "Write"}
      done={`${key} is written.`}>
      <TextField label="Key" required readOnly={!isNew} value={key} onText={setKey} />
      <Choice label="Type" disabled={!isNew} value={type} onChoose={setType} options={[
        ["value", "value: the latest write replaces it"],
        ["counter", "counter: all writes are added"],
        ["set", "set: contains all added elements"],
      ]} />
      {type === "value" && <ValueFields draft={draft} entry={base} onDraft={setDraft} />}
      {type === "value" && notice}
      {type === "counter" && (
        <TextField label="Number to add; negative to subtract" type="number" required value={step}
          onText={setStep} />
      )}
      {type === "set" && (
        <TextArea label={isNew ? "Elements to add, one a line" : "Elements, one a line"} rows={8}
          required={isNew} value={elements} onText={setElements} />
      )}
      {unlistedCount(entry) > 0 && (
        <TextArea rows={2} value={unlisted} onText={setUnlisted} label={
          `The set has ${counted(unlistedCount(entry), "more element")}. Remove these, one a line`
        } />
      )}
    </FormDialog>
  );
}

export function DeleteKey({ store, entry, onClose, onDone }: KeyDialogProperties<StateEntry>) {
  const { notice, hasConflict, remove } = useSeenKey(store, entry.key, entry);
  return (
    <FormDialog title={`Delete ${entry.key}?`} button={hasConflict ? "Delete anyway" : "Delete"}
      isDangerous done={`${entry.key} is deleted.`} onClose={onClose}
      action={() => remove().then(onDone)}>
      <p>The key is deleted on all members.</p>
      {notice}
    </FormDialog>
  );
}
