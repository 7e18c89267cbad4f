// One service: its instances, and the checks of those on the host of this daemon.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { PageProperties } from "../common/page";
import { overlayAddress } from "../common/router";
import { counted } from "../common/words";
import { instanceKey, type KnownInstance } from "../daemon/instances";
import type { OverlayStore } from "../daemon/overlay_store";
import type { ServiceInstance } from "../daemon/openapi";
import { useInstances } from "../parts/follow_services";
import { AvailableCount, InstanceLine } from "../parts/instance_parts";
import { OwnInstance } from "../parts/own_instance";

/** More instances of other hosts are shown on request. */
const kShownMax = 200;
/** The checks of more instances are loaded when the reader opens them: each needs a request. */
const kOpenMax = 5;

async function load(store: OverlayStore, name: string, signal: AbortSignal): Promise<ServiceInstance[]> {
  const { instances, missing } = await store.request<{ instances: ServiceInstance[]; missing: ServiceInstance[] }>(
    "GET", ["services", name], { signal });
  return [...instances, ...missing];
}

function Folded({ label, children }: { label: string; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary aria-label={label}>Checks and actions</summary>
      {isOpen && <div class="stack">{children}</div>}
    </details>
  );
}

function OwnInstances({ store, instances }: { store: OverlayStore; instances: KnownInstance[] }) {
  return (
    <section class="group" aria-labelledby="own-title">
      <h2 id="own-title">On this host</h2>
      {instances.map((instance) => (
        <article key={instanceKey(instance)} class="card stack" aria-label={instance.id}>
          <InstanceLine overlay={store.name} instance={instance} />
          {instances.length <= kOpenMax ? <OwnInstance store={store} instance={instance} /> : (
            <Folded label={`Checks and actions of ${instance.id}`}><OwnInstance store={store} instance={instance} /></Folded>
          )}
        </article>
      ))}
    </section>
  );
}

function OtherInstances({ store, instances }: { store: OverlayStore; instances: KnownInstance[] }) {
  const [shownMax, setShownMax] = useState(kShownMax);
  const left = instances.length - shownMax;
  return (
    <section class="group" aria-labelledby="others-title">
      <h2 id="others-title">On other hosts</h2>
      <ul class="card instances">
        {instances.slice(0, shownMax).map((instance) => (
          <li key={instanceKey(instance)}><InstanceLine overlay={store.name} instance={instance} /></li>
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
  const { instances, problem } = useInstances(store,
    { service: name, load: (signal) => load(store, name, signal) }, [name]);
  void store.samplesVersion.value; // Once a second, for the ages.
  const own = instances?.filter((each) => each.is_own) ?? [];
  const others = instances?.filter((each) => !each.is_own) ?? [];
  const available = instances?.filter((each) => each.is_available).length ?? 0;
  return (
    <>
      <div class="row title">
        <h1 class="wrap">{name}</h1>
        {instances !== null && instances.length > 0 && (
          <span role="status"><AvailableCount available={available} instances={instances.length} /> available</span>
        )}
      </div>
      <p class="problem" role="alert">{problem}</p>
      {instances === null && problem === "" && <p role="status">Loading …</p>}
      {instances?.length === 0 && (
        <p role="status">No instance of this service is registered.{" "}
          <a href={overlayAddress(store.name, "services")}>All services</a></p>
      )}
      {own.length > 0 && <OwnInstances store={store} instances={own} />}
      {others.length > 0 && <OtherInstances store={store} instances={others} />}
    </>
  );
}
