// The groups of workers, with their jobs. An overlay without groups shows nothing.
import type { ComponentChildren } from "preact";
import { useLoaded } from "../common/requests";
import { jobsAddress } from "../common/router";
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

function Warning({ text }: { text: ComponentChildren }) {
  return <span class="status tone-warning"><Mark tone="warning" /> {text}</span>;
}

/** Columns that appear only while a group has such jobs or slots. */
const kRareColumns = [
  { title: "Parked", field: "parked", unit: "job" },
  { title: "Overdue", field: "overdue", unit: "slot" },
  { title: "Dropped", field: "dropped", unit: "job" },
] as const;

export function rareColumnsOf(groups: readonly Pick<Group, "parked" | "overdue" | "dropped">[]) {
  return kRareColumns.filter(({ field }) => groups.some((group) => group[field] > 0));
}

function rareCell(overlay: string, group: Group, { field, unit }: (typeof kRareColumns)[number]) {
  if (group[field] === 0) return "none";
  const text = counted(group[field], unit);
  return <Warning text={field === "parked" ? <a href={`${jobsAddress(overlay, group.name)}?state=parked`}>{text}</a> : text} />;
}

function cellsOf(overlay: string, group: Group) {
  const { workers, oldest_age_ms, failing } = group;
  return [
    <a href={jobsAddress(overlay, group.name)} title="Show its jobs">{group.name}</a>,
    group.topic,
    workers === 0 ? <Warning text="none" /> : <>{workers} <span class="quiet">on {hostsText(group.hosts)}</span></>,
    group.waiting.toLocaleString("en"),
    group.running.toLocaleString("en"),
    oldest_age_ms === undefined ? "" : ageText(oldest_age_ms),
    failing === 0 ? "none" : <Warning text={`${counted(failing, "job")}, up to ${group.failures_max} times`} />,
  ];
}

export function GroupsCard({ store }: { store: OverlayStore }) {
  const isNative = store.overlay.value !== null && !store.isGossiperl;
  const { value: groups, problem } = useLoaded(
    async (signal) => (isNative ? (await store.request<GroupList>("GET", ["groups"], { signal })).groups : []),
    [store, isNative], kRefreshMs);
  if (groups === null || groups.length === 0) return null;
  const rare = rareColumnsOf(groups);
  const columns = ["Group", "Topic", "Workers", "Waiting", "Running", "Oldest job", "Failing", ...rare.map(({ title }) => title)];
  const rows = groups.map((group) =>
    [...cellsOf(store.name, group), ...rare.map((column) => rareCell(store.name, group, column))]);
  return (
    <section class="card groups" aria-labelledby="groups-title">
      <h2 id="groups-title">Groups of workers</h2>
      <p class="problem" role="alert">{problem}</p>
      <DataTable label="The groups and their jobs" columns={columns} rows={rows} />
    </section>
  );
}
