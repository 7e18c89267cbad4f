// Sends a query to all members, and shows their answers.
import { useState } from "preact/hooks";
import { Form, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { useAction } from "../common/requests";
import { counted, listOf, microsText, valueText } from "../common/words";
import { may } from "../daemon/session";
import type { QueryResult, QueryWithout } from "../daemon/openapi";
import { DataTable } from "../parts/result_table";

/** Every daemon answers these itself. */
const kKnownQueries = ["version", "keys", "clock", "config", "reachability"];

/** Why a member has not answered, in the words of `grapevine query`. */
const kReasons: Record<QueryWithout["reason"], string> = {
  silent: "did not answer in time",
  gone: "died or left meanwhile",
  abandoned: "its application ended without an answer",
  busy: "too many queries wait there",
  too_large: "the answers together are too large",
  unreadable: "its answer is unreadable",
  filtered: "the filter does not match it",
  not_served: "no application there answers to this name",
};

function outcomeText({ answers, missing, not_expected, took_us }: QueryResult): string {
  if (answers.length + missing.length === 0) {
    const reasons = new Set(not_expected.map(({ reason }) => reason));
    if (!reasons.has("not_served")) return "No answer: the filter matches no member.";
    const where = reasons.has("filtered") ? " on the members that match the filter" : "";
    return `No answer: no application answers to this name${where}.`;
  }
  const parts = [`${counted(answers.length, "answer")} in ${microsText(took_us)}`];
  if (missing.length > 0) parts.push(`no answer from ${counted(missing.length, "member")}`);
  if (not_expected.length > 0) {
    parts.push(`${counted(not_expected.length, "member")} need not answer`);
  }
  return `${parts.join("; ")}${parts.length === 1 ? "; all members answered" : ""}.`;
}

function Answers({ result }: { result: QueryResult }) {
  const rows = [
    ...result.answers.map((answer) => [answer.member.name || answer.member.id, microsText(answer.after_us),
      <span class="mono">{valueText(answer)}</span>]),
    ...[...result.missing, ...result.not_expected].map(({ id, name, reason }) =>
      [name || id, "–", <span class="quiet">{kReasons[reason]}</span>]),
  ];
  return (
    <section class="card" aria-label="Answers" aria-live="polite">
      <p>{outcomeText(result)}</p>
      <DataTable label="Rows of answers" columns={["Member", "After", "Answer"]} rows={rows} />
    </section>
  );
}

export default function Queries({ store }: PageProperties) {
  const [name, setName] = useState("version");
  const [payload, setPayload] = useState("");
  const [filter, setFilter] = useState("");
  const [result, setResult] = useState<QueryResult | null>(null);
  const { isRunning, problem, run } = useAction();
  const ask = () => run(async () => {
    setResult(null);
    const filters = listOf(filter);
    const body = { name, ...(payload === "" ? {} : { payload }), ...(filters.length === 0 ? {} : { filter: filters }) };
    setResult(await store.request<QueryResult>("POST", ["queries"], { body }));
  });
  if (!may("publish")) {
    return <><h1>Queries</h1><p>A read-only login cannot send queries.</p></>;
  }
  return (
    <>
      <h1>Queries</h1>
      <Form class="card stack" onSubmit={ask}>
        <p class="quiet">
          Every daemon answers {kKnownQueries.join(", ")}. Applications can answer other queries.
        </p>
        <div class="row bottom">
          <TextField label="Name" required list="known-queries" value={name} onText={setName} />
          <datalist id="known-queries">{kKnownQueries.map((each) => <option key={each} value={each} />)}</datalist>
          <TextField label="Payload" value={payload} onText={setPayload} />
          <TextField label="Only members with these labels" placeholder="rack=r1 dc!=ams" value={filter} onText={setFilter} />
          <button type="submit" class="primary" disabled={isRunning}>
            {isRunning ? "Asking …" : "Ask"}
          </button>
        </div>
        <p class="problem" role="alert">{problem}</p>
      </Form>
      {result !== null && <Answers result={result} />}
    </>
  );
}
