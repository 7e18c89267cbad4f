// All members as a table that the reader can search, filter and sort.
import { useMemo } from "preact/hooks";
import { Choice, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { choiceFilter, filter, go, overlayAddress, sortFilter } from "../common/router";
import { ageText, counted, microsText } from "../common/words";
import { kStatuses, type KnownMember, type Status } from "../daemon/members";
import { LongTable, type Column } from "../drawing/long_table";
import { ZoneChoice } from "../parts/filters";
import { HostBadge, useTroubledHosts } from "../parts/host_trouble";
import { memberRows, type SortKey } from "../parts/member_rows";
import { useVersions, type Versions } from "../parts/versions";

function columnsOf(overlay: string, zoneLabel: string, troubled: ReadonlySet<string>,
                   versions: Versions): Column<KnownMember>[] {
  return [
    {
      key: "name", title: "Name", width: "2fr", isSortable: true,
      cell: (member) => (
        <a href={overlayAddress(overlay, "members", member.id)}>{member.name}{member.is_self ? " (this member)" : ""}</a>
      ),
    },
    { key: "status", title: "Status", width: troubled.size > 0 ? "12.5rem" : "7rem", isSortable: true,
      cell: (member) => <HostBadge member={member} troubled={troubled} /> },
    ...(zoneLabel === "" ? [] : [{ key: "zone", title: "Zone", width: "1fr",
      cell: (member: KnownMember) => member.labels[zoneLabel] }]),
    { key: "since", title: "For", width: "5rem", isNumber: true, isSortable: true,
      cell: (member) => ageText(Date.now() - member.since_ms) },
    { key: "rtt", title: "Round trip", width: "8.5rem", isNumber: true, isSortable: true, isExtra: true,
      cell: (member) => (member.rtt_us === undefined ? "–"
        : `${member.is_rtt_measured === true ? "" : "~"}${microsText(member.rtt_us)}`) },
    { key: "path", title: "Path", width: "6rem", isExtra: true, cell: (member) => member.path ?? "" },
    { key: "address", title: "Address", width: "2fr", isSortable: true, isExtra: true,
      cell: (member) => <span class="mono">{member.addresses[0] ?? ""}</span> },
    { key: "version", title: "Version", width: "6.5rem", isSortable: true, isExtra: true,
      cell: (member) => versions.get(member.id) ?? "–" },
    { key: "role", title: "Role", width: "1fr", isSortable: true, isExtra: true, cell: (member) => member.role ?? "–" },
    { key: "labels", title: "Labels", width: "2fr", isExtra: true,
      cell: (member) => Object.entries(member.labels).map(([key, value]) => `${key}=${value}`).join(" ") },
  ];
}

export default function Members({ store }: PageProperties) {
  const [text, setText] = filter("search");
  const [status, setStatus] = choiceFilter<Status | "" | "troubled">("status", ["", "troubled", ...kStatuses]);
  const [zone] = filter("zone");
  const { sort, onSort } = sortFilter<SortKey>(["name", "status", "rtt", "since", "address", "version", "role"]);
  const { zoneLabel } = store;
  const version = store.membersVersion.value;
  const { troubled, problem } = useTroubledHosts(store);
  const { versions, note } = useVersions(store);
  const rows = useMemo(() => {
    const members = [...store.table.members.values()].filter(({ labels }) => zone === "" || labels[zoneLabel] === zone)
      .filter(({ id }) => status !== "troubled" || troubled.has(id));
    return memberRows(members, { text, status: status === "troubled" ? "alive" : status, sort: sort.key, isDown: sort.isDown },
      versions);
  }, [version, text, status, zone, zoneLabel, troubled, versions, sort.key, sort.isDown]);
  // New columns draw all rows again: once a second, for the ages.
  const columns = useMemo(() => columnsOf(store.name, zoneLabel, troubled, versions),
    [store.name, zoneLabel, troubled, versions, store.samplesVersion.value]);
  const total = counted(store.table.members.size, "member");
  return (
    <div class="full-height">
      <div class="row title">
        <h1>Members</h1>
        <TextField label="Search" class="quiet" type="search" placeholder="name, address, label, id" value={text}
          onText={setText} />
        <Choice<typeof status> label="Status" class="quiet" value={status} onChoose={setStatus}
          options={[["", "all"], ...kStatuses.map((each) => [each, each] as const), ["troubled", "alive, has problems"]]} />
        <ZoneChoice store={store} />
        <span class="quiet" role="status">
          {rows.length === store.table.members.size ? total : `${rows.length.toLocaleString("en")} of ${total}`}
        </span>
      </div>
      <p class="problem" role="alert">{problem}</p>
      {note !== "" && <p class="quiet">{note}</p>}
      <LongTable label="Members" columns={columns} rows={rows} idOf={(member) => member.id} sort={sort}
        onSort={onSort}
        onOpen={(member) => go(overlayAddress(store.name, "members", member.id))}
        empty={store.isLoaded.value ? "No member matches." : "Loading …"} />
    </div>
  );
}
