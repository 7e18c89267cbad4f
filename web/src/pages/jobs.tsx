// The unfinished jobs of one group: find them, see their errors, try them again and delete them.
import { useEffect, useState } from "preact/hooks";
import { Choice, TextField } from "../common/form";
import { attempt, notify } from "../common/notices";
import type { PageProperties } from "../common/page";
import { useLoaded } from "../common/requests";
import { choiceFilter, filter } from "../common/router";
import { counted } from "../common/words";
import type { ChangedJobs, Job, JobList, JobSelection } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import {
  canRetry, DeleteJobs, factsText, JobContent, JobState, ShowJob, type Target,
} from "../parts/job_parts";

const kRefreshMs = 2_000;
/** The page lists no more jobs. A search finds the others. */
export const kJobsMax = 100;
const kStates = ["", "parked", "running", "waiting"] as const;

export function summaryText({ jobs, matching, lacking, is_catching_up }: JobList, isFiltered: boolean): string {
  const more = matching - jobs.length;
  return [
    isFiltered ? `${counted(matching, "job matches", "jobs match")}.` : `${counted(matching, "unfinished job")}.`,
    more > 0 && `${counted(more, "of them is", "of them are")} not shown; a search narrows the list.`,
    lacking > 0 && `Not searched: ${counted(lacking, "job")} that this host does not have in memory.`,
    is_catching_up && "This daemon may not know all jobs yet.",
  ].filter((part) => part !== false).join(" ");
}

function useJobs(store: OverlayStore, group: string, state: string, find: string, limit: number) {
  return useLoaded(
    (signal) => store.request<JobList>("GET", ["groups", group, "jobs"], { query: { state, find, limit }, signal }),
    [store, group, state, find], kRefreshMs);
}

async function retryJobs(store: OverlayStore, group: string, body: JobSelection): Promise<void> {
  const { count } = await store.request<ChangedJobs>("POST", ["groups", group, "retries"], { body });
  notify("done", count === 0 ? "Nothing has changed: only a job that rests after a failure can be tried again."
    : `${counted(count, "job is", "jobs are")} due now.`);
}

/** What the open question would delete. Back can stay on this page, and must end the question too. */
function useTarget() {
  const [target, setTarget] = useState<Target | null>(null);
  useEffect(() => {
    const close = () => setTarget(null);
    window.addEventListener("popstate", close);
    return () => window.removeEventListener("popstate", close);
  }, []);
  return [target, setTarget] as const;
}

export default function Jobs({ store, route: { entry: group } }: PageProperties) {
  const [find, setFind] = filter("find");
  const [state, setState] = choiceFilter("state", kStates);
  const [shownId, setShownId] = filter("job");
  const [target, setTarget] = useTarget();
  const { value: list, problem, again } = useJobs(store, group, state, find, kJobsMax);
  // The buttons for all parked jobs ignore the filters, so their number must too.
  const parked = useJobs(store, group, "parked", "", 1);
  const parkedCount = parked.value?.matching ?? 0;
  const reload = () => [again, parked.again].forEach((each) => each());
  const retry = (jobs: JobSelection) => void attempt("", () => retryJobs(store, group, jobs)).then(reload);
  const inPlaceOfJob = (action: () => void) => () => {
    setShownId("");
    action();
  };
  const actionsOf = (job: Job) => may("publish") && (
    <>
      {canRetry(job) && (
        <button type="button" aria-label={`Retry ${job.id}`} onClick={inPlaceOfJob(() => retry({ ids: [job.id] }))}>Retry</button>
      )}
      <button type="button" aria-label={`Delete ${job.id}`} onClick={inPlaceOfJob(() => setTarget(job))}>Delete …</button>
    </>
  );
  return (
    <div class="sections">
      <div class="row title">
        <h1 class="wrap">Jobs of {group}</h1>
        <TextField label="Search" class="quiet" type="search" placeholder="payload or error" value={find} onText={setFind} />
        <Choice label="State" class="quiet" value={state} onChoose={setState} options={kStates.map((each) => [each, each || "all"])} />
        <span class="spring" />
        {may("publish") && parkedCount > 0 && (
          <div class="row">
            <button type="button" onClick={() => retry({ all_parked: true })}>Retry all parked</button>
            <button type="button" class="danger" onClick={() => setTarget(parkedCount)}>Delete all parked …</button>
          </div>
        )}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {list === null ? problem === "" && <p role="status">Loading …</p> : (
        <section class="card jobs" aria-label="Jobs">
          <p>
            {summaryText(list, state + find !== "")}
            {parkedCount > 0 && ` The group has ${counted(parkedCount, "parked job")} (five or more failures).`}
          </p>
          <ul>
            {list.jobs.map((job) => (
              <li key={job.id} aria-label={job.id}>
                <div class="row">
                  <JobState job={job} />
                  <button type="button" class="plain mono id" title="Show the whole payload"
                    onClick={() => setShownId(job.id)}>{job.id}</button>
                  <span class="quiet wrap">{factsText(job)}</span>
                  <span class="spring" />
                  <span class="row">{actionsOf(job)}</span>
                </div>
                <JobContent job={job} />
              </li>
            ))}
          </ul>
        </section>
      )}
      {shownId !== "" && <ShowJob store={store} group={group} id={shownId} actionsOf={actionsOf} onClose={() => setShownId("")} />}
      {target !== null && (
        <DeleteJobs store={store} group={group} target={target} onDone={reload}
          onClose={() => setTarget((open) => (open === target ? null : open))} />
      )}
    </div>
  );
}
