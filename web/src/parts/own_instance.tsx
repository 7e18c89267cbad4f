// An instance on the host of this daemon: its checks, and what an operator can do with it.
import { useEffect, useRef, useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { TextField } from "../common/form";
import { attempt } from "../common/notices";
import { useLoaded } from "../common/requests";
import { ageText, clockText, counted } from "../common/words";
import type { KnownInstance } from "../daemon/instances";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import type { CheckState, LocalService } from "../daemon/openapi";
import { ServiceBadge } from "./status";

/** As in the command line. */
const kDrainSeconds = "10";

function Drain({ store, id, onClose, onDone }: {
  store: OverlayStore; id: string; onClose: () => void; onDone: () => void;
}) {
  const [reason, setReason] = useState("");
  const [seconds, setSeconds] = useState(kDrainSeconds);
  return (
    <FormDialog title={`Drain ${id}`} button="Drain" onClose={onClose} done={`${id} is taken out of all lists.`}
      action={async () => {
        await store.request("PUT", ["services", id, "maintenance"], { body: { reason, drain_ms: Number(seconds) * 1_000 } });
        onDone();
      }}>
      <p>New requests go to other instances, until you restore this one. Its checks go on.</p>
      <TextField label="Reason, for other operators" maxLength={128} value={reason} onText={setReason} />
      <TextField label="Seconds until connected applications are asked to end" type="number" min={0} max={86_400} required
        value={seconds} onText={setSeconds} />
    </FormDialog>
  );
}

/** An operator can also have taken out the whole host; then the instance stays out. */
async function restore(store: OverlayStore, id: string): Promise<void> {
  await store.request("DELETE", ["services", id, "maintenance"]);
  const { status } = await store.request<LocalService>("GET", ["local-services", id]);
  if (status === "maintenance") throw new Error("All services of this host are taken out. To end this, run: grapevine service restore");
}

/** Results do not arrive by themselves, so the last one has its time of the day and not its age. */
function Check({ state, loaded_ms }: { state: CheckState; loaded_ms: number }) {
  const { check, status, output, age_ms, history } = state;
  const ago = (age_ms: number) => `${ageText(Date.now() - loaded_ms + age_ms)} ago`;
  return (
    <li>
      <div class="row">
        <strong class="wrap">{check.name}</strong><ServiceBadge status={status} />
        <span class="quiet wrap">{check.name === check.type ? "" : check.type} {check.target}</span>
        {age_ms !== undefined && <span class="quiet">checked at {clockText(loaded_ms - age_ms).slice(0, 8)}</span>}
      </div>
      {output !== "" && <pre class="payload" tabIndex={0} aria-label={`Last output of ${check.name}`}>{output}</pre>}
      {history.length > 0 && (
        <details>
          <summary>{counted(history.length, "change")} of its status, the last {ago(history[0]?.age_ms ?? 0)}</summary>
          <ol class="changes" aria-label={`History of ${check.name}`}>
            {history.map((change, index) => (
              <li key={history.length - index}>
                <ServiceBadge status={change.status as CheckState["status"]} /> <span class="quiet">{ago(change.age_ms)}</span>{" "}
                <span class="wrap">{change.output}</span>
              </li>
            ))}
          </ol>
        </details>
      )}
    </li>
  );
}

/** `instance` is a new object after each change; then the checks are loaded again. */
export function OwnInstance({ store, instance }: { store: OverlayStore; instance: KnownInstance }) {
  const { id } = instance;
  const [isDraining, setDraining] = useState(false);
  const [isChecking, setChecking] = useState(false);
  const { value, problem, again } = useLoaded(async (signal) => ({
    local: await store.request<LocalService>("GET", ["local-services", id], { signal }), loaded_ms: Date.now(),
  }), [store, id]);
  const loadedFor = useRef(instance);
  useEffect(() => {
    const load = () => {
      if (document.hidden) return;
      loadedFor.current = instance;
      again();
    };
    if (loadedFor.current !== instance) load();
    document.addEventListener("visibilitychange", load);
    return () => document.removeEventListener("visibilitychange", load);
  }, [instance]);
  const check = async () => {
    setChecking(true);
    await attempt(`The checks of ${id} have run.`, () => store.request("POST", ["services", id, "check"]));
    setChecking(false);
    again();
  };
  const local = value?.local;
  return (
    <>
      {local?.maintenance !== undefined && local.maintenance !== "" && (
        <p class="wrap">Reason of the operator: {local.maintenance}</p>
      )}
      <p class="problem" role="alert">{problem}</p>
      {local?.checks.length === 0 && <p class="quiet">It has no checks: it passes as long as its host is there.</p>}
      <ul class="checks">
        {local?.checks.map((state) => <Check key={state.check.name} state={state} loaded_ms={value?.loaded_ms ?? 0} />)}
      </ul>
      {may("publish") && (
        <div class="row">
          {instance.status === "maintenance"
            ? <button type="button" aria-label={`Restore ${id}`}
              onClick={() => void attempt(`${id} is in the lists again.`, () => restore(store, id))}>Restore</button>
            : <button type="button" aria-label={`Drain ${id} …`} onClick={() => setDraining(true)}>Drain …</button>}
          {local !== undefined && local.checks.length > 0 && (
            <button type="button" aria-label={`Run the checks of ${id} now`} disabled={isChecking}
              onClick={() => void check()}>{isChecking ? "Checking …" : "Run the checks now"}</button>
          )}
        </div>
      )}
      {isDraining && <Drain store={store} id={id} onClose={() => setDraining(false)} onDone={again} />}
    </>
  );
}
