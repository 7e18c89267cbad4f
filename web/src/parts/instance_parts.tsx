// An instance of a service on any host: its address, its checks, and what an operator can do with it.
import { useEffect, useState } from "preact/hooks";
import { FormDialog } from "../common/dialog";
import { TextField } from "../common/form";
import { attempt, notify } from "../common/notices";
import { useLoaded } from "../common/requests";
import { counted, momentText } from "../common/words";
import type { CheckState, LocalService, ServiceInstance } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import { StatusBadge } from "./status";

/** As in the command line. */
const kDrainSeconds = "10";
/** The checks of more instances are loaded when the reader opens them: each needs a request. */
export const kOpenChecksMax = 5;
/** The output of a check changes without any item of the stream, so open checks are polled. */
const kOwnRefreshMs = 2_000;
/** Slower, because the daemon must ask the other host. */
const kOtherRefreshMs = 10_000;

/** "10.0.0.7:80", "[::1]:80"; without a port only the address. */
export function addressText({ address, port }: Pick<ServiceInstance, "address" | "port">): string {
  if (port === 0) return address;
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

export function Tags({ tags }: { tags: readonly string[] }) {
  return <>{tags.map((tag) => <span key={tag} class="label">{tag}</span>)}</>;
}

function Drain({ store, id, onClose }: { store: OverlayStore; id: string; onClose: () => void }) {
  const [reason, setReason] = useState("");
  const [seconds, setSeconds] = useState(kDrainSeconds);
  return (
    <FormDialog title={`Drain ${id}`} button="Drain" onClose={onClose} done={`${id} is taken out of all lists.`}
      action={() => store.request("PUT", ["services", id, "maintenance"], { body: { reason, drain_ms: Number(seconds) * 1_000 } })}>
      <p>New requests go to other instances, until you restore this one. Its checks go on.</p>
      <TextField label="Reason, for other operators" value={reason} onText={setReason} />
      <TextField label="Seconds until connected applications are asked to end" type="number" min={0} max={86_400} required
        value={seconds} onText={setSeconds} />
    </FormDialog>
  );
}

/** What a restored instance does, by its status. */
const kRestored: Record<Exclude<LocalService["status"], "maintenance">, string> = {
  passing: "is in the lists again.",
  warning: "is in the lists again, but a check warns.",
  critical: "is no longer drained, but stays out of the lists, because a check fails.",
  starting: "is no longer drained, but stays out of the lists until its checks pass.",
  flapping: "is no longer drained, but stays out of the lists, because it is flapping.",
};

/** An operator can also have taken out the whole host; then the instance stays out. */
async function restore(store: OverlayStore, id: string): Promise<void> {
  await store.request("DELETE", ["services", id, "maintenance"]);
  const { status } = await store.request<LocalService>("GET", ["local-services", id]);
  if (status === "maintenance") throw new Error("All services of this host are taken out. To end this, run: grapevine service restore");
  const isListed = status === "passing" || status === "warning";
  notify(isListed ? "done" : "problem", `${id} ${kRestored[status]}`);
}

/** Results are seconds old when they arrive, so each has its time and not its age. */
function Check({ state, loaded_ms }: { state: CheckState; loaded_ms: number }) {
  const { check, status, output, age_ms, history } = state;
  return (
    <li>
      <div class="row">
        <strong class="wrap">{check.name}</strong><StatusBadge status={status} />
        <span class="quiet wrap">{check.name === check.type ? "" : check.type} {check.target}</span>
        {age_ms !== undefined && <span class="quiet">checked {momentText(loaded_ms - age_ms)}</span>}
      </div>
      {output !== "" && <pre class="payload" tabIndex={0} role="group" aria-label={`Last output of ${check.name}`}>{output}</pre>}
      {history.length > 0 && (
        <details>
          <summary>{counted(history.length, "change")} of its status</summary>
          <ol class="changes" aria-label={`History of ${check.name}`}>
            {history.map((change, index) => (
              <li key={history.length - index}>
                <span class="quiet">{momentText(loaded_ms - change.age_ms)}</span>{" "}
                <StatusBadge status={change.status as CheckState["status"]} /> <span class="wrap">{change.output}</span>
              </li>
            ))}
          </ol>
        </details>
      )}
    </li>
  );
}

interface ChecksProperties {
  store: OverlayStore;
  instance: Pick<ServiceInstance, "id" | "host" | "is_own" | "status">;
}

function OpenChecks({ store, instance: { id, host, is_own, status } }: ChecksProperties) {
  const [isDraining, setDraining] = useState(false);
  const [isChecking, setChecking] = useState(false);
  // The whole output stays on the host of the instance. The daemon asks that host.
  const { value, problem, again } = useLoaded(async (signal) => ({
    local: await store.request<LocalService>("GET", ["local-services", id], { query: { host: is_own ? "" : host }, signal }),
    loaded_ms: store.now(),
  }), [store, id, host, status], is_own ? kOwnRefreshMs : kOtherRefreshMs);
  useEffect(() => {
    const load = () => document.hidden || again();
    document.addEventListener("visibilitychange", load);
    return () => document.removeEventListener("visibilitychange", load);
  }, []);
  const check = async () => {
    setChecking(true);
    await attempt(`The checks of ${id} have run.`, () => store.request("POST", ["services", id, "check"]));
    setChecking(false);
    again();
  };
  const checks = value?.local.checks;
  return (
    <div class="stack">
      <p class="problem" role="alert">{problem}</p>
      {checks?.length === 0 && <p class="quiet">It has no checks: it passes as long as its host is there.</p>}
      <ul class="checks">
        {checks?.map((state) => <Check key={state.check.name} state={state} loaded_ms={value?.loaded_ms ?? 0} />)}
      </ul>
      {is_own && may("publish") && (
        <div class="row">
          {status === "maintenance"
            ? <button type="button" aria-label={`Restore ${id}`}
              onClick={() => void attempt("", () => restore(store, id))}>Restore</button>
            : <button type="button" aria-label={`Drain ${id} …`} onClick={() => setDraining(true)}>Drain …</button>}
          {checks !== undefined && checks.length > 0 && (
            <button type="button" aria-label={`Run the checks now: ${id}`} disabled={isChecking}
              onClick={() => void check()}>{isChecking ? "Checking …" : "Run the checks now"}</button>
          )}
        </div>
      )}
      {isDraining && <Drain store={store} id={id} onClose={() => setDraining(false)} />}
    </div>
  );
}

/** Loads the checks only while they are open. They open when `isWanted` becomes true; only the reader closes them. */
export function Checks({ isWanted, ...properties }: ChecksProperties & { isWanted: boolean }) {
  const [isOpen, setOpen] = useState(isWanted);
  useEffect(() => {
    if (isWanted) setOpen(true);
  }, [isWanted]);
  const { id, host, is_own } = properties.instance;
  return (
    <details class="instance-checks" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{is_own && may("publish") ? "Checks and actions" : "Checks"}<span class="visually-hidden"> of {id} on {host}</span></summary>
      {isOpen && <OpenChecks {...properties} />}
    </details>
  );
}
