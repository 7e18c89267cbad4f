import { useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { TextArea, TextField } from "../common/form";
import type { OverlayStore } from "../daemon/overlay_store";

/** The dialog that sets a key in the record of this member. */
export function SetRecord({ store, onClose, first = { key: "", value: "" } }: {
  store: OverlayStore; onClose: () => void; first?: { key: string; value: string };
}) {
  const [key, setKey] = useState(first.key);
  const [value, setValue] = useState(first.value);
  return (
    <FormDialog title="Set a key of this member's record" button="Set" onClose={onClose} done={`${key} is set.`}
      action={() => store.request("PUT", ["record", key], { body: { value } })}>
      <p>All members can read it. If the record has this key, its value is replaced.</p>
      <TextField label="Key" required value={key} onText={setKey} />
      <TextArea label="Value" rows={3} value={value} onText={setValue} />
    </FormDialog>
  );
}
