// The programs that are attached to this daemon, and how far each is behind.
import { useLoaded } from "../common/requests";
import { ageText, counted } from "../common/words";
import { Problem } from "../daemon/client";
import type { Client, Clients } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";
import { DataTable } from "./result_table";
import { Mark } from "./status";

const kRefreshMs = 2_000;
/** The daemon lists the worst first, so the table leaves out the others. */
const kClientsMax = 100;
/** The topics and prefixes in one row. */
export const kNamesMax = 8;

const kConnections: Record<Client["kind"], string> = { session: "session", stream: "HTTP stream", websocket: "WebSocket" };

/** What tells one program from another. */
export function programText({ pid, user, token, address }: Client): string {
  const parts = [pid === undefined ? "" : `process ${pid}`, user === undefined ? "" : `user ${user}`,
    token === undefined ? "" : `token ${token}`, address ?? ""];
  return parts.filter((part) => part !== "").join(", ");
}

export function followedText({ topics, prefixes }: Client): string {
  const names = [...topics.map((topic) => (topic === ">" ? "all topics" : topic)),
    ...prefixes.map((prefix) => (prefix === "" ? "all keys" : `keys ${prefix}`))];
  if (names.length === 0) return "no topics or keys";
  return names.slice(0, kNamesMax).join(", ") + (names.length > kNamesMax ? `, and ${names.length - kNamesMax} more` : "");
}

/** Events can wait inside a program, where the daemon sees them only if the program reports. */
export function behindText({ behind_items, behind_ms, reports_progress, topics }: Client): string {
  if (behind_items > 0) return `${counted(behind_items, "item")}, ${ageText(behind_ms)}`;
  return reports_progress || topics.length === 0 ? "no" : "unknown";
}

function Disconnection({ client: { ended_ms, reason } }: { client: Client }) {
  if (ended_ms === undefined) return null;
  return (
    <div class="status tone-warning">
      <Mark tone="warning" /> disconnected {ageText(ended_ms)} ago
      {reason === "not_reading" && ", because it did not read"}
    </div>
  );
}

function cellsOf(client: Client) {
  const { missed_events } = client;
  const missed = counted(missed_events, "event");
  return [
    <>
      {programText(client)}{" "}
      <span class="quiet">({client.is_dashboard ? "dashboard" : kConnections[client.kind]})</span>
      <Disconnection client={client} />
    </>,
    missed_events === 0 ? "none" : client.is_dashboard ? missed
      : <span class="status tone-warning"><Mark tone="warning" /> {missed}</span>,
    behindText(client),
    followedText(client),
  ];
}

function ClientTable({ clients }: Clients) {
  return (
    <>
      <DataTable label="The attached programs" columns={["Program", "Missed", "Behind", "Follows"]}
        rows={clients.slice(0, kClientsMax).map(cellsOf)} />
      <p class="quiet">
        {clients.length > kClientsMax && `These are the worst ${kClientsMax} of ${counted(clients.length, "program")}. `}
        On the host of this daemon, <code>grapevine clients</code> adds the names of the processes.
      </p>
    </>
  );
}

async function load(store: OverlayStore, signal: AbortSignal): Promise<Clients | "forbidden"> {
  if (!may("admin")) return "forbidden";
  try {
    return await store.request<Clients>("GET", ["clients"], { signal });
  } catch (error) {
    if (error instanceof Problem && error.status === 403) return "forbidden";
    throw error;
  }
}

export function ClientsCard({ store }: { store: OverlayStore }) {
  const { value, problem } = useLoaded((signal) => load(store, signal), [store], kRefreshMs);
  return (
    <section class="card clients" aria-labelledby="clients-title">
      <h2 id="clients-title">Programs on this daemon</h2>
      <p class="problem" role="alert">{problem}</p>
      {value === "forbidden" ? <p class="quiet">An administrator sees here which programs are behind or lose events.</p>
        : value !== null && <ClientTable clients={value.clients} />}
    </section>
  );
}
