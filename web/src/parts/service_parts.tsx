// Services as a whole: how many of their instances work.
import { overlayAddress } from "../common/router";
import { counted } from "../common/words";
import type { ServiceState } from "../daemon/openapi";
import { kTones, Mark } from "./status";

/** The overview shows no more; the page Services has all. */
const kTilesMax = 12;
/** With more instances, a bar has one piece per state. */
const kPipsMax = 24;

const kOthers = ["failing", "crashed", "lost", "flapping", "starting", "drained"] as const;
const kRanks: Record<ServiceState["state"], number> = { down: 0, short: 1, degraded: 2, idle: 3, ok: 4 };

function totalOf(service: ServiceState): number {
  return kOthers.reduce((sum, state) => sum + service[state], service.available);
}

/** For sorting: the worst first, then by name. */
export function byTrouble(a: ServiceState, b: ServiceState): number {
  return kRanks[a.state] - kRanks[b.state] || (a.name < b.name ? -1 : 1);
}

export function availableText(service: ServiceState): string {
  return `${service.available.toLocaleString("en")} of ${totalOf(service).toLocaleString("en")}`;
}

/** "2 failing, 1 drained, needs 3"; empty if there is nothing to say. */
export function othersText(service: ServiceState): string {
  const others = kOthers.filter((state) => service[state] > 0).map((state) => `${service[state]} ${state}`);
  return [...others, ...(service.needs > 0 ? [`needs ${service.needs}`] : [])].join(", ");
}

function Pips({ service }: { service: ServiceState }) {
  const parts = [{ tone: "well", count: service.available },
    ...kOthers.map((state) => ({ tone: kTones[state], count: service[state] }))].filter(({ count }) => count > 0);
  const pieces = totalOf(service) > kPipsMax ? parts
    : parts.flatMap(({ tone, count }) => Array.from({ length: count }, () => ({ tone, count: 1 })));
  return (
    <span class="pips" aria-hidden="true">
      {pieces.map(({ tone, count }, index) => <span key={index} class={`tone-${tone}`} style={{ flexGrow: count }} />)}
    </span>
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
      <ul>
        {[...services].sort(byTrouble).slice(0, kTilesMax).map((service) => (
          <li key={service.name}>
            <Mark tone={kTones[service.state]} label={service.state} />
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
