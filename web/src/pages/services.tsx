// All services of an overlay, with the number of instances that are available.
import { useMemo } from "preact/hooks";
import { TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { filter, go, overlayAddress, sortFilter } from "../common/router";
import { counted } from "../common/words";
import type { ServiceList, ServiceState } from "../daemon/openapi";
import { LongTable, type Column } from "../drawing/long_table";
import { useFollowed } from "../parts/follow";
import { Tags } from "../parts/instance_parts";
import { availableText, byTrouble, othersText } from "../parts/service_parts";
import { StatusBadge } from "../parts/status";

type Row = ServiceState & { tags: string[] };

/** All words of the search must occur in the name or a tag. */
export function serviceRows(services: readonly Row[], text: string, sort: { key: "state" | "name"; isDown: boolean }): Row[] {
  const words = text.toLowerCase().split(/\s+/);
  const order = (a: Row, b: Row) => (sort.key === "state" ? byTrouble(a, b) : a.name < b.name ? -1 : 1);
  return services.filter(({ name, tags }) => {
    const all = `${name} ${tags.join(" ")}`.toLowerCase();
    return words.every((word) => all.includes(word));
  }).sort((a, b) => (sort.isDown ? order(b, a) : order(a, b)));
}

function columnsOf(overlay: string): Column<Row>[] {
  return [
    { key: "name", title: "Name", width: "minmax(0, 2fr)", isSortable: true,
      cell: ({ name }) => <a href={overlayAddress(overlay, "services", name)} title={name}>{name}</a> },
    { key: "state", title: "State", width: "8.5rem", isSortable: true, cell: ({ state }) => <StatusBadge status={state} /> },
    { key: "available", title: "Available", width: "8rem", cell: availableText },
    { key: "others", title: "Others", width: "minmax(0, 2fr)", isExtra: true, cell: othersText },
    { key: "tags", title: "Tags", width: "minmax(0, 2fr)", isExtra: true, cell: ({ tags }) => <Tags tags={tags} /> },
  ];
}

export default function Services({ store }: PageProperties) {
  const [text, setText] = filter("search");
  const { sort, onSort } = sortFilter(["state", "name"]);
  const states = store.status.value?.services;
  const { value: list, problem } = useFollowed(store,
    (signal) => store.request<ServiceList>("GET", ["services"], { signal }), [], { events: false, services: ["*"] });
  const rows = useMemo(() => {
    const tags = new Map(list?.services.map((each) => [each.name, each.tags]));
    return serviceRows(states?.map((each) => ({ ...each, tags: tags.get(each.name) ?? [] })) ?? [], text, sort);
  }, [states, list, text, sort.key, sort.isDown]);
  const columns = useMemo(() => columnsOf(store.name), [store.name]);
  const count = states?.length ?? 0;
  const total = counted(count, "service");
  const empty = count > 0 ? "No service matches."
    : "No service is registered. Add one on its host: grapevine service register NAME";
  return (
    <div class="full-height">
      <div class="row title">
        <h1>Services</h1>
        <TextField label="Search" class="quiet" type="search" placeholder="name, tag" value={text} onText={setText} />
        <span class="quiet" role="status">
          {states !== undefined && (rows.length === count ? total : `${rows.length.toLocaleString("en")} of ${total}`)}
        </span>
      </div>
      <p class="problem" role="alert">{problem}</p>
      <LongTable label="Services" columns={columns} rows={rows} idOf={({ name }) => name} sort={sort} onSort={onSort}
        onOpen={({ name }) => go(overlayAddress(store.name, "services", name))}
        empty={states !== undefined ? empty : problem === "" ? "Loading …" : ""} />
    </div>
  );
}
