// The state of an overlay at a glance: the verdict, problems, services and history; then the gossip.
import { useMemo } from "preact/hooks";
import { LineChart, type Line } from "../charts/line_chart";
import type { PageProperties } from "../common/page";
import { overlayAddress } from "../common/router";
import { bytesText, countText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { RateName } from "../daemon/rates";
import { kStatuses } from "../daemon/members";
import { OverlayActions } from "../parts/actions";
import { Conditions } from "../parts/conditions";
import { GraphCard } from "../parts/graph_card";
import { HealthCard } from "../parts/health_card";
import { HistoryCard } from "../parts/history_card";
import { Drains, Failovers, Problems } from "../parts/problems";
import { ServiceTiles } from "../parts/service_parts";
import { StatusBadge } from "../parts/status";
import { Verdict } from "../parts/verdict";

function Counts({ store }: { store: OverlayStore }) {
  void store.membersVersion.value;
  const counts = { alive: 0, suspect: 0, dead: 0, left: 0 };
  for (const member of store.table.members.values()) counts[member.status] += 1;
  return (
    <p class="row counts" aria-live="polite">
      {kStatuses.map((status) => (
        <a key={status} href={`${overlayAddress(store.name, "members")}?status=${status}`}>
          <StatusBadge status={status} count={counts[status]} />
        </a>
      ))}
    </p>
  );
}

interface RateLine extends Line {
  rate: RateName;
}

const kSent = { label: "sent", color: "--chart-1" };
const kReceived = { label: "received", color: "--chart-2", isDashed: true };
const kCharts: { title: string; lines: RateLine[]; text: (value: number) => string }[] = [
  {
    title: "Bytes per second", text: bytesText,
    lines: [{ ...kSent, rate: "sent_bytes" }, { ...kReceived, rate: "received_bytes" }],
  },
  {
    title: "Packets per second", text: countText,
    lines: [{ ...kSent, rate: "sent_packets" }, { ...kReceived, rate: "received_packets" }],
  },
  {
    title: "Events per second", text: countText,
    lines: [
      { label: "published", color: "--chart-4", rate: "events_published" },
      { label: "delivered", color: "--chart-3", rate: "events_delivered", isDashed: true },
      { label: "duplicates", color: "--chart-2", rate: "event_duplicates" },
    ],
  },
];

function RateChart({ chart, store }: { chart: (typeof kCharts)[number]; store: OverlayStore }) {
  const data = useMemo(() => store.rates.columns(chart.lines.map((line) => line.rate)), [store.samplesVersion.value]);
  return <div class="card"><LineChart {...chart} data={data} /></div>;
}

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
      <Verdict status={status} />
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
      <HistoryCard store={store} />
      <div class="row title gossip">
        <h2>Gossip</h2>
        <Counts store={store} />
        <span class="spring" />
        <OverlayActions store={store} />
      </div>
      <div class="overview">
        <GraphCard store={store} />
        <HealthCard store={store} />
        <section class="charts" aria-label="Rates of this member">
          {kCharts.map((chart) => <RateChart key={chart.title} chart={chart} store={store} />)}
        </section>
      </div>
    </div>
  );
}
