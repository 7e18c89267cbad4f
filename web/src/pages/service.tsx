// One service: its problems, its availability, its instances on all hosts with their checks, and its history.
import { useState } from "preact/hooks";
import { TextField } from "../common/form";
import type { PageProperties } from "../common/page";
import { filter, overlayAddress } from "../common/router";
import { counted } from "../common/words";
import type { InstanceState, Service, ServiceInstance, ServiceStatus } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { AvailabilityCard } from "../parts/availability";
import { ValueChoice } from "../parts/filters";
import { useFollowed } from "../parts/follow";
import { HistoryCard } from "../parts/history_card";
import { addressText, Checks, kOpenChecksMax, Tags } from "../parts/instance_parts";
import { Failovers, Problems, problemsOf } from "../parts/problems";
import { availableText, othersText, stateOf } from "../parts/service_parts";
import { kTones, Since, StatusBadge } from "../parts/status";

/** More instances are shown on request. */
const kShownMax = 200;
/** Rarer pairs of metadata are shown only at their instances. */
const kPairsMax = 12;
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

function pairsOf({ listed }: Row): string[] {
  return Object.entries(listed?.metadata ?? {}).map(([key, value]) => `${key}=${value}`);
}

/** The most frequent pairs of metadata, such as "version=2", with their numbers of instances. */
export function commonPairs(rows: readonly Row[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const pair of rows.flatMap(pairsOf)) counts.set(pair, (counts.get(pair) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1]).slice(0, kPairsMax).sort((a, b) => (a[0] < b[0] ? -1 : 1));
}

/** All words must occur in the id, the host, a tag or the metadata. */
function matches(row: Row, text: string): boolean {
  const all = [row.instance, row.host, ...row.listed?.tags ?? [], ...pairsOf(row)].join(" ").toLowerCase();
  return text.toLowerCase().split(/\s+/).every((word) => all.includes(word));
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
        {listed !== undefined && (
          <>
            <span class="mono quiet">{addressText(listed)}</span> <span class="quiet">weight {listed.weight}</span>{" "}
            <Tags tags={listed.tags} /> <Tags tags={pairsOf(row)} />
          </>
        )}
      </span>
      <Since store={store} at_ms={row.since_ms} />
      {row.reason !== undefined && <p class="wrap">{row.reason}</p>}
      {listed?.choice !== undefined && <p class="wrap quiet">{listed.isAvoided ? "Avoided" : "Used"} by this host: {listed.choice}</p>}
      {listed?.is_unwatched === true && <p>Its daemon has ended, so only its readers check it now.</p>}
      {listed !== undefined && state !== "lost" && state !== "stopped" && listed.is_unwatched !== true && (
        <Checks store={store} instance={listed} isWanted={isWanted} />
      )}
    </li>
  );
}

function Instances({ store, all }: { store: OverlayStore; all: Row[] }) {
  const [text, setText] = filter("search");
  const [pair, setPair] = filter("metadata");
  const [[wantedState], [zone]] = [filter("state"), filter("zone")];
  const found = all.filter((row) => ["", row.state].includes(wantedState) && ["", row.zone].includes(zone) && matches(row, text));
  const rows = found.filter((row) => pair === "" || pairsOf(row).includes(pair));
  const pairs = new Map(all.length > 1 ? commonPairs(found) : []);
  if (pair !== "") pairs.set(pair, rows.length);
  const [shownMax, setShownMax] = useState(kShownMax);
  const left = rows.length - shownMax;
  const opened = rows.filter(({ state, listed }) => listed?.is_own === true || ["failing", "flapping", "warning"].includes(state))
    .slice(0, kOpenChecksMax);
  return (
    <section class="card" aria-labelledby="instances-title">
      <div class="row title">
        <h2 id="instances-title">Instances</h2>
        <span class="quiet" role="status">{rows.length < all.length && `${rows.length} of ${counted(all.length, "instance")}`}</span>
        <span class="spring" />
        {(all.length > 1 || text + wantedState + zone !== "") && (
          <>
            <TextField label="Search" class="quiet" type="search" placeholder="host, tag, metadata" value={text} onText={setText} />
            <ValueChoice label="State" name="state" values={all.map((row) => row.state)} />
            <ValueChoice label="Zone" name="zone" values={all.map((row) => row.zone ?? "")} />
          </>
        )}
      </div>
      {pairs.size > 0 && (
        <div class="row pairs" role="group" aria-label="Instances by their most frequent metadata">
          {[...pairs].map(([each, count]) => (
            <button key={each} type="button" aria-pressed={each === pair} onClick={() => setPair(each === pair ? "" : each)}>
              {each} <strong>× {count}</strong>
            </button>
          ))}
        </div>
      )}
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
  const problems = problemsOf(store.status.value?.problems ?? [], name);
  const isKnown = value !== null && (value.rows.length > 0 || value.state.state !== "idle");
  return (
    <div class="sections">
      <div class="row title">
        <h1 class="wrap">{name}</h1>
        {isKnown && (
          <p class="row" role="status">
            <StatusBadge status={stateOf(value.state)} />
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
        <p role="status">No instance of this service is registered.{isKnown && " It is still expected."}{" "}
          <a href={overlayAddress(store.name, "services")}>All services</a></p>
      )}
      {isKnown && <AvailabilityCard key={value.state.name} store={store} service={value.state} />}
      {value !== null && value.rows.length > 0 && <Instances store={store} all={value.rows} />}
      <HistoryCard store={store} subject={name} hasKeys={false} />
    </div>
  );
}
