// Aggregates: named values that all members compute together, all the time.
import { useState } from "preact/hooks";
import { confirmAndDo } from "../common/dialog";
import { Choice, Form, TextArea, TextField } from "../common/form";
import { attempt } from "../common/notices";
import type { PageProperties } from "../common/page";
import { useLoaded } from "../common/requests";
import { counted } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import type { Aggregate } from "../daemon/openapi";
import { ResultTable } from "../parts/result_table";

const kPollMs = 2_000;
const kFunctions = ["count", "sum", "mean", "min", "max", "p50", "p90", "p99", "top"];

function definitionText({ definition }: Aggregate): string {
  if (definition.sql !== undefined) return definition.sql;
  const by = definition.group_by === undefined ? "" : `, by ${definition.group_by}`;
  return `${definition.function ?? ""} of ${definition.key ?? "members"}${by}`;
}

function DefineForm({ store, defined, onDone }: {
  store: OverlayStore; defined: readonly Aggregate[]; onDone: () => void;
}) {
  const [name, setName] = useState("");
  const [kind, setKind] = useState("count");
  const [key, setKey] = useState("");
  const [groupBy, setGroupBy] = useState("");
  const [sql, setSql] = useState("");
  const define = async () => {
    const body = kind === "sql" ? { sql }
      : { function: kind, ...(key === "" ? {} : { key }), ...(groupBy === "" ? {} : { group_by: groupBy }) };
    const done = `${name} is defined on all members.`;
    const write = () => store.request("PUT", ["aggregates", name], { body }).then(onDone);
    const present = defined.find((each) => each.name === name);
    if (present === undefined) return await attempt(done, write);
    const text = `All members stop computing its present definition: ${definitionText(present)}`;
    return confirmAndDo({ title: `Replace ${name}?`, text, button: "Replace" }, done, write);
  };
  return (
    <Form class="card stack" aria-label="Define an aggregate" onSubmit={define}>
      <h2>Define an aggregate</h2>
      <div class="row bottom">
        <TextField label="Name" required value={name} onText={setName} />
        <Choice label="Function" value={kind} onChoose={setKind}
          options={[...kFunctions.map((each) => [each, each] as const), ["sql", "SQL"]]} />
        {kind !== "sql" && (
          <>
            <TextField label="Key of the records" required={kind !== "count"} value={key} onText={setKey} />
            <TextField label="By label" value={groupBy} onText={setGroupBy} />
          </>
        )}
        <button type="submit" class="primary">Define</button>
      </div>
      {kind === "sql" && (
        <TextArea label="One SELECT" rows={3} required spellcheck={false} value={sql} onText={setSql} />
      )}
    </Form>
  );
}

function remove(store: OverlayStore, name: string, onDone: () => void): void {
  const question = { title: `Remove ${name}?`, text: "All members stop computing it.", button: "Remove" };
  confirmAndDo(question, `${name} is removed.`, () => store.request("DELETE", ["aggregates", name]).then(onDone));
}

export default function Aggregates({ store }: PageProperties) {
  const { value, problem, again } = useLoaded(() =>
    store.request<{ aggregates: Aggregate[] }>("GET", ["aggregates"], { isExact: true }),
  [store], kPollMs);
  return (
    <>
      <h1>Aggregates</h1>
      {may("admin") && (
        <DefineForm store={store} defined={value?.aggregates ?? []} onDone={again} />
      )}
      <p class="problem" role="alert">{problem}</p>
      {value?.aggregates.length === 0 && <p>There are no aggregates yet.</p>}
      <div class="two-columns">
        {value?.aggregates.map((each) => (
          <section key={each.name} class="card" aria-label={`Aggregate ${each.name}`}>
            <div class="row">
              <h2>{each.name}</h2><span class="quiet wrap">{definitionText(each)}</span><span class="spring" />
              {may("admin") && (
                <button type="button" class="danger" aria-label={`Remove ${each.name}`}
                  onClick={() => remove(store, each.name, again)}>Remove …</button>
              )}
            </div>
            {each.state === "failed" && <p class="problem">{each.error}</p>}
            {each.state === "waiting" ? <p class="quiet">Not computed yet.</p>
              : <ResultTable table={each} label={`Rows of ${each.name}`} />}
            {each.lacking !== undefined && each.lacking > 0 && (
              <p class="quiet">{counted(each.lacking, "member")} without this key.</p>
            )}
          </section>
        ))}
      </div>
    </>
  );
}
