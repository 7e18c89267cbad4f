// Sends a query to all members, and shows their answers.
import { useState } from "preact/hooks";
import { Form, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { useAction } from "../common/requests";
import { counted, listOf, microsText, valueText } from "../common/words";
import { may } from "../daemon/session";
import type { QueryResult } from "../daemon/openapi";
import { DataTable } from "../parts/result_table";

/** Every daemon answers these itself. */
const kKnownQueries = ["version", "keys", "clock", "config", "reachability"];

function Answers({ result }: { result: QueryResult }) {
  const rows = [
    ...result.answers.map((answer) => [answer.member.name || answer.member.id, microsText(answer.after_us),
      <span class="mono">{valueText(answer)}</span>]),
    ...[...result.missing, ...result.not_expected].map(({ id, name, reason }) =>
      [name || id, "–", <span class="quiet">{reason.replace(/_/g, " ")}</span>]),
  ];
  return (
    <section class="card" aria-label="Answers" aria-live="polite">
      <p>
        {counted(result.answers.length, "answer")} in {microsText(result.took_us)}
        {result.complete ? "; all members answered." : `; no answer from ${counted(result.missing.length, "member")}.`}
      </p>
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
    const filters = listOf(filter);
    const body = { name, ...(payload === "" ? {} : { payload }), ...(filters.length === 0 ? {} : { filter: filters }) };
    setResult(await store.request<QueryResult>("POST", ["queries"], { body }));
  });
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
          <button type="submit" class="primary" disabled={isRunning || !may("publish")}>{isRunning ? "Asking …" : "Ask"}</button>
        </div>
        <p class="problem" role="alert">{problem}</p>
      </Form>
      {result !== null && <Answers result={result} />}
    </>
  );
}
