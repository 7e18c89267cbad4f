// When each service was down, according to the history of this daemon.
import type { History, HistoryEntry } from "./openapi";
import type { OverlayStore } from "./overlay_store";
import { select } from "./sql";

/** About 200 kB. At the limit, the time before the oldest change is unknown. */
export const kChangesMax = 4_000;

export interface Period {
  from_ms: number;
  /** Infinity while it lasts. */
  to_ms: number;
}

export type Change = Required<Pick<HistoryEntry, "at_ms" | "last_at_ms" | "event" | "service">>;

export interface OutageLog {
  now_ms: number;
  /** The daemon did not run, reached no other member, or no longer has the entries. Oldest first. */
  unknown: Period[];
  /** By service, oldest first. An outage whose start is no longer recorded begins at 0. */
  outages: Map<string, Period[]>;
}

export interface Outage extends Period {
  /** Its length without the time that is unknown. */
  seen_ms: number;
  isPartlyUnknown: boolean;
}

export interface Availability extends Period {
  /** All other time is unknown. */
  up: Period[];
  down: Period[];
  /** Those that overlap the period, with their whole length. Newest first. */
  outages: Outage[];
}

export function lengthOf(periods: readonly Period[]): number {
  return periods.reduce((sum, { from_ms, to_ms }) => sum + to_ms - from_ms, 0);
}

const byStart = (a: Period, b: Period) => a.from_ms - b.from_ms;

/** The parts of a period outside the gaps, which are sorted and may overlap. */
function without({ from_ms, to_ms }: Period, gaps: readonly Period[]): Period[] {
  const parts: Period[] = [];
  let start_ms = from_ms;
  for (const gap of [...gaps, { from_ms: to_ms, to_ms }]) {
    const end_ms = Math.min(gap.from_ms, to_ms);
    if (start_ms < end_ms) parts.push({ from_ms: start_ms, to_ms: end_ms });
    start_ms = Math.max(start_ms, gap.to_ms);
  }
  return parts;
}

function addChange(periods: Period[], { event, at_ms }: Change): Period[] {
  const last = periods.at(-1);
  if (event === "down" || event === "opened") {
    if (last?.to_ms !== Infinity) periods.push({ from_ms: at_ms, to_ms: Infinity });
  } else if (last === undefined) periods.push({ from_ms: 0, to_ms: at_ms });
  else last.to_ms = at_ms;
  return periods;
}

/** `changes`, newest first, are outages, absences of the daemon, and the incidents of its isolation. */
export function outageLogOf(changes: readonly Change[], complete_since_ms: number, now_ms: number): OutageLog {
  const unknown = [{ from_ms: 0, to_ms: Math.max(complete_since_ms, changes[kChangesMax]?.last_at_ms ?? 0) }];
  const isolations: Period[] = [];
  const outages = new Map<string, Period[]>();
  for (const change of changes.slice(0, kChangesMax).reverse()) {
    const { event, service } = change;
    if (event === "down" || event === "up") outages.set(service, addChange(outages.get(service) ?? [], change));
    else if (event === "opened" || event === "closed") addChange(isolations, change);
    else unknown.push({ from_ms: change.at_ms, to_ms: change.last_at_ms });
  }
  return { now_ms, unknown: [...unknown, ...isolations].sort(byStart), outages };
}

/** Of one service, or of all if `service` is empty. */
export async function loadOutageLog(store: OverlayStore, service: string, signal: AbortSignal): Promise<OutageLog> {
  // The route of the history cannot select one incident, and its entries are four times as large.
  const { rows } = await select(store, `select at, last_at, event, service from history
    where kind = 'away' or (kind = 'incident' and name = 'isolated') or (kind = 'outage' and ? in ('', service))
    order by at desc limit ${kChangesMax + 1}`, [service], signal);
  const { complete_since_ms, now_ms } = await store.request<History>("GET", ["history"], { query: { limit: 1 }, signal });
  const changes = rows.map(([at, last_at, event, name]) => ({
    at_ms: Number(at), last_at_ms: Number(last_at), event: event as Change["event"], service: String(name),
  }));
  // The history has an incident only once it is due.
  const isolated_ms = store.status.value?.problems.find(({ kind }) => kind === "isolated")?.since_ms;
  if (isolated_ms !== undefined) changes.unshift({ at_ms: isolated_ms, last_at_ms: isolated_ms, event: "opened", service: "" });
  return outageLogOf(changes, complete_since_ms, now_ms);
}

/**
 * The last `span_ms` of a service. If it is down now, `trouble_ms` is the earliest time at which that
 * may have begun: the history lacks an outage in its first seconds, and after its entry has expired.
 */
export function availabilityOf(log: OutageLog, service: string, span_ms: number, trouble_ms?: number): Availability {
  const whole = { from_ms: log.now_ms - span_ms, to_ms: log.now_ms };
  const periods = (log.outages.get(service) ?? []).filter(({ to_ms }) => to_ms > whole.from_ms);
  const seenOf = ({ from_ms, to_ms }: Period, start_ms: number) =>
    without({ from_ms: Math.max(from_ms, start_ms), to_ms: Math.min(to_ms, log.now_ms) }, log.unknown);
  const outages = periods.map((period) => {
    const seen_ms = lengthOf(seenOf(period, 0));
    return { ...period, seen_ms, isPartlyUnknown: seen_ms < Math.min(period.to_ms, log.now_ms) - period.from_ms };
  });
  const gaps = [...log.unknown, ...periods];
  const last_ms = periods.at(-1)?.to_ms ?? 0;
  if (trouble_ms !== undefined && last_ms !== Infinity) {
    gaps.push({ from_ms: Math.max(trouble_ms, last_ms), to_ms: Infinity });
    outages.push({ from_ms: 0, to_ms: Infinity, seen_ms: 0, isPartlyUnknown: true });
  }
  return { ...whole, up: without(whole, gaps.sort(byStart)), down: periods.flatMap((each) => seenOf(each, whole.from_ms)),
    outages: outages.reverse() };
}
