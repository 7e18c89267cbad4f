// One service: its problems, its instances on all hosts with their checks, and its history.
import { useState } from "preact/hooks";
import type { PageProperties } from "../common/page";
import { overlayAddress } from "../common/router";
import { counted } from "../common/words";
import type { InstanceState, Service, ServiceInstance, ServiceStatus } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { useFollowed } from "../parts/follow";
import { HistoryCard } from "../parts/history_card";
import { addressText, Checks, kOpenChecksMax, Tags } from "../parts/instance_parts";
import { Failovers, Problems } from "../parts/problems";
import { availableText, othersText } from "../parts/service_parts";
import { kTones, Since, StatusBadge } from "../parts/status";

/** More instances are shown on request. */
const kShownMax = 200;
const kToneRanks = { error: 0, warning: 1, paused: 2, info: 3, well: 4 };

/** An avoided instance works, but this host sends its requests to others. */
type Listed = ServiceInstance & { isAvoided: boolean };

interface Row extends InstanceState {
  /** Missing if it is no longer registered, as after a crash. */
  listed: Listed | undefined;
}

/** The broken ones first, then those of this host, then by host and id. */
export function instanceRows(states: readonly InstanceState[], listed: readonly Listed[]): Row[] {
  const byKey = new Map(listed.map((each) => [`${each.host_id}/${each.id}`, each]));
  const keyOf = (row: Row) => `${kToneRanks[kTones[row.state]]}${row.listed?.is_own === true ? 0 : 1}${row.host}\n${row.instance}`;
  return states.map((each) => ({ ...each, listed: byKey.get(`${each.host_id}/${each.instance}`) }))
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

async function load(store: OverlayStore, name: string, signal: AbortSignal) {
  const [state, { instances, missing, policy }] = await Promise.all([
    store.request<ServiceStatus>("GET", ["status", "services", name], { signal }),
    store.request<Service>("GET", ["services", name], { signal }),
  ]);
  const listed = [...instances.map((each) => ({ ...each, isAvoided: false })),
    ...missing.map((each) => ({ ...each, isAvoided: each.is_available }))];
  return { state, policy, rows: instanceRows(state.instances, listed) };
}

function Instance({ store, row, isWanted }: { store: OverlayStore; row: Row; isWanted: boolean }) {
  const { listed, state } = row;
  return (
    <li class="instance" aria-label={`${row.instance} on ${row.host}`}>
      <StatusBadge status={state} />
      <span class="wrap">
        <strong>{row.instance}</strong>{listed?.is_external === true ? ", external, checked on " : " on "}
        <a href={overlayAddress(store.name, "members", row.host_id)}>{row.host}</a>
        {row.zone !== undefined && ` in ${row.zone}`}{" "}
        {listed !== undefined && <><span class="mono quiet">{addressText(listed)}</span> <Tags tags={listed.tags} /></>}
      </span>
      <Since store={store} at_ms={row.since_ms} />
      {row.reason !== undefined && <p class="wrap">{row.reason}</p>}
      {listed?.choice !== undefined && <p class="wrap quiet">{listed.isAvoided ? "Avoided" : "Used"} by this host: {listed.choice}</p>}
      {listed?.is_unwatched === true && <p>Its daemon has ended, so nobody checks it now.</p>}
      {listed !== undefined && state !== "lost" && state !== "stopped" && listed.is_unwatched !== true && (
        <Checks store={store} instance={listed} isWanted={isWanted} />
      )}
    </li>
  );
}

function Instances({ store, rows }: { store: OverlayStore; rows: Row[] }) {
  const [shownMax, setShownMax] = useState(kShownMax);
  const left = rows.length - shownMax;
  const opened = rows.filter(({ state, listed }) => listed?.is_own === true || ["failing", "flapping", "warning"].includes(state))
    .slice(0, kOpenChecksMax);
  return (
    <section class="card" aria-labelledby="instances-title">
      <h2 id="instances-title">Instances</h2>
      <ul class="instances">
        {rows.slice(0, shownMax).map((row) => (
          <Instance key={`${row.host_id}/${row.instance}`} store={store} row={row} isWanted={opened.includes(row)} />
        ))}
      </ul>
      {left > 0 && (
        <p class="row">
          {counted(left, "more instance")}
          <button type="button" onClick={() => setShownMax(shownMax + kShownMax)}>Show {Math.min(left, kShownMax)} more</button>
        </p>
      )}
    </section>
  );
}

export default function ServicePage({ store, route: { entry: name } }: PageProperties) {
  const { value, problem } = useFollowed(store, (signal) => load(store, name, signal), [name],
    { events: false, services: [name] });
  const problems = store.status.value?.problems.filter((each) =>
    each.service === name || each.consequences.some(({ service }) => service === name)) ?? [];
  return (
    <div class="sections">
      <div class="row title">
        <h1 class="wrap">{name}</h1>
        {value !== null && value.rows.length > 0 && (
          <p class="row" role="status">
            <StatusBadge status={value.state.state} />
            <span>{availableText(value.state)} available</span><span class="quiet">{othersText(value.state)}</span>
            {value.policy !== undefined && <span class="quiet wrap">policy {value.policy}</span>}
          </p>
        )}
      </div>
      <p class="problem" role="alert">{problem}</p>
      <Problems store={store} problems={problems} isWhole />
      <Failovers store={store} failovers={store.status.value?.failovers.filter(({ service }) => service === name) ?? []} />
      {value === null && problem === "" && <p role="status">Loading …</p>}
      {value?.rows.length === 0 && (
        <p role="status">No instance of this service is registered.{" "}
          <a href={overlayAddress(store.name, "services")}>All services</a></p>
      )}
      {value !== null && value.rows.length > 0 && <Instances store={store} rows={value.rows} />}
      <HistoryCard store={store} subject={name} />
    </div>
  );
}
