// The overlays that the token allows, and the forms to create or join one.
import { useEffect, useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { Choice, TextArea, TextField } from "../common/form";
import { useLoaded } from "../common/requests";
import { go, overlayAddress } from "../common/router";
import { levelOf, useTabProblems } from "../common/tab";
import { ageText, bytesText, counted } from "../common/words";
import { overlayPath, request } from "../daemon/client";
import { may } from "../daemon/session";
import { kStatuses } from "../daemon/members";
import type { Info, Overlay, OverlayStatus } from "../daemon/openapi";
import { Conditions } from "../parts/conditions";
import { Mark, StatusBadge } from "../parts/status";
import { verdictText } from "../parts/verdict";

const kPollMs = 2_000;

async function load(signal: AbortSignal) {
  const { overlays } = await request<{ overlays: Overlay[] }>("GET", "/v1/overlays", { signal });
  // The page of an overlay says why its status is missing.
  const statuses = await Promise.all(overlays.filter(({ protocol }) => protocol !== "gossiperl").map(({ name }) =>
    request<OverlayStatus>("GET", overlayPath(name, "status"), { signal }).catch(() => [])));
  return { overlays, statuses: statuses.flat(), info: await request<Info>("GET", "/v1/info", { signal }) };
}

function OverlayCard({ overlay, status }: { overlay: Overlay; status: OverlayStatus | undefined }) {
  return (
    <li class="card">
      <h2><a href={overlayAddress(overlay.name)}>{overlay.name}</a></h2>
      {status !== undefined && <p class="overlay-verdict"><Mark tone={levelOf([status])} /> {verdictText(status)}</p>}
      <p class="quiet">
        {overlay.state === "running" ? "" : `${overlay.state}, `}
        this member is {overlay.member_name}{overlay.bind === "" ? "" : `, ${overlay.bind}`}
      </p>
      <p class="row">
        {kStatuses.map((status) => <StatusBadge key={status} status={status} count={overlay[`members_${status}`]} />)}
      </p>
    </li>
  );
}

function CreateOverlay({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [bind, setBind] = useState("0.0.0.0:0");
  const [profile, setProfile] = useState("lan");
  return (
    <FormDialog title="Create an overlay" button="Create" onClose={onClose} done={`Overlay ${name} is created.`}
      action={async () => {
        await request("POST", "/v1/overlays", { body: { name, bind, profile } });
        go(overlayAddress(name));
      }}>
      <p>A new group with its own key. Invite other hosts on its page Gossip.</p>
      <TextField label="Name" required pattern="[a-z0-9._\-]+" value={name} onText={setName} />
      <TextField label="Address for UDP; port 0 means any free port" required value={bind} onText={setBind} />
      <Choice label="Speed of failure detection" value={profile} onChoose={setProfile} options={[
        ["lan", "lan: one network"],
        ["fast", "fast: well below a second, over three times the idle traffic"],
        ["wan", "wan: long and varying round trips"],
      ]} />
    </FormDialog>
  );
}

function AcceptInvitation({ onClose }: { onClose: () => void }) {
  const [token, setToken] = useState("");
  return (
    <FormDialog title="Accept an invitation" button="Accept" onClose={onClose} done="This daemon joins the overlay."
      action={() => request("POST", "/v1/join", { body: { token: token.trim() } })}>
      <TextArea label={<>Invitation, from the page of the overlay or from <code>grapevine invite</code></>} required rows={4}
        value={token} onText={setToken} />
    </FormDialog>
  );
}

export default function Overlays() {
  const { value, problem } = useLoaded(load, [], kPollMs);
  useTabProblems(value?.statuses ?? []);
  // A reader who named no page wants the verdict. The link "Overlays" has the address "#/".
  const only = value?.overlays.length === 1 ? value.overlays[0]?.name : undefined;
  useEffect(() => {
    if (only !== undefined && location.hash === "") location.replace(overlayAddress(only));
  }, [only]);
  const [open, setOpen] = useState<"" | "create" | "accept">("");
  const close = () => setOpen("");
  return (
    <main id="content" tabIndex={-1}>
      <div class="row">
        <h1>Overlays</h1>
        <span class="spring" />
        {may("admin") && (
          <>
            <button type="button" onClick={() => setOpen("create")}>Create an overlay …</button>
            <button type="button" onClick={() => setOpen("accept")}>Accept an invitation …</button>
          </>
        )}
      </div>
      <Conditions />
      <p class="problem" role="alert">{problem}</p>
      {value === null && problem === "" && <p role="status">Loading …</p>}
      {value?.overlays.length === 0 && <p>This daemon has no overlay yet.</p>}
      <ul class="cards">
        {value?.overlays.map((each) => (
          <OverlayCard key={each.name} overlay={each} status={value.statuses.find(({ overlay }) => overlay === each.name)} />
        ))}
      </ul>
      {value !== null && (
        <p class="quiet">
          {value.info.node_name}: grapevine {value.info.version}, running for {ageText(value.info.uptime_ms)},
          {" "}{bytesText(value.info.resident_bytes)} of memory, {counted(value.info.overlays, "overlay")}
        </p>
      )}
      {open === "create" && <CreateOverlay onClose={close} />}
      {open === "accept" && <AcceptInvitation onClose={close} />}
    </main>
  );
}
