// Questions that no other route answers with one request.
import type { SqlValue, Table } from "./openapi";
import type { OverlayStore } from "./overlay_store";

export function select(store: OverlayStore, sql: string, parameters: SqlValue[], signal: AbortSignal): Promise<Table> {
  return store.request<Table>("POST", ["sql"], { body: { sql, parameters }, signal });
}
