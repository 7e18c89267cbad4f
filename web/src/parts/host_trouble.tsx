// Hosts that are alive, but have a broken service or another problem.
import { useMemo } from "preact/hooks";
import type { KnownMember } from "../daemon/members";
import type { OverlayProblem, OverlayStatus } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { select } from "../daemon/sql";
import { useFollowed } from "./follow";
import { Mark, StatusBadge } from "./status";

/** These stay listed for a moment after their hosts have returned. */
const kSilences: OverlayProblem["kind"][] = ["member_dead", "zone_unreachable", "isolated"];

/** A status names only 200 problems, and 20 hosts of each. This finds the other hosts with broken instances. */
async function loadUnnamed(store: OverlayStore, status: OverlayStatus | null, signal: AbortSignal): Promise<string[]> {
  if (status === null) return [];
  const { problems, problem_count, services } = status;
  if (problem_count === problems.length && problems.every(({ count, details }) => count <= details.length)) return [];
  const broken = new Set(services
    .filter(({ failing, crashed, flapping, warning = 0 }) => failing + crashed + flapping + warning > 0)
    .map(({ name }) => name));
  const { rows } = await select(store,
    "select distinct member, name from services where status in ('critical', 'flapping', 'warning')", [], signal);
  return rows.filter(([, name]) => broken.has(String(name))).map(([member]) => String(member));
}

/** The ids of these hosts. The set is replaced only when they change, because the graph is then laid out again. */
export function useTroubledHosts(store: OverlayStore): { troubled: ReadonlySet<string>; problem: string } {
  const { value: unnamed, problem } = useFollowed(store, (signal) => loadUnnamed(store, store.status.value, signal), []);
  const named = store.status.value?.problems.filter(({ kind }) => !kSilences.includes(kind))
    .flatMap(({ details }) => details.map(({ host_id }) => host_id));
  const ids = new Set([...named ?? [], ...unnamed ?? []].sort());
  return { troubled: useMemo(() => ids, [[...ids].join()]), problem };
}

export function HostBadge({ member, troubled }: { member: KnownMember; troubled: ReadonlySet<string> }) {
  if (member.status !== "alive" || !troubled.has(member.id)) return <StatusBadge status={member.status} />;
  return <span class="status tone-warning"><Mark tone="warning" /> alive, has problems</span>;
}
