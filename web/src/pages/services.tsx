// All services of an overlay, with the number of instances that are available.
import { useMemo, useState } from "preact/hooks";
import { TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { go, overlayAddress } from "../common/router";
import { counted } from "../common/words";
import type { ServiceSummary } from "../daemon/openapi";
import { LongTable, type Column } from "../drawing/long_table";
import { useSummaries } from "../parts/follow_services";
import { AvailableCount, Tags } from "../parts/instance_parts";

interface Sort {
  key: string;
  isDown: boolean;
}

/** All words of the search must occur in the name or a tag. */
export function serviceRows(services: readonly ServiceSummary[], text: string, sort: Sort): ServiceSummary[] {
  const words = text.toLowerCase().split(/\s+/);
  const sign = sort.isDown ? -1 : 1;
  const shareOf = ({ available, instances }: ServiceSummary) => available / Math.max(instances, 1);
  const order = (a: ServiceSummary, b: ServiceSummary) => {
    const byKey = sort.key === "available" ? shareOf(a) - shareOf(b) : 0;
    return sign * (byKey === 0 ? (a.name < b.name ? -1 : 1) : byKey);
  };
  return services.filter(({ name, tags }) => {
    const all = `${name} ${tags.join(" ")}`.toLowerCase();
    return words.every((word) => all.includes(word));
  }).sort(order);
}

function columnsOf(overlay: string): Column<ServiceSummary>[] {
  return [
    { key: "name", title: "Name", width: "minmax(0, 2fr)", isSortable: true,
      cell: ({ name }) => <a href={overlayAddress(overlay, "services", name)} title={name}>{name}</a> },
    { key: "available", title: "Available", width: "9.5rem", isSortable: true,
      cell: (service) => <AvailableCount {...service} /> },
    { key: "tags", title: "Tags", width: "minmax(0, 3fr)", isExtra: true, cell: ({ tags }) => <Tags tags={tags} /> },
  ];
}

export default function Services({ store }: PageProperties) {
  const [text, setText] = useState("");
  const [sort, setSort] = useState<Sort>({ key: "name", isDown: false });
  const { services, problem } = useSummaries(store);
  const rows = useMemo(() => serviceRows(services ?? [], text, sort), [services, text, sort]);
  const columns = useMemo(() => columnsOf(store.name), [store.name]);
  const count = services?.length ?? 0;
  const total = counted(count, "service");
  const empty = count > 0 ? "No service matches."
    : "No service is registered. Add one on its host: grapevine service register NAME";
  return (
    <div class="full-height">
      <div class="row title">
        <h1>Services</h1>
        <TextField label="Search" class="quiet" type="search" placeholder="name, tag" value={text} onText={setText} />
        <span class="quiet" role="status">
          {services !== null && (rows.length === count ? total : `${rows.length.toLocaleString("en")} of ${total}`)}
        </span>
      </div>
      <p class="problem" role="alert">{problem}</p>
      <LongTable label="Services" columns={columns} rows={rows} idOf={({ name }) => name} sort={sort}
        onSort={(key) => setSort({ key, isDown: sort.key === key && !sort.isDown })}
        onOpen={({ name }) => go(overlayAddress(store.name, "services", name))}
        empty={services !== null ? empty : problem === "" ? "Loading …" : ""} />
    </div>
  );
}
