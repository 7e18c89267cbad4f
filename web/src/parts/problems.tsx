// What is wrong, since when, why, and what to do. Also what operators have taken out on purpose, and failovers.
import { useId, useState } from "preact/hooks";
import { confirmAndDo } from "../common/dialog";
import { jobsAddress, overlayAddress } from "../common/router";
import { counted, momentText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { Drain, Failover, OverlayProblem } from "../daemon/openapi";
import { may } from "../daemon/session";
import { Mark, Since } from "./status";

/** More problems are shown on request, so that the history stays within reach. */
const kShownFirst = 10;

/** The page that explains a problem: that of its group or service, of its first host, or the list of members. */
export function causeAddress(overlay: string, { id, kind, service, zone, details }: OverlayProblem): string {
  const group = /^condition:group_job_(?:failing|slow):(.+)$/.exec(id)?.[1];
  if (group !== undefined) return jobsAddress(overlay, group);
  if (id.startsWith("condition:group_")) return overlayAddress(overlay, "events");
  if (service !== undefined) return overlayAddress(overlay, "services", service);
  const members = overlayAddress(overlay, "members");
  if (kind === "zone_unreachable") return `${members}?zone=${encodeURIComponent(zone ?? "")}`;
  const isOfSeveral = kind === "isolated" || (kind === "member_dead" && details.length > 1);
  return isOfSeveral ? `${members}?sort=status` : overlayAddress(overlay, "members", details[0]?.host_id);
}

/** The problems of a service, and those that affect it. */
export function problemsOf(problems: readonly OverlayProblem[], name: string): OverlayProblem[] {
  return problems.filter((each) => each.service === name || each.consequences.some(({ service }) => service === name));
}

/** The dismissal of a problem of hosts retires them. */
function dismiss(store: OverlayStore, { id, text, service }: OverlayProblem): void {
  const ask = () => store.request("POST", ["status", "dismissals"], { body: { problem: id } });
  if (service === undefined) {
    confirmAndDo({ title: "Retire these hosts?", button: "Retire",
      text: `"${text}" is removed from the list on all hosts. No host expects these hosts any more, until they return.` },
    "The hosts are retired.", ask);
    return;
  }
  confirmAndDo({ title: "Dismiss this problem?", button: "Dismiss",
    text: `"${text}" is removed from the list on all hosts. Its crashed instances are deregistered. The problem stays in the history.` },
  "The problem is dismissed.", ask);
}

/** The service of a problem that lasts until the service has an instance again, or is retired. */
function missedService(store: OverlayStore, { kind, service }: OverlayProblem): string | undefined {
  const tally = store.status.value?.services.find(({ name }) => name === service);
  const isMissed = kind === "service_short" || (kind === "service_crashed" && (tally?.needs ?? 0) > 0);
  return isMissed && tally?.available === 0 ? service : undefined;
}

function retire(store: OverlayStore, service: string): void {
  confirmAndDo({ title: `Retire ${service}?`, button: "Retire",
    text: `No host expects ${service} any more, until it is registered again. Its alerts end.` },
  `${service} is retired.`, () => store.request("POST", ["retirements"], { body: { names: [service], kind: "service" } }));
}

/** Each command of a cure is selected with one click. */
function Cure({ text }: { text: string }) {
  // Both groups stay in the result, so every third part is a command.
  const parts = text.split(/(^|: )(grapevine [^;,]*)(?=;|$)/);
  return (
    <p class="cure">
      {text !== "" && <span class="visually-hidden">What to do: </span>}
      {parts.map((part, index) => (index % 3 === 2 ? <code key={index}>{part}</code> : part))}
    </p>
  );
}

function Details({ overlay, problem: { id, absorbed = [], details, count } }: { overlay: string; problem: OverlayProblem }) {
  return (
    <ul class="details">
      {details.map(({ host, host_id, instance, reason, since_ms }) => (
        <li key={`${host_id} ${instance ?? ""}`}>
          {instance !== undefined && `${instance} on `}<a href={overlayAddress(overlay, "members", host_id)}>{host}</a>{" "}
          <span class="quiet">since {momentText(since_ms)}</span>
          <pre>{reason}</pre>
        </li>
      ))}
      {count > details.length && <li class="quiet">and {(count - details.length).toLocaleString("en")} more</li>}
      <li class="quiet">Incident <code>{id}</code>{absorbed.length > 0 && `, with ${counted(absorbed.length, "other symptom")}`}</li>
    </ul>
  );
}

function ProblemItem({ store, problem, isWhole }: { store: OverlayStore; problem: OverlayProblem; isWhole: boolean }) {
  const [isOpen, setOpen] = useState(false);
  const titleId = useId();
  const { severity, consequences } = problem;
  const missed = missedService(store, problem);
  return (
    <li class={isOpen || isWhole ? "fault" : "fault short"} aria-labelledby={titleId}>
      <Mark tone={severity} label={severity} />
      <div class="line">
        <h3 id={titleId}><a href={causeAddress(store.name, problem)}>{problem.text}</a></h3>
        {problem.is_due === true && <span class="label due" title="It has lasted long enough to page somebody.">alert due</span>}
        <Since store={store} at_ms={problem.since_ms} />
      </div>
      <p class="why">{problem.reason}</p>
      {consequences.length > 0 && (
        <ul class="consequences" aria-label="Consequences">
          {consequences.map(({ text, severity, service }) => (
            <li key={text} class={`tone-${severity}`}>
              <Mark tone={severity} label={severity} />{" "}
              {service === undefined ? text : <a href={overlayAddress(store.name, "services", service)}>{text}</a>}
            </li>
          ))}
        </ul>
      )}
      <div class="line">
        <Cure text={problem.cure} />
        <span class="tools">
          {problem.is_dismissable && may("publish") && (
            <button type="button" class="plain" aria-describedby={titleId} onClick={() => dismiss(store, problem)}>
              {problem.service === undefined ? "Retire …" : "Dismiss …"}
            </button>
          )}
          {missed !== undefined && may("admin") && (
            <button type="button" class="plain" aria-describedby={titleId} onClick={() => retire(store, missed)}>Retire …</button>
          )}
          <button type="button" class="plain" aria-describedby={titleId} aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}>Details</button>
        </span>
      </div>
      {isOpen && <Details overlay={store.name} problem={problem} />}
    </li>
  );
}

