// The state of an overlay at a glance: the verdict, problems, services, groups of workers and history.
import type { PageProperties } from "../common/page";
import type { OverlayStore } from "../daemon/overlay_store";
import { Conditions } from "../parts/conditions";
import { GroupsCard } from "../parts/groups_card";
import { HistoryCard } from "../parts/history_card";
import { Drains, Failovers, Problems } from "../parts/problems";
import { ServiceTiles } from "../parts/service_parts";
import { Verdict } from "../parts/verdict";

function Triage({ store }: { store: OverlayStore }) {
  const status = store.status.value;
  if (status === null) {
    return (
      <>
        <h1>{store.name}</h1>
        {store.isGossiperl ? <Conditions overlay={store.name} />
          : store.problem.value + store.statusProblem.value === "" && <p class="quiet" role="status">Loading …</p>}
      </>
    );
  }
  const hasSide = status.drains.length + status.failovers.length + status.services.length > 0;
  return (
    <>
      <Verdict store={store} status={status} />
      {(hasSide || !status.is_ok) && (
        <div class={hasSide && !status.is_ok ? "triage troubled" : "triage"}>
          <Problems store={store} problems={status.problems} total={status.problem_count} />
          {hasSide && (
            <div class="sections">
              <Failovers store={store} failovers={status.failovers} />
              <Drains store={store} drains={status.drains} />
              <ServiceTiles overlay={store.name} services={status.services} />
            </div>
          )}
        </div>
      )}
    </>
  );
}

export default function Overview({ store }: PageProperties) {
  return (
    <div class="sections">
      <Triage store={store} />
      <GroupsCard store={store} />
      <HistoryCard store={store} />
    </div>
  );
}
