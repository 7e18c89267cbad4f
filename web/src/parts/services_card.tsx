// The services on the host of a member.
import { overlayAddress } from "../common/router";
import { addressText, instanceKey } from "../daemon/instances";
import type { KnownMember } from "../daemon/members";
import type { OverlayStore } from "../daemon/overlay_store";
import type { ServiceInstance, Table } from "../daemon/openapi";
import { useInstances } from "./follow_services";
import { StatusSince } from "./instance_parts";

const kColumns = "id, name, address, port, status, status_age_ms, is_available";

/** The routes of services list by name, so this asks the table `services`. */
async function load(store: OverlayStore, member: KnownMember, signal: AbortSignal): Promise<ServiceInstance[]> {
  const sql = `select ${kColumns} from services where member = '${member.id.replaceAll("'", "''")}'`;
  const { rows } = await store.request<Table>("POST", ["sql"], { body: { sql }, signal });
  return rows.map(([id, name, address, port, status, age, isAvailable]) => ({
    id: String(id), name: String(name), address: String(address), port: Number(port), tags: [],
    status: status as ServiceInstance["status"], status_age_ms: Number(age), is_available: isAvailable === 1,
    host: member.name, host_id: member.id, is_own: member.is_self,
    metadata: {}, weight: 1, host_status: member.status, labels: member.labels,
  }));
}

export function ServicesCard({ store, member }: { store: OverlayStore; member: KnownMember }) {
  const { instances, problem } = useInstances(store, {
    service: "*", load: (signal) => load(store, member, signal), isWanted: ({ host_id }) => host_id === member.id,
  }, [member.id]);
  void store.samplesVersion.value; // Once a second, for the ages.
  return (
    <section class="card" aria-labelledby="services-title">
      <h2 id="services-title">Services</h2>
      <p class="problem" role="alert">{problem}</p>
      {instances?.length === 0 && <p class="quiet">No service is registered on this host.</p>}
      <ul class="instances of-member">
        {instances?.map((instance) => (
          <li key={instanceKey(instance)}>
            <a class="wrap" href={overlayAddress(store.name, "services", instance.name)}>{instance.name}</a>
            <StatusSince instance={instance} />
            <span class="wrap">{instance.id === instance.name ? "" : instance.id}</span>
            <span class="wrap mono">{addressText(instance)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
