// Follows one event: asks all members how they received it, and replays the answer.
import { useMemo, useState } from "preact/hooks";
import { useLoaded } from "../common/requests";
import { counted, microsText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { PublishReceipt, MemberName, Trace } from "../daemon/openapi";
import { infectionOf, latenciesOf, type InfectionNode } from "../drawing/infection";
import { InfectionTree } from "../drawing/infection_tree";
import { LongTable, type Column } from "../drawing/long_table";

type EventName = Omit<PublishReceipt, "id">;

/** Names in a list; more are only counted. */
const kNamesMax = 20;

/** "publisher/epoch/sequence", and "/channel" if it has one. */
export function eventAddress({ publisher, epoch, sequence, channel }: EventName): string {
  return [publisher, epoch, sequence, ...(channel === undefined ? [] : [channel])].join("/");
}

export function parseEventAddress(text: string): EventName | null {
  const match = /^([0-9a-f]{16})\/(\d{1,10})\/(\d{1,19})(?:\/(\d{1,10}))?$/.exec(text);
  if (match === null) return null;
  const [, publisher = "", epoch, sequence, channel] = match;
  const name = { publisher, epoch: Number(epoch), sequence: Number(sequence) };
  return channel === undefined ? name : { ...name, channel: Number(channel) };
}

function micros(value: number | null): string {
  return value === null ? "–" : microsText(value);
}

const kRepairWords = { none: "", asked: "requested it", frontier: "learned that it exists" };

function columnsOf(nodes: InfectionNode[]): Column<InfectionNode>[] {
  return [
    { key: "name", title: "Member", width: "2fr", cell: (node) => node.name },
    { key: "from", title: "Received from", width: "2fr", cell: (node) => nodes[node.from]?.name ?? "(published)" },
    { key: "hops", title: "Hops", width: "4.5rem", isNumber: true, cell: (node) => node.hops },
    { key: "after", title: "After", width: "6rem", isNumber: true, cell: (node) => microsText(node.after_us) },
    { key: "hop", title: "Last hop", width: "7rem", isNumber: true, cell: (node) => micros(node.hop_us) },
    { key: "copies", title: "Duplicates", width: "7.5rem", isNumber: true, isExtra: true, cell: (node) => node.duplicates },
    { key: "repair", title: "Repair", width: "2fr", isExtra: true, cell: (node) => kRepairWords[node.repair] },
  ];
}

function MemberNames({ title, members }: { title: string; members: MemberName[] }) {
  if (members.length === 0) return null;
  const names = members.slice(0, kNamesMax).map((member) => member.name || member.id).join(", ");
  const more = members.length > kNamesMax ? " …" : "";
  return <><dt>{title}</dt><dd>{counted(members.length, "member")}: {names}{more}</dd></>;
}

function Summary({ trace, infection }: { trace: Trace; infection: ReturnType<typeof infectionOf> }) {
  const { median_us, p90_us, max_us } = latenciesOf(infection);
  return (
    <dl class="facts">
      <dt>Reached</dt>
      <dd>
        {counted(trace.nodes.length, "member")} within {microsText(infection.end_us)}, in at most{" "}
        {counted(infection.depthMax, "hop")}
      </dd>
      <dt>Time per hop</dt>
      <dd>median {micros(median_us)}, 90th percentile {micros(p90_us)}, maximum {micros(max_us)}</dd>
      <dt>Duplicates</dt><dd>{trace.duplicates}</dd>
      <dt>Repairs</dt><dd>{trace.repairs}</dd>
      <MemberNames title="Not traced" members={trace.untraced} />
      <MemberNames title="Not reached" members={trace.lacking} />
      <MemberNames title="No answer" members={trace.silent} />
    </dl>
  );
}

export function TraceCard({ store, event, onClose }: { store: OverlayStore; event: EventName; onClose: () => void }) {
  const [requests, setRequests] = useState(0);
  const { value: trace, problem } = useLoaded((signal) => store.request<Trace>("GET",
    ["events", event.publisher, String(event.epoch), String(event.sequence), "trace"],
    { query: { channel: event.channel }, signal }), [store, eventAddress(event), requests]);
  const infection = useMemo(() => (trace === null ? null : infectionOf(trace)), [trace]);
  const columns = useMemo(() => columnsOf(infection?.nodes ?? []), [infection]);
  return (
    <section class="card" aria-labelledby="trace-title">
      <div class="row">
        <h2 id="trace-title">How event <code>{event.sequence}</code> spread</h2>
        <span class="spring" />
        <button type="button" onClick={() => setRequests(requests + 1)}>Ask again</button>
        <button type="button" onClick={onClose}>Close</button>
      </div>
      <p class="problem" role="alert">{problem}</p>
      {infection === null && problem === "" && <p role="status">Asking all members …</p>}
      {infection !== null && trace !== null && (
        <div class="trace">
          <InfectionTree infection={infection} />
          <Summary trace={trace} infection={infection} />
          <LongTable label="Members that received it" columns={columns} rows={infection.nodes}
            idOf={(node) => node.id} empty="No member has traced this event." />
        </div>
      )}
    </section>
  );
}
