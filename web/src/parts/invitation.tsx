import { encode } from "uqr";
import { useState } from "preact/hooks";
import { Dialog } from "../common/dialog";
import { Form, TextField } from "../common/form";
import { useAction, useLoaded } from "../common/requests";
import { listOf } from "../common/words";
import type { Admission } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";

/** Light modules around the code that ISO/IEC 18004 requires. */
const kQuietZone = 4;

/** Dark modules as one path of unit squares. */
export function qrPath(modules: readonly (readonly boolean[])[]): string {
  return modules.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
}

function QrCode({ text }: { text: string }) {
  const code = encode(text, { ecc: "L", border: kQuietZone });
  return (
    <svg class="qr" viewBox={`0 0 ${code.size} ${code.size}`} role="img" aria-label="The invitation as a QR code"
      shape-rendering="crispEdges">
      <rect width={code.size} height={code.size} fill="#fff" />
      <path d={qrPath(code.data)} fill="#000" />
    </svg>
  );
}

async function copy(text: string): Promise<void> {
  // Browsers allow the clipboard only on https and localhost.
  if (!("clipboard" in navigator)) throw new Error("This browser allows copying only on pages with https. Select the text instead.");
  await navigator.clipboard.writeText(text);
}

interface InvitationProperties {
  store: OverlayStore;
  onClose: () => void;
}

function CopyAndClose({ text, onClose }: { text: string; onClose: () => void }) {
  const [isCopied, setCopied] = useState(false);
  const { problem, run } = useAction();
  return (
    <>
      <p class="problem" role="alert">{problem}</p>
      <div class="row end">
        <button type="button" onClick={() => void run(() => copy(text).then(() => setCopied(true)))}>
          {isCopied ? "Copied" : "Copy"}
        </button>
        <button type="button" class="primary" onClick={onClose}>Done</button>
      </div>
    </>
  );
}

/** Neither the daemon nor the page has the operator's key, so only a command can sign. */
function SignedInvitation({ store, onClose }: InvitationProperties) {
  const command = `grapevine invite --overlay ${store.name}`;
  return (
    <div class="stack">
      <p>
        An operator must sign each invitation to this overlay. Run this command on the host and as the user
        that ran <code>grapevine init</code>:
      </p>
      <pre class="command">{command}</pre>
      <p>If you keep the operator’s key elsewhere, add <code>--operator-key FILE</code>.</p>
      <p>Then, on the new host: <code>grapevine join INVITATION</code></p>
      <CopyAndClose text={command} onClose={onClose} />
    </div>
  );
}

function KeyInvitation({ store, onClose }: InvitationProperties) {
  const [seeds, setSeeds] = useState("");
  const [token, setToken] = useState("");
  const { problem, run } = useAction();
  const invite = () => run(async () => {
    const body = seeds.trim() === "" ? {} : { seeds: listOf(seeds) };
    setToken((await store.request<{ token: string }>("POST", ["invite"], { body })).token);
  });
  return (
    <>
      <p>
        Everybody who has the invitation can join: it contains the key of the overlay, and is valid as long as
        that key. Keep it as secret as a password.
      </p>
      <p class="problem" role="alert">{problem}</p>
      {token === "" ? (
        <Form onSubmit={invite}>
          <TextField label="Addresses at which the new host reaches members, if they differ from this member's"
            placeholder="host:port" value={seeds} onText={setSeeds} />
          <div class="row end">
            <button type="button" onClick={onClose}>Cancel</button>
            <button type="submit" class="primary">Create the invitation</button>
          </div>
        </Form>
      ) : (
        <div class="stack">
          <QrCode text={token} />
          <p>On the new host: <code>grapevine join INVITATION</code></p>
          <textarea readOnly rows={4} aria-label="Invitation" value={token}
            onFocus={(event) => event.currentTarget.select()} />
          <CopyAndClose text={token} onClose={onClose} />
        </div>
      )}
    </>
  );
}

/** The dialog that makes an invitation, or shows the command that does. */
export function Invitation({ store, onClose }: InvitationProperties) {
  const { value: admission, problem } = useLoaded((signal) => store.request<Admission>("GET", ["admission"], { signal }), [store]);
  const Content = admission?.mode === "enforce" ? SignedInvitation : KeyInvitation;
  return (
    <Dialog title={`Invite a host to ${store.name}`} onClose={onClose}>
      <p class="problem" role="alert">{problem}</p>
      {admission !== null ? <Content store={store} onClose={onClose} /> : problem === "" && <p role="status">Loading …</p>}
    </Dialog>
  );
}
