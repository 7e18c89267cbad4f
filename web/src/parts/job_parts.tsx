// One unfinished job of a group: how it reads, and the dialogs that show and delete jobs.
import type { ComponentChildren } from "preact";
import { Dialog, FormDialog } from "../common/dialog";
import { useLoaded } from "../common/requests";
import { ageText, bytesText, counted } from "../common/words";
import type { ChangedJobs, Job, JobSelection } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { Mark } from "./status";

const kJobTones = { parked: "warning", running: "well", waiting: "info" } as const;

/** One job, or the number of all parked jobs that the reader has seen. */
export type Target = Job | number;

export function selectionOf(target: Target): JobSelection {
  return typeof target === "number" ? { all_parked: true, count_max: target } : { ids: [target.id] };
}

export function canRetry({ state, attempts }: Job): boolean {
  return state !== "running" && attempts > 0;
}

/** The age, the attempts, and the host where the job runs or else has failed. */
export function factsText({ age_ms, attempts, host, failure }: Job): string {
  return [
    age_ms !== undefined && `${ageText(age_ms)} old`,
    attempts > 0 && counted(attempts, "attempt"),
    host !== undefined ? `runs on ${host}` : failure !== undefined && `failed on ${failure.host}`,
  ].filter((part) => part !== false).join(" · ");
}

/** The payload as far as the daemon has sent it, with a note if it is cut, binary or missing. */
export function payloadOf({ payload, payload_base64 = "", payload_bytes }: Job): { text: string; note: string } {
  if (payload_bytes === undefined) return { text: "", note: "not on this host" };
  if (payload_bytes === 0) return { text: "", note: "empty" };
  const sentBytes = payload === undefined ? atob(payload_base64).length : new TextEncoder().encode(payload).length;
  const text = (payload ?? payload_base64) + (sentBytes < payload_bytes ? "…" : "");
  if (payload === undefined) return { text, note: `${bytesText(payload_bytes)}, in base64` };
  return { text, note: sentBytes < payload_bytes ? bytesText(payload_bytes) : "" };
}

export function JobState({ job: { state } }: { job: Job }) {
  return <span class={`status tone-${kJobTones[state]}`}><Mark tone={kJobTones[state]} /> {state}</span>;
}

/** A dialog can have the whole payload, so it gets a box that scrolls. */
export function JobContent({ job, isInDialog = false }: { job: Job; isInDialog?: boolean }) {
  const { text, note } = payloadOf(job);
  return (
    <dl class="facts">
      {isInDialog && job.topic !== undefined && <><dt>Topic</dt><dd>{job.topic}</dd></>}
      {job.failure !== undefined && (
        <>
          <dt>Last error</dt>
          <dd>
            <samp class="mono problem">{job.failure.error}</samp>{" "}
            <span class="quiet">({job.failure.error === "" && "no message, "}{ageText(job.failure.age_ms)} ago)</span>
          </dd>
        </>
      )}
      <dt>Payload</dt>
      <dd>
        {isInDialog && text !== ""
          ? <pre class="payload" tabIndex={0} role="group" aria-label="Payload">{text}</pre>
          : <code>{text}</code>}{" "}
        <span class="quiet">{note}</span>
      </dd>
    </dl>
  );
}

interface JobDialogProperties {
  store: OverlayStore;
  group: string;
  onClose: () => void;
}

/** Loads the job once, because its payload can have a megabyte. */
export function ShowJob({ store, group, id, actionsOf, onClose }: JobDialogProperties & {
  id: string; actionsOf: (job: Job) => ComponentChildren;
}) {
  const { value: job, problem } = useLoaded(
    (signal) => store.request<Job>("GET", ["groups", group, "jobs", id], { signal }), [store, group, id]);
  return (
    <Dialog title={`Job ${id}`} onClose={onClose}>
      <p class="problem" role="alert">{problem}</p>
      {job === null ? problem === "" && <p role="status">Loading …</p> : (
        <div class="stack">
          <div class="row"><JobState job={job} /> <span class="wrap">{factsText(job)}</span></div>
          <JobContent job={job} isInDialog />
          <div class="row end">{actionsOf(job)}</div>
        </div>
      )}
    </Dialog>
  );
}

export function DeleteJobs({ store, group, target, onClose, onDone }: JobDialogProperties & {
  target: Target; onDone: () => void;
}) {
  const isAll = typeof target === "number";
  const action = () =>
    store.request<ChangedJobs>("POST", ["groups", group, "deletions"], { body: selectionOf(target) }).finally(onDone);
  return (
    <FormDialog title={isAll ? `Delete ${counted(target, "parked job")}?` : `Delete the job ${target.id}?`}
      button="Delete" isDangerous onClose={onClose} action={action}
      done={({ count }) => `${counted(count, "job is", "jobs are")} deleted from ${group}.`}>
      <p class="wrap">
        This deletes {isAll ? "every parked job" : "this job"} of the group <strong>{group}</strong> in
        the overlay <strong>{store.name}</strong> on all hosts, and cannot be undone.{" "}
        {isAll ? "That includes those which the list does not show." : "If it is running, it is not stopped."}
      </p>
      {!isAll && <JobContent job={target} isInDialog />}
    </FormDialog>
  );
}
