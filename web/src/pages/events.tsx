// Live events, a form to publish, the groups of workers, the attached programs, and the way of one event through the group.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Checkbox, Form, TextArea, TextField } from "../common/form";
import { attempt } from "../common/notices";
import type { PageProperties } from "../common/page";
import { choiceFilter, filter, overlayAddress } from "../common/router";
import { counted, instantText, listOf, valueText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import { Ring } from "../daemon/ring";
import { may } from "../daemon/session";
import type { EventItem, GapItem, PublishReceipt, StreamItem } from "../daemon/openapi";
import { LongTable, type Column } from "../drawing/long_table";
import { ClientsCard } from "../parts/clients_card";
import { GroupsCard } from "../parts/groups_card";
import { eventAddress, parseEventAddress, TraceCard } from "../parts/trace_card";

/** The page drops older events. */
const kTailMax = 5_000;
/** The daemon accepts no more in one subscription. */
export const kPatternsMax = 32;
/** The table shows the beginning of a payload, the chosen event all of it. */
const kPreviewLength = 200;

type TailItem = EventItem | GapItem;

/** Patterns separated by spaces or commas. No pattern means all topics. */
export function patternsOf(text: string): string[] {
  const patterns = listOf(text);
  return patterns.length === 0 ? [">"] : patterns.slice(0, kPatternsMax);
}

/** The newest events of some topics. While paused, new events are stored but not shown. */
function useTail(store: OverlayStore) {
  const [patterns, setPatterns] = filter("topic");
  const [from, setFrom] = choiceFilter("from", ["oldest", "now"]);
  const [isPaused, setPaused] = useState(false);
  const ring = useRef(new Ring<TailItem>(kTailMax));
  const [rows, setRows] = useState<TailItem[]>([]);
  const [problem, setProblem] = useState("");
  const paused = useRef(isPaused);
  paused.current = isPaused;
  const clear = () => {
    ring.current.clear();
    setRows([]);
  };
  useEffect(() => {
    clear();
    setProblem("");
    return store.stream.subscribe(
      { events: true, topics: patternsOf(patterns), from },
      {
        onItems: (items: StreamItem[], lost) => {
          if (lost > 0) store.noteMissed(lost);
          for (const item of items) {
            if (item.type === "event" || item.type === "gap") ring.current.push(item);
            else if (item.type === "missed" && item.reason === "overrun") store.noteMissed(item.missed);
            else if (item.type === "missed") setProblem("The daemon was restarted, so events may be missing or repeated here.");
          }
          if (!paused.current) setRows(ring.current.toArray());
        },
        onProblem: setProblem,
      },
    );
  }, [store, patterns, from]);
  useEffect(() => {
    if (!isPaused) setRows(ring.current.toArray());
  }, [isPaused]);
  return { rows, displaced: ring.current.displaced, problem, clear, patterns, setPatterns, from, setFrom,
    isPaused, setPaused };
}

function tailColumns(store: OverlayStore): Column<TailItem>[] {
  const name = (id: string) => store.table.members.get(id)?.name ?? id;
  return [
    { key: "at", title: "Seen", width: "15.5rem", isExtra: true,
      cell: (item) => <span class="quiet">{instantText(item.seen_at_ms)}</span> },
    { key: "topic", title: "Topic", width: "2fr", cell: (item) => (item.type === "event" ? item.topic : "(lost)") },
    { key: "publisher", title: "Publisher", width: "1.3fr", isExtra: true, cell: (item) => name(item.publisher) },
    {
      key: "payload", title: "Payload", width: "4fr",
      cell: (item) => (item.type === "event" ? valueText(item).slice(0, kPreviewLength)
        : `events ${item.first} to ${item.last} are no longer available`),
    },
    {
      key: "follow", title: "Trace", width: "5.2rem",
      cell: (item) => item.type === "event" && item.trace === true && (
        <a href={followAddress(store.name, item)} aria-label={`Follow event ${item.sequence} on ${item.topic}`}>Follow</a>
      ),
    },
  ];
}

/** It keeps the filters of the page. */
function followAddress(overlay: string, event: Parameters<typeof eventAddress>[0]): string {
  const query = new URLSearchParams(location.hash.split("?")[1]);
  query.set("follow", eventAddress(event));
  return `${overlayAddress(overlay, "events")}?${query.toString()}`;
}

function PublishForm({ store }: { store: OverlayStore }) {
  const [topic, setTopic] = useState("hello");
  const [payload, setPayload] = useState("");
  const [trace, setTrace] = useState(true);
  const [last, setLast] = useState<(PublishReceipt & { isTraced: boolean }) | null>(null);
  const publish = () => attempt("", async () => {
    const body = { topic, payload, ...(trace ? { trace } : {}) };
    setLast(null);
    const receipt = await store.request<PublishReceipt>("POST", ["events"], { body });
    setLast({ ...receipt, isTraced: trace });
  });
  return (
    <Form class="card stack publish" aria-label="Publish an event" onSubmit={publish}>
      <h2>Publish</h2>
      <TextField label="Topic" required value={topic} onText={setTopic} />
      <TextArea label="Payload" rows={3} value={payload} onText={setPayload} />
      <Checkbox label="Trace how members receive it" isChecked={trace} onCheck={setTrace} />
      <button type="submit" class="primary">Publish</button>
      <p role="status" class="quiet">
        {last !== null && <>Published as <code>{last.id}</code>. </>}
        {last?.isTraced === true && <a href={followAddress(store.name, last)}>Follow it</a>}
      </p>
    </Form>
  );
}

function TailTools({ tail }: { tail: ReturnType<typeof useTail> }) {
  const [text, setText] = useState(tail.patterns);
  useEffect(() => setText(tail.patterns), [tail.patterns]);
  return (
    <Form class="row" onSubmit={() => tail.setPatterns(text)}>
      <TextField label="Topics" class="quiet" placeholder="all, or: build.* deploy.>" aria-describedby="patterns-help"
        value={text} onText={setText} />
      <button type="submit">Show</button>
      <Checkbox label="include stored events" class="quiet" isChecked={tail.from === "oldest"}
        onCheck={(isChecked) => tail.setFrom(isChecked ? "oldest" : "now")} />
      <span class="spring" />
      <button type="button" onClick={() => tail.setPaused(!tail.isPaused)}>{tail.isPaused ? "Continue" : "Pause"}</button>
      <button type="button" onClick={tail.clear}>Clear</button>
      <span id="patterns-help" class="visually-hidden">
        Separate patterns by spaces. A star matches one word. A greater-than sign at the end matches all further words.
      </span>
    </Form>
  );
}

export default function Events({ store }: PageProperties) {
  const [chosen, setChosen] = useState<TailItem | null>(null);
  const tail = useTail(store);
  const columns = useMemo(() => tailColumns(store), [store, store.membersVersion.value]);
  const [follow, setFollow] = filter("follow");
  const followed = parseEventAddress(follow);
  return (
    <>
      <h1>Events</h1>
      {followed !== null && (
        <TraceCard store={store} event={followed} onClose={() => setFollow("")} />
      )}
      <div class="events">
        <section class="card tail" aria-label="Live events">
          <TailTools tail={tail} />
          <p class="problem" role="alert">{tail.problem}</p>
          <LongTable label="Events" columns={columns} rows={tail.rows} followsEnd={!tail.isPaused}
            idOf={(item) => item.cursor} onOpen={setChosen} empty="No events yet. New events appear here." />
          <p class="quiet" role="status">
            {counted(tail.rows.length, "event")}{tail.isPaused ? ", paused" : ""}
            {tail.displaced > 0 && `; ${counted(tail.displaced, "older event")} dropped`}. Press Enter or
            double-click to see a whole event.
          </p>
        </section>
        <div class="stack">
          {may("publish") && <PublishForm store={store} />}
          {chosen?.type === "event" && <WholeEvent event={chosen} onClose={() => setChosen(null)} />}
        </div>
      </div>
      <GroupsCard store={store} />
      <ClientsCard store={store} />
    </>
  );
}

function WholeEvent({ event, onClose }: { event: EventItem; onClose: () => void }) {
  return (
    <section class="card" aria-label="The chosen event">
      <div class="row"><h2>{event.topic}</h2><span class="spring" />
        <button type="button" onClick={onClose}>Close</button></div>
      <dl class="facts">
        <dt>Id</dt><dd><code>{event.id}</code></dd>
        <dt>Published</dt><dd>{instantText(event.published_at_ms)}</dd>
        {event.after !== undefined && <><dt>After</dt><dd><code>{event.after.join(" ")}</code></dd></>}
        {event.causal_unknown === true && <><dt>Order</dt><dd>an event that it depends on did not arrive in time</dd></>}
      </dl>
      <pre class="payload" tabIndex={0} role="group" aria-label="Payload">{valueText(event)}</pre>
    </section>
  );
}
