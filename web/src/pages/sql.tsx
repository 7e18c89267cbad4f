// One SELECT over the data of this daemon.
import { useState } from "preact/hooks";
import { Form, TextArea } from "../common/form";
import type { PageProperties } from "../common/page";
import { useAction } from "../common/requests";
import type { Table } from "../daemon/openapi";
import { ResultTable } from "../parts/result_table";

const kExamples = {
  "Members by status": "select status, count(*) n from members group by status",
  "The ten longest round trips": "select name, rtt_us, path from members order by rtt_us desc limit 10",
  "Events by topic": "select topic, count(*) n, sum(bytes) bytes from events group by topic order by n desc",
  "Records of all members": "select m.name, r.key, r.value from records r join members m on m.id = r.member",
  "Services that are not available": "select s.name, m.name host, s.status from services s join members m on m.id = s.member " +
    "where not s.is_available",
  "Counters that are not zero": "select name, value from metrics where value > 0 order by name",
};

export default function Sql({ store }: PageProperties) {
  const [sql, setSql] = useState(kExamples["Members by status"]);
  const [table, setTable] = useState<Table | null>(null);
  const { isRunning, problem, run } = useAction();
  const select = (text: string) => {
    setSql(text);
    setTable(null);
    return run(async () => {
      setTable(await store.request<Table>("POST", ["sql"], { body: { sql: text }, isExact: true }));
    });
  };
  return (
    <>
      <h1>SQL</h1>
      <Form class="card stack" onSubmit={() => select(sql)}>
        <TextArea label="One SELECT over members, labels, records, events, metrics, state, services, checks and history" rows={4}
          required spellcheck={false} value={sql} onText={setSql} />
        <div class="row">
          <button type="submit" class="primary" disabled={isRunning}>Run</button>
          {Object.entries(kExamples).map(([title, text]) => (
            <button key={title} type="button" disabled={isRunning}
              onClick={() => void select(text)}>{title}</button>
          ))}
        </div>
        <p class="problem" role="alert">{problem}</p>
      </Form>
      {table !== null && (
        <section class="card" aria-label="Result" aria-live="polite">
          <ResultTable table={table} label="Rows of the result" />
        </section>
      )}
    </>
  );
}
