import type { ComponentChildren } from "preact";
import { ageText, counted } from "../common/words";
import type { Table } from "../daemon/openapi";

/** An answer can have 10,000 rows. */
const kShownRowsMax = 1_000;

/** A table that scrolls by itself if it is large. */
export function DataTable({ label, columns, rows }: {
  label: string; columns: readonly string[]; rows: readonly (readonly ComponentChildren[])[];
}) {
  return (
    <div class="table-frame" tabIndex={0} role="region" aria-label={label}>
      <table class="result">
        <thead><tr>{columns.map((column, index) => <th key={index} scope="col">{column}</th>)}</tr></thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={index}>
              {row.map((value, column) => (
                <td key={column} class={typeof value === "number" ? "number" : "wrap"}>
                  {value === null ? <span class="quiet">null</span> : value}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The result of a SELECT or of an aggregate. */
export function ResultTable({ table, label }: { table: Table; label: string }) {
  const rows = table.rows.slice(0, kShownRowsMax);
  return (
    <>
      <DataTable label={label} columns={table.columns} rows={rows} />
      <p class="quiet">
        {counted(table.rows.length, "row")}, {ageText(table.age_ms)} old
        {table.rows.length > rows.length && `; only the first ${kShownRowsMax.toLocaleString("en")} are shown`}
        {table.is_truncated && `; incomplete: ${table.cut ?? "the daemon left out some rows"}`}
      </p>
    </>
  );
}
