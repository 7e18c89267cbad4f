// What is wrong with the daemon or with what it looks after, and how to end it.
import { useLoaded } from "../common/requests";
import { momentText } from "../common/words";
import { request } from "../daemon/client";
import type { Condition, Info } from "../daemon/openapi";
import { Mark } from "./status";

const kPollMs = 5_000;

function ConditionItem({ condition }: { condition: Condition }) {
  return (
    <li>
      <span class={`status tone-${condition.severity}`}><Mark tone={condition.severity} /> {condition.text}</span>
      {condition.subject !== undefined && <> ({condition.subject})</>}
      <span class="quiet">, since {momentText(condition.since_ms)}. {condition.cure}</span>
    </li>
  );
}

/** Those of the daemon and of this overlay; of all overlays if it names none. */
export function conditionsOf(conditions: Condition[], overlay: string): Condition[] {
  return conditions.filter(({ subject = "" }) =>
    overlay === "" || subject === "" || subject === overlay || subject.startsWith(`${overlay}/`));
}

/** Nothing while all is well. */
export function Conditions({ overlay = "" }: { overlay?: string }) {
  const { value } = useLoaded(() => request<Info>("GET", "/v1/info"), [], kPollMs);
  const conditions = conditionsOf(value?.conditions ?? [], overlay);
  if (conditions.length === 0) return null;
  return (
    <section class="card" aria-labelledby="conditions-title">
      <h2 id="conditions-title">This daemon needs attention</h2>
      <ul class="conditions" aria-live="polite">
        {conditions.map((each) => <ConditionItem key={`${each.name} ${each.subject ?? ""}`} condition={each} />)}
      </ul>
    </section>
  );
}