/**
 * Renders nothing without problems. `total` is the number of all problems, of which the daemon may
 * list only a part. Unless `isWhole`, a long reason is cut until the reader opens the details.
 */
export function Problems({ store, problems, total = 0, isWhole = false }: {
  store: OverlayStore; problems: readonly OverlayProblem[]; total?: number; isWhole?: boolean;
}) {
  const [isExpanded, setExpanded] = useState(false);
  if (problems.length === 0) return null;
  const shown = isExpanded ? problems : problems.slice(0, kShownFirst);
  return (
    <section class="card problems" aria-labelledby="problems-title">
      <h2 id="problems-title" class="visually-hidden">Problems</h2>
      <ol>{shown.map((each) => <ProblemItem key={each.id} store={store} problem={each} isWhole={isWhole} />)}</ol>
      {shown.length < problems.length && (
        <p><button type="button" onClick={() => setExpanded(true)}>Show {counted(problems.length - shown.length, "more problem")}</button></p>
      )}
      {total > problems.length && <p class="quiet">{counted(total - problems.length, "more problem is", "more problems are")} not listed.</p>}
    </section>
  );
}

export function Drains({ store, drains }: { store: OverlayStore; drains: readonly Drain[] }) {
  if (drains.length === 0) return null;
  return (
    <section class="card drains" aria-labelledby="drains-title">
      <h2 id="drains-title">Drained on purpose</h2>
      <ul>
        {drains.map(({ host, host_id, service, instance, reason, since_ms }) => (
          <li key={`${host_id} ${instance ?? ""}`}>
            <Mark tone="paused" />
            {service === undefined
              ? <a href={overlayAddress(store.name, "members", host_id)}>All services on {host}</a>
              : <a href={overlayAddress(store.name, "services", service)}>{instance ?? service} on {host}</a>}
            {reason !== "" && <p>{reason}</p>}
            <Since store={store} at_ms={since_ms} />
          </li>
        ))}
      </ul>
    </section>
  );
}

export function Failovers({ store, failovers }: { store: OverlayStore; failovers: readonly Failover[] }) {
  if (failovers.length === 0) return null;
  return (
    <section class="card drains" aria-labelledby="failovers-title">
      <h2 id="failovers-title">Failovers of this host</h2>
      <ul>
        {failovers.map(({ service, reason, since_ms }) => (
          <li key={service}>
            <Mark tone="warning" />
            <a href={overlayAddress(store.name, "services", service)}>{service}</a>
            <p>{reason}</p>
            <Since store={store} at_ms={since_ms} />
          </li>
        ))}
      </ul>
    </section>
  );
}
