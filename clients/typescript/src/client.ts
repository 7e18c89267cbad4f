import { Refused } from "./errors.js";
import { Http } from "./http.js";
import { Handler } from "./queries.js";
import { Lookup, Registration } from "./services.js";
import { Session } from "./session.js";
import { Subscription } from "./subscription.js";
import type {
  Data,
  Entry,
  Filter,
  Member,
  Options,
  Query,
  QueryResult,
  Service,
} from "./values.js";
import { readEntry, readPayload, readRecord, toBase64 } from "./wire.js";
import type { WireEntry, WirePayload, WireValue } from "./wire.js";

const escape = encodeURIComponent;

/** One overlay of a daemon, which need not run yet. */
export class Client {
  readonly #http: Http;
  readonly #session: Session;

  constructor(options: Options = {}) {
    const warn = (error: Error) => console.warn(`grapevine: ${error.message}`);
    this.#http = new Http(options);
    this.#session = new Session(this.#http, options.onError ?? warn);
  }

  /** Deregisters its instances, and ends its subscriptions, lookups and handlers. */
  close(): Promise<void> {
    return this.#session.close();
  }

  /** Waits until the daemon has all registrations and subscriptions of this client. */
  ready(): Promise<void> {
    return this.#session.ready();
  }

  /** Any route, with JSON both ways. A path without a leading / is below the overlay. */
  request<T = unknown>(method: string, path: string, body?: unknown): Promise<T> {
    return this.#http.request(method, path, body);
  }

  /** Returns the id of the event. Waits while a member cannot keep up. */
  async publish(topic: string, payload: Data = "", after: string[] = []): Promise<string> {
    // An earlier subscription must get this event.
    if (this.#session.hasWaitingParts) await this.ready();
    const body = { topic, payload_base64: toBase64(payload), after };
    return (await this.request<{ id: string }>("POST", "events", body)).id;
  }

  /** Follows a pattern of topics, or all that a filter names. */
  subscribe(what: string | Filter = {}): Promise<Subscription> {
    const filter = typeof what === "string" ? { topics: [what] } : what;
    return this.#session.add(new Subscription(this.#session, filter));
  }

  /** Lists an instance while this process runs. */
  register(service: Service): Promise<Registration> {
    return this.#session.add(new Registration(this.#session, service));
  }

  /** Keeps a copy of the available instances that have all these tags. */
  async lookup(name: string, tags: string[] = []): Promise<Lookup> {
    const lookup = await this.#session.add(new Lookup(this.#session, "lookups", { name, tags }));
    if (this.#session.id) await lookup.until(() => lookup.version, this.#http.timeoutMs);
    return lookup;
  }

  async members(): Promise<Member[]> {
    return (await this.request<{ members: Member[] }>("GET", "members")).members;
  }

  /** The record of the member with this name or id, or of this one. */
  async record(member?: string): Promise<Record<string, string>> {
    const path = member ? `members/${escape(member)}/record` : "record";
    return readRecord((await this.request<{ items: WireValue[] }>("GET", path)).items, "");
  }

  async setRecord(key: string, value: string): Promise<void> {
    await this.request("PUT", `record/${escape(key)}`, { value });
  }

  async deleteRecord(key: string): Promise<void> {
    await this.request("DELETE", `record/${escape(key)}`).catch(allowMissingKey);
  }

  /** A key of the shared map. */
  get(key: string): Promise<Entry | undefined> {
    return this.request<WireEntry>("GET", `state/${escape(key)}`).then(readEntry, allowMissingKey);
  }

  /** With `ttlMs` the value expires. */
  put(key: string, value: Data, ttlMs?: number): Promise<Entry> {
    return this.#change(key, { value_base64: toBase64(value), ttl_ms: ttlMs });
  }

  /** Changes a counter. */
  add(key: string, amount = 1): Promise<Entry> {
    return this.#change(key, amount < 0 ? { subtract: -amount } : { add: amount });
  }

  changeSet(key: string, add: string[], remove: string[] = []): Promise<Entry> {
    return this.#change(key, { elements_add: add, elements_remove: remove });
  }

  async delete(key: string): Promise<void> {
    await this.request("DELETE", `state/${escape(key)}`).catch(allowMissingKey);
  }

  /** All keys of the shared map that begin with `prefix`, sorted. */
  async entries(prefix = ""): Promise<Entry[]> {
    const found: Entry[] = [];
    let page: { entries: WireEntry[]; next: string | null } = { entries: [], next: "" };
    while (page.next !== null) {
      const query = `limit=1000&prefix=${escape(prefix)}&after=${escape(page.next)}`;
      page = await this.request("GET", `state?${query}`);
      found.push(...page.entries.map(readEntry));
    }
    return found;
  }

  /** Asks all members, or those that match conditions such as "dc=fra". */
  async ask(
    name: string,
    payload: Data = "",
    { where, timeoutMs = 2000 }: { where?: string[]; timeoutMs?: number } = {},
  ): Promise<QueryResult> {
    const body = { name, payload_base64: toBase64(payload), filter: where, timeout_ms: timeoutMs };
    const { answers, missing } = await this.#http.request<{
      answers: (WirePayload & { member: { name: string } })[];
      missing: { name: string; reason: string }[];
    }>("POST", "queries", body, timeoutMs);
    return {
      answers: answers.map((each) => ({ member: each.member.name, ...readPayload(each) })),
      missing: Object.fromEntries(missing.map((each) => [each.name, each.reason])),
    };
  }

  /** Answers the queries of this name. */
  serve(name: string, answer: (query: Query) => Data | Promise<Data>): Promise<Handler> {
    return this.#session.add(new Handler(this.#session, name, answer));
  }

  async #change(key: string, body: object): Promise<Entry> {
    return readEntry(await this.request<WireEntry>("PUT", `state/${escape(key)}`, body));
  }
}

function allowMissingKey(error: unknown): undefined {
  if (error instanceof Refused && error.status === 404 && error.field === "key") return undefined;
  throw error;
}
