// How this daemon gossips: its members as a graph, its own health and its traffic.
import { useMemo } from "preact/hooks";
import { LineChart, type Line } from "../charts/line_chart";
import type { PageProperties } from "../common/page";
import { overlayAddress } from "../common/router";
import { bytesText, countText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { RateName } from "../daemon/rates";
import { kStatuses } from "../daemon/members";
import { OverlayActions } from "../parts/actions";
import { GraphCard } from "../parts/graph_card";
import { HealthCard } from "../parts/health_card";
import { StatusBadge } from "../parts/status";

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

export default function Gossip({ store }: PageProperties) {
  return (
    <div class="sections">
      <div class="row title">
        <h1>Gossip</h1>
        <Counts store={store} />
        <span class="spring" />
        <OverlayActions store={store} />
      </div>
      <div class="gossip">
        <GraphCard store={store} />
        <HealthCard store={store} />
        <section class="charts" aria-label="Rates of this member">
          {kCharts.map((chart) => <RateChart key={chart.title} chart={chart} store={store} />)}
        </section>
      </div>
    </div>
  );
}
