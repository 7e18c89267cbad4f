import { useState } from "preact/hooks";
import { confirmAndDo } from "../common/dialog";
import { go, overlayAddress } from "../common/router";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import { Invitation } from "./invitation";
import { SetRecord } from "./set_record";

function leave(store: OverlayStore): void {
  confirmAndDo({
    title: `Leave ${store.name}?`,
    text: `This daemon tells all members that it leaves ${store.name}. It joins again with "grapevine rejoin".`,
    button: "Leave",
  }, `This daemon has left ${store.name}.`, () => store.request("POST", ["leave"]));
}

/** The buttons for an overlay as a whole, as far as the token allows them. */
export function OverlayActions({ store }: { store: OverlayStore }) {
  const [open, setOpen] = useState<"" | "invite" | "record">("");
  const close = () => setOpen("");
  return (
    <div class="row">
      {may("publish") && (
        <>
          <button type="button" onClick={() => go(overlayAddress(store.name, "events"))}>Publish …</button>
          <button type="button" onClick={() => setOpen("record")}>Set record …</button>
        </>
      )}
      {may("admin") && (
        <>
          <button type="button" onClick={() => setOpen("invite")}>Invite …</button>
          <button type="button" class="danger" onClick={() => leave(store)}>Leave …</button>
        </>
      )}
      {open === "invite" && <Invitation store={store} onClose={close} />}
      {open === "record" && <SetRecord store={store} onClose={close} />}
    </div>
  );
}
