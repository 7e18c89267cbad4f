// All services of an overlay, with the number of instances that are available, and their outages.
import { useMemo } from "preact/hooks";
import { Choice, TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { choiceFilter, filter, go, overlayAddress, sortFilter } from "../common/router";
import { counted } from "../common/words";
import type { ServiceList, ServiceState } from "../daemon/openapi";
import { lengthOf, loadOutageLog, type Availability } from "../daemon/outages";
import type { OverlayStore } from "../daemon/overlay_store";
import { select } from "../daemon/sql";
import { LongTable, type Column } from "../drawing/long_table";
import { outagesText, serviceAvailability, Strip, StripLegend } from "../parts/availability";
import { chosenSpanMs, SpanChoice, ZoneChoice } from "../parts/filters";
import { useFollowed } from "../parts/follow";
import { Tags } from "../parts/instance_parts";
import { availableText, byTrouble, kServiceStates, othersText, stateOf } from "../parts/service_parts";
import { StatusBadge } from "../parts/status";

type Row = ServiceState & { tags: string[]; availability?: Availability | null };

const downtimeOf = ({ availability }: Row) => lengthOf(availability?.down ?? []);
const kOrders = {
  state: byTrouble,
  name: (a: Row, b: Row) => (a.name < b.name ? -1 : 1),
  outages: (a: Row, b: Row) => downtimeOf(b) - downtimeOf(a) || byTrouble(a, b),
};

/** All words of the search must occur in the name or a tag. */
export function serviceRows(services: readonly Row[], text: string,
                            sort: { key: keyof typeof kOrders; isDown: boolean }): Row[] {
  const words = text.toLowerCase().split(/\s+/);
  const order = kOrders[sort.key];
  return services.filter(({ name, tags }) => {
    const all = `${name} ${tags.join(" ")}`.toLowerCase();
    return words.every((word) => all.includes(word));
  }).sort((a, b) => (sort.isDown ? order(b, a) : order(a, b)));
}

/** The services that have an instance in this zone, whether it works or not. */
async function loadZone(store: OverlayStore, zone: string, signal: AbortSignal) {
  if (zone === "") return null;
  const { rows, is_truncated } = await select(store,
    "select distinct name from services where member in (select member from labels where key = ? and value = ?)",
    [store.zoneLabel, zone], signal);
  return { zone, names: new Set(rows.map(([name]) => String(name))), isCut: is_truncated };
}

function columnsOf(overlay: string): Column<Row>[] {
  return [
    { key: "name", title: "Name", width: "minmax(0, 2fr)", isSortable: true,
      cell: ({ name }) => <a href={overlayAddress(overlay, "services", name)} title={name}>{name}</a> },
    { key: "state", title: "State", width: "8.5rem", isSortable: true, cell: (row) => <StatusBadge status={stateOf(row)} /> },
    { key: "available", title: "Available", width: "8rem", cell: availableText },
    { key: "strip", title: "Availability", width: "minmax(0, 3fr)", isExtra: true,
      cell: ({ availability }) => availability && <Strip availability={availability} /> },
    { key: "outages", title: "Outages", width: "13rem", isSortable: true, isExtra: true,
      cell: ({ availability }) => availability && <span class={availability.outages.length > 0 ? "" : "quiet"}>{outagesText(availability)}</span> },
    { key: "others", title: "Others", width: "minmax(0, 2fr)", isExtra: true, cell: othersText },
    { key: "tags", title: "Tags", width: "minmax(0, 1.5fr)", isExtra: true, cell: ({ tags }) => <Tags tags={tags} /> },
  ];
}

export default function Services({ store }: PageProperties) {
  const [text, setText] = filter("search");
  const [state, setState] = choiceFilter("state", ["", ...kServiceStates]);
  const [zone] = filter("zone");
  const { sort, onSort } = sortFilter(["state", "name", "outages"]);
  const span_ms = chosenSpanMs();
  const { services: states, problems = [] } = store.status.value ?? {};
  const { value: list, problem: listProblem } = useFollowed(store,
    (signal) => store.request<ServiceList>("GET", ["services"], { signal }), [], { events: false, services: ["*"] });
  const { value: log, problem: logProblem } = useFollowed(store,
    async (signal) => (store.status.value === null ? null : await loadOutageLog(store, "", signal)), [states === undefined]);
  const { value: inZone, problem: zoneProblem } = useFollowed(store,
    (signal) => loadZone(store, zone, signal), [zone, store.zoneLabel]);
  const problem = listProblem || logProblem || zoneProblem;
  const isLoaded = states !== undefined && zone === (inZone?.zone ?? "");
  const services = useMemo(() => {
    const tags = new Map(list?.services.map((each) => [each.name, each.tags]));
    return (isLoaded ? states : []).filter(({ name }) => inZone?.names.has(name) ?? true).map((each) => ({
      ...each, tags: tags.get(each.name) ?? [], availability: log && serviceAvailability(log, each, problems, span_ms),
    }));
  }, [isLoaded, states, list, log, inZone, span_ms]);
  const inState = (wanted: typeof state) => services.filter((each) => wanted === "" || stateOf(each) === wanted);
  const rows = useMemo(() => serviceRows(inState(state), text, sort), [services, state, text, sort.key, sort.isDown]);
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
        <Choice<typeof state> label="State" class="quiet" value={state} onChoose={setState}
          options={[["", "all"], ...kServiceStates.map((each) => [each, `${each} (${inState(each).length})`] as const)]} />
        <ZoneChoice store={store} />
        <SpanChoice />
        <span class="quiet" role="status">
          {isLoaded && (rows.length === count ? total : `${rows.length.toLocaleString("en")} of ${total}`)}
          {inZone?.isCut === true && "; this zone has more than can be listed"}
        </span>
        <span class="spring" />
        <StripLegend />
      </div>
      <p class="problem" role="alert">{problem}</p>
      <LongTable label="Services" columns={columns} rows={rows} idOf={({ name }) => name} sort={sort} onSort={onSort}
        onOpen={({ name }) => go(overlayAddress(store.name, "services", name))}
        empty={isLoaded ? empty : problem === "" ? "Loading …" : ""} />
    </div>
  );
}
