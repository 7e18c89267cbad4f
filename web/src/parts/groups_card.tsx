// The groups of workers, with their jobs. An overlay without groups shows nothing.
import { useLoaded } from "../common/requests";
import { ageText, counted } from "../common/words";
import type { Group, GroupList } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { DataTable } from "./result_table";
import { Mark } from "./status";

const kRefreshMs = 2_000;
/** The hosts that one row names. */
export const kHostsMax = 3;

export function hostsText(hosts: readonly { name: string }[]): string {
  const names = hosts.slice(0, kHostsMax).map((host) => host.name).join(", ");
  return hosts.length > kHostsMax ? `${names}, and ${hosts.length - kHostsMax} more` : names;
}

function Warning({ text }: { text: string }) {
  return <span class="status tone-warning"><Mark tone="warning" /> {text}</span>;
}

function cellsOf(group: Group, hasDrops: boolean) {
  const { workers, oldest_age_ms, failing, dropped } = group;
  return [
    group.name,
    group.topic,
    workers === 0 ? <Warning text="none" /> : <>{workers} <span class="quiet">on {hostsText(group.hosts)}</span></>,
    group.waiting.toLocaleString("en"),
    group.running.toLocaleString("en"),
    oldest_age_ms === undefined ? "" : ageText(oldest_age_ms),
    failing === 0 ? "none" : <Warning text={`${counted(failing, "job")}, up to ${group.failures_max} times`} />,
    ...(hasDrops ? [dropped === 0 ? "none" : <Warning text={counted(dropped, "job")} />] : []),
  ];
}

export function GroupsCard({ store }: { store: OverlayStore }) {
  const isNative = store.overlay.value !== null && !store.isGossiperl;
  const { value: groups, problem } = useLoaded(
    async (signal) => (isNative ? (await store.request<GroupList>("GET", ["groups"], { signal })).groups : []),
    [store, isNative], kRefreshMs);
  if (groups === null || groups.length === 0) return null;
  const hasDrops = groups.some((group) => group.dropped > 0);
  const columns = ["Group", "Topic", "Workers", "Waiting", "Running", "Oldest job", "Failing", ...(hasDrops ? ["Dropped"] : [])];
  return (
    <section class="card groups" aria-labelledby="groups-title">
      <h2 id="groups-title">Groups of workers</h2>
      <p class="problem" role="alert">{problem}</p>
      <DataTable label="The groups and their jobs" columns={columns} rows={groups.map((group) => cellsOf(group, hasDrops))} />
    </section>
  );
}
