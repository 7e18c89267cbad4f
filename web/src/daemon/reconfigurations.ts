// What renderers announce: docs/reference/render.md.
import type { StreamItem } from "./openapi";

export const kReconfigurationTopics = ["render.template.*", "render.handler.*"];
export const kReconfigurationsMax = 200;
/** A renderer sends no longer texts. */
export const kAnnouncedTextMax = 1_024;

export interface Reconfiguration {
  id: string;
  at_ms: number;
  publisher: string;
  /** Of the template or handler. */
  name: string;
  host: string;
  action: string;
  cause: string;
}

/** Null for other items: everybody can publish anything to these topics. */
export function reconfigurationOf(item: StreamItem): Reconfiguration | null {
  if (item.type !== "event") return null;
  let fields: Record<string, unknown> | null;
  try {
    fields = JSON.parse(item.payload ?? "") as Record<string, unknown> | null;
  } catch {
    return null;
  }
  const isText = (value: unknown): value is string => typeof value === "string" && value.length <= kAnnouncedTextMax;
  const { host, action, cause } = fields ?? {};
  if (!isText(host) || !isText(action) || !isText(cause)) return null;
  const name = item.topic.slice(item.topic.lastIndexOf(".") + 1);
  return { id: item.id, at_ms: item.published_at_ms, publisher: item.publisher, name, host, action, cause };
}

export interface Reconfigurations {
  /** Newest first. */
  rows: Reconfiguration[];
  isComplete: boolean;
}

/** A restarted daemon delivers events again; each is listed once. */
export function withItems(before: Reconfigurations, items: StreamItem[], lost: number): Reconfigurations {
  const all = [...before.rows, ...items.flatMap((item) => reconfigurationOf(item) ?? [])];
  const rows = [...new Map(all.map((row) => [row.id, row])).values()].sort((a, b) => b.at_ms - a.at_ms);
  const hasLoss = lost > 0 || rows.length > kReconfigurationsMax || items.some(({ type }) => type === "gap" || type === "missed");
  return { rows: rows.slice(0, kReconfigurationsMax), isComplete: before.isComplete && !hasLoss };
}
