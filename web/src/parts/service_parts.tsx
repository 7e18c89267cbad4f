// Services as a whole: how many of their instances work.
import { overlayAddress } from "../common/router";
import { counted } from "../common/words";
import type { ServiceState } from "../daemon/openapi";
import { kTones, Mark, StatusBadge } from "./status";

/** The overview shows no more; the page Services has all. */
const kTilesMax = 12;
/** With more instances, a bar has one piece per state. */
const kPipsMax = 24;

const kOthers = ["failing", "crashed", "lost", "flapping", "starting", "drained"] as const;
/** The worst first. */
export const kServiceStates = ["down", "short", "degraded", "warning", "idle", "ok"] as const;

/** The daemon calls a service ok while its checks only warn. */
export function stateOf({ state, warning = 0 }: ServiceState): (typeof kServiceStates)[number] {
  return state === "ok" && warning > 0 ? "warning" : state;
}

function totalOf(service: ServiceState): number {
  return kOthers.reduce((sum, state) => sum + service[state], service.available + (service.standby ?? 0));
}

/** For sorting: the worst first, then by name. */
export function byTrouble(a: ServiceState, b: ServiceState): number {
  return kServiceStates.indexOf(stateOf(a)) - kServiceStates.indexOf(stateOf(b)) || (a.name < b.name ? -1 : 1);
}

export function availableText(service: ServiceState): string {
  if (totalOf(service) === 0) return "no instance";
  return `${service.available.toLocaleString("en")} of ${totalOf(service).toLocaleString("en")}`;
}

/** "2 failing, 1 drained, needs 3"; empty if there is nothing to say. */
export function othersText(service: ServiceState): string {
  const others = kOthers.filter((state) => service[state] > 0).map((state) => `${service[state]} ${state}`);
  if ((service.standby ?? 0) > 0) others.push(`${service.standby} standby`);
  if ((service.warning ?? 0) > 0) others.push(`${service.warning} with a warning`);
  if (totalOf(service) === 0 && service.state === "down") others.push("expected");
  return [...others, ...(service.needs > 0 ? [`needs ${service.needs}`] : [])].join(", ");
}

function Pips({ service }: { service: ServiceState }) {
  const { available, warning = 0 } = service;
  const parts = [{ tone: "well", count: available - warning }, { tone: "warning", count: warning },
    ...kOthers.map((state) => ({ tone: kTones[state], count: service[state] }))].filter(({ count }) => count > 0);
  const pieces = totalOf(service) > kPipsMax ? parts
    : parts.flatMap(({ tone, count }) => Array.from({ length: count }, () => ({ tone, count: 1 })));
  return (
    <span class="pips" aria-hidden="true">
      {pieces.map(({ tone, count }, index) => <span key={index} class={`tone-${tone}`} style={{ flexGrow: count }} />)}
    </span>
  );
}

function StateCounts({ overlay, services }: { overlay: string; services: readonly ServiceState[] }) {
  return (
    <p class="row counts">
      {kServiceStates.map((state) => {
        const count = services.filter((each) => stateOf(each) === state).length;
        return count > 0 && (
          <a key={state} href={`${overlayAddress(overlay, "services")}?state=${state}`}><StatusBadge status={state} count={count} /></a>
        );
      })}
    </p>
  );
}

export function ServiceTiles({ overlay, services }: { overlay: string; services: readonly ServiceState[] }) {
  if (services.length === 0) return null;
  return (
    <section class="card tiles" aria-labelledby="tiles-title">
      <div class="row">
        <h2 id="tiles-title">Services</h2>
        <span class="spring" />
        {services.length > kTilesMax && <a href={overlayAddress(overlay, "services")}>All {counted(services.length, "service")}</a>}
      </div>
      {services.length > kTilesMax && <StateCounts overlay={overlay} services={services} />}
      <ul>
        {[...services].sort(byTrouble).slice(0, kTilesMax).map((service) => (
          <li key={service.name}>
            <Mark tone={kTones[stateOf(service)]} label={stateOf(service)} />
            <span>
              <a href={overlayAddress(overlay, "services", service.name)}>{service.name}</a>{" "}
              <span class="quiet">{othersText(service)}</span>
            </span>
            <span class="number">{availableText(service)}</span>
            <Pips service={service} />
          </li>
        ))}
      </ul>
    </section>
  );
}
