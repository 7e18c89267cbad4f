// One member: its problems, services, facts, record and history.
import { confirmAndDo } from "../common/dialog";
import type { PageProperties } from "../common/page";
import { useLoaded } from "../common/requests";
import { go, overlayAddress } from "../common/router";
import { ageText, microsText, momentText } from "../common/words";
import { Problem } from "../daemon/client";
import type { KnownMember } from "../daemon/members";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import type { RoundTrip, Topology } from "../daemon/openapi";
import { HistoryCard } from "../parts/history_card";
import { HostBadge, useTroubledHosts } from "../parts/host_trouble";
import { Drains, Problems } from "../parts/problems";
import { RecordCard } from "../parts/record_card";
import { ServicesCard } from "../parts/services_card";
import { StatusBadge } from "../parts/status";

/** Which members observe a member, and which ones it observes. */
export function observersOf(topology: Topology, id: string): { by: string[]; of: string[] } {
  const own = topology.members.findIndex((member) => member.id === id);
  const idAt = (index = -1) => topology.members[index]?.id ?? "";
  return {
    by: topology.links.filter(([, to]) => to === own).map(([from]) => idAt(from)),
    of: topology.links.filter(([from]) => from === own).map(([, to]) => idAt(to)),
  };
}

export function roundTripText(trip: Partial<RoundTrip>): string {
  const parts: string[] = [];
  if (trip.measured_us !== undefined) {
    const age = trip.measured_age_ms === undefined ? "" : ` ${ageText(trip.measured_age_ms)} ago`;
    parts.push(`${microsText(trip.measured_us)} measured${age}`);
  }
  if (trip.estimated_us !== undefined) {
    const error = trip.error_percent === undefined ? "" : ` (± ${trip.error_percent} %)`;
    parts.push(`${microsText(trip.estimated_us)} estimated by coordinates${error}`);
  }
  return parts.length === 0 ? "not known" : parts.join("; ");
}

async function roundTrip(store: OverlayStore, member: KnownMember, signal: AbortSignal): Promise<string> {
  const self = [...store.table.members.values()].find((each) => each.is_self);
  if (self === undefined || member.is_self) return "";
  try {
    const query = { from: self.id, to: member.id };
    return roundTripText(await store.request<RoundTrip>("GET", ["rtt"], { query, signal }));
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return "not known";
    throw error;
  }
}

function Links({ store, title, ids }: { store: OverlayStore; title: string; ids: string[] }) {
  return (
    <>
      <dt>{title}</dt>
      <dd>
        {ids.length === 0 ? "no member" : ids.map((id) => (
          <a key={id} class="inline" href={overlayAddress(store.name, "members", id)}>
            {store.table.members.get(id)?.name ?? id}
          </a>
        ))}
      </dd>
    </>
  );
}

function Facts({ store, member }: { store: OverlayStore; member: KnownMember }) {
  const trip = useLoaded((signal) => roundTrip(store, member, signal), [store, member.id]);
  const topology = store.topology.value;
  const observers = topology === null || topology.links.length === 0 ? null : observersOf(topology, member.id);
  return (
    <section class="card" aria-labelledby="facts-title">
      <h2 id="facts-title">Facts</h2>
      <dl class="facts">
        <dt>Id</dt><dd><code>{member.id}</code></dd>
        <dt>Status</dt>
        <dd><StatusBadge status={member.status} /> since {momentText(member.since_ms)}</dd>
        <dt>Incarnation</dt><dd>{member.incarnation}</dd>
        <dt>Addresses</dt><dd class="mono">{member.addresses.join(", ")}</dd>
        <dt>Labels</dt>
        <dd>{Object.entries(member.labels).map(([key, value]) => (
          <span key={key} class="label">{key}={value}</span>))}</dd>
        {!member.is_self && (
          <>
            <dt>Path</dt><dd>{member.path ?? "unknown"}</dd>
            <dt>Round trip</dt><dd>{trip.value ?? trip.problem}</dd>
          </>
        )}
        {observers !== null && (
          <>
            <Links store={store} title="Observed by" ids={observers.by} />
            <Links store={store} title="Observes" ids={observers.of} />
          </>
        )}
      </dl>
    </section>
  );
}

function forget(store: OverlayStore, { id, name }: KnownMember): void {
  const question = {
    title: `Forget ${name}?`,
    text: `All hosts forget ${name} (${id}) and retire it: its instances leave all lists, ` +
      "and its warning and alerts end. If the member still runs, it appears again.",
    button: "Forget",
  };
  confirmAndDo(question, `${name} is forgotten.`, async () => {
    await store.request("DELETE", ["members", id]);
    go(overlayAddress(store.name, "members"));
  });
}

export default function MemberPage({ store, route }: PageProperties) {
  void store.membersVersion.value;
  const member = store.table.members.get(route.entry) ??
    [...store.table.members.values()].find((each) => each.name === route.entry);
  const status = store.status.value;
  const { troubled, problem } = useTroubledHosts(store);
  const isHere = ({ host, host_id }: { host: string; host_id: string }) =>
    (member === undefined ? [host, host_id].includes(route.entry) : host_id === member.id);
  const problems = status?.problems.filter(({ details }) => details.some(isHere)) ?? [];
  if (member === undefined) {
    // The problems and the history of a member outlast its entry in the list.
    const name = problems[0]?.details.find(isHere)?.host ?? route.entry;
    return (
      <div class="sections">
        <h1 class="wrap">{name}</h1>
        <p role="status">{store.isLoaded.value ? "This daemon lists no such member." : "Loading …"}{" "}
          <a href={overlayAddress(store.name, "members")}>All members</a></p>
        <Problems store={store} problems={problems} isWhole />
        {store.isLoaded.value && <HistoryCard store={store} subject={name} />}
      </div>
    );
  }
  const canForget = may("admin") && !store.isGossiperl &&
    (member.status === "dead" || member.status === "left");
  return (
    <div class="sections">
      <div class="row title">
        <h1 class="wrap">{member.name}{member.is_self ? " (this member)" : ""}</h1>
        <HostBadge member={member} troubled={troubled} />
        {member.labels[store.zoneLabel] !== undefined && <span class="quiet">in {member.labels[store.zoneLabel]}</span>}
        <span class="spring" />
        {canForget && (
          <button type="button" class="danger" onClick={() => forget(store, member)}>Forget …</button>
        )}
      </div>
      <p class="problem" role="alert">{problem}</p>
      <Problems store={store} problems={problems} isWhole />
      <Drains store={store} drains={status?.drains.filter(isHere) ?? []} />
      {status !== null && <ServicesCard key={`services of ${member.id}`} store={store} member={member} />}
      <HistoryCard store={store} subject={member.name} />
      <div class="two-columns">
        <Facts store={store} member={member} />
        <RecordCard key={member.id} store={store} member={member} />
      </div>
    </div>
  );
}
