// The services on the host of a member.
import { overlayAddress } from "../common/router";
import type { KnownMember } from "../daemon/members";
import type { ServiceInstance } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { select } from "../daemon/sql";
import { useFollowed } from "./follow";
import { addressText, Checks, kOpenChecksMax } from "./instance_parts";
import { kTones, Since, StatusBadge, type State } from "./status";

/** The routes of services list by name, so this asks the table `services`. */
async function load(store: OverlayStore, member: string, signal: AbortSignal) {
  const { rows } = await select(store, `select id, name, address, port, status, status_age_ms, weight from services
    where member = ? order by is_available, name, id`, [member], signal);
  return rows.map(([id, name, address, port, status, age_ms, weight]) => ({
    id: String(id), name: String(name), address: String(address), port: Number(port), weight: Number(weight),
    status: status as ServiceInstance["status"], since_ms: store.now() - Number(age_ms),
  }));
}

/** What a host said last about an instance does not count once the host is gone. */
export function shownStatus(status: ServiceInstance["status"], host: KnownMember["status"]): State {
  return host === "dead" ? "lost" : host === "left" ? "stopped" : status === "maintenance" ? "drained" : status;
}

export function ServicesCard({ store, member }: { store: OverlayStore; member: KnownMember }) {
  const { value: instances, problem } = useFollowed(store, (signal) => load(store, member.id, signal), [member.id],
    { events: false, services: ["*"] });
  const isGone = member.status === "dead" || member.status === "left";
  return (
    <section class="card" aria-labelledby="services-title">
      <h2 id="services-title">Services</h2>
      <p class="problem" role="alert">{problem}</p>
      {instances?.length === 0 && <p class="quiet">No service is registered on this host.</p>}
      <ul class="instances">
        {instances?.map((instance, index) => (
          <li key={instance.id} class="instance">
            <StatusBadge status={shownStatus(instance.status, member.status)} />
            <span class="wrap">
              <a href={overlayAddress(store.name, "services", instance.name)}><strong>{instance.name}</strong></a>{" "}
              {instance.id !== instance.name && instance.id} <span class="mono quiet">{addressText(instance)}</span>{" "}
              <span class="quiet">weight {instance.weight}</span>
            </span>
            {!isGone && <Since store={store} at_ms={instance.since_ms} />}
            {!isGone && (
              <Checks store={store} instance={{ ...instance, host: member.name, is_own: member.is_self }}
                isWanted={index < kOpenChecksMax && ["error", "warning"].includes(kTones[instance.status])} />
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
