// All members as a table that the reader can search, filter and sort.
import { useMemo } from "preact/hooks";
import { Choice, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { choiceFilter, filter, go, overlayAddress, sortFilter } from "../common/router";
import { ageText, counted, microsText } from "../common/words";
import { kStatuses, type KnownMember, type Status } from "../daemon/members";
import { LongTable, type Column } from "../drawing/long_table";
import { memberRows, type SortKey } from "../parts/member_rows";
import { StatusBadge } from "../parts/status";

function columnsOf(overlay: string, zoneLabel: string): Column<KnownMember>[] {
  return [
    {
      key: "name", title: "Name", width: "2fr", isSortable: true,
      cell: (member) => (
        <a href={overlayAddress(overlay, "members", member.id)}>{member.name}{member.is_self ? " (this member)" : ""}</a>
      ),
    },
    { key: "status", title: "Status", width: "7rem", isSortable: true,
      cell: (member) => <StatusBadge status={member.status} /> },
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
    { key: "life", title: "Incarnation", width: "9rem", isNumber: true, isSortable: true, isExtra: true,
      cell: (member) => member.incarnation },
    { key: "labels", title: "Labels", width: "2fr", isExtra: true,
      cell: (member) => Object.entries(member.labels).map(([key, value]) => `${key}=${value}`).join(" ") },
  ];
}

export default function Members({ store }: PageProperties) {
  const [text, setText] = filter("search");
  const [status, setStatus] = choiceFilter<Status | "">("status", ["", ...kStatuses]);
  const [zone, setZone] = filter("zone");
  const { sort, onSort } = sortFilter<SortKey>(["name", "status", "rtt", "since", "address", "life"]);
  const { zoneLabel } = store;
  const version = store.membersVersion.value;
  const zones = useMemo(() => [...new Set([...store.table.members.values()].map(({ labels }) => labels[zoneLabel] ?? ""))]
    .filter((each) => each !== "").sort(), [version, zoneLabel]);
  const rows = useMemo(() => {
    const members = [...store.table.members.values()].filter(({ labels }) => zone === "" || labels[zoneLabel] === zone);
    return memberRows(members, { text, status, sort: sort.key, isDown: sort.isDown });
  }, [version, text, status, zone, zoneLabel, sort.key, sort.isDown]);
  // New columns draw all rows again: once a second, for the ages.
  const columns = useMemo(() => columnsOf(store.name, zoneLabel), [store.name, zoneLabel, store.samplesVersion.value]);
  const total = counted(store.table.members.size, "member");
  return (
    <div class="full-height">
      <div class="row title">
        <h1>Members</h1>
        <TextField label="Search" class="quiet" type="search" placeholder="name, address, label, id" value={text}
          onText={setText} />
        <Choice<Status | ""> label="Status" class="quiet" value={status} onChoose={setStatus}
          options={[["", "all"], ...kStatuses.map((each) => [each, each] as const)]} />
        {(zones.length > 0 || zone !== "") && (
          <Choice label="Zone" class="quiet" value={zone} onChoose={setZone}
            options={[["", "all"], ...zones.map((each) => [each, each] as const)]} />
        )}
        <span class="quiet" role="status">
          {rows.length === store.table.members.size ? total : `${rows.length.toLocaleString("en")} of ${total}`}
        </span>
      </div>
      <LongTable label="Members" columns={columns} rows={rows} idOf={(member) => member.id} sort={sort}
        onSort={onSort}
        onOpen={(member) => go(overlayAddress(store.name, "members", member.id))}
        empty={store.isLoaded.value ? "No member matches." : "Loading …"} />
    </div>
  );
}
