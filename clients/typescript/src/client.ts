import {
  checkAskOptions,
  checkBytes,
  checkDeclareOptions,
  checkJson,
  checkWork,
  escape,
  ignoredCallback,
  refuseCallbacks,
  refuseNearMisses,
  toFilter,
  wrongType,
} from "./arguments.js";
import { Closable, signalOfClose } from "./closable.js";
import { allowMissingKey } from "./errors.js";
import { Http } from "./http.js";
import { FollowedKeys, waitForCopies } from "./keys.js";
import { Lookup } from "./lookup.js";
import { refuseNamespace } from "./namespace.js";
import { PublishCalls } from "./publish_calls.js";
import { Publisher, type Senders } from "./publisher.js";
import { Handler } from "./queries.js";
import { withValue } from "./raw_values.js";
import { SavedCopy } from "./saved_copy.js";
import { Registration } from "./services.js";
import { Session } from "./session.js";
import { SharedLists } from "./shared_lists.js";
import { Subscription } from "./subscription.js";
import type {
  Abortable,
  AbortableOrIndex,
  Data,
  DeclareOptions,
  Entry,
  Filter,
  FollowOptions,
  Job,
  Member,
  Options,
  Query,
  QueryResult,
  Service,
  WorkOptions,
} from "./values.js";
import { abortable, type Limits } from "./waiting.js";
import { encoder, RawBody, readEntry, readPayload, readRecord, toBase64 } from "./wire.js";
import type { WireEntry, WirePayload, WireValue } from "./wire.js";
import { Worker } from "./worker.js";

export const CLIENT_OPTIONS = "overlay url token tokenFile state ca timeoutMs onError".split(" ");

/** One overlay of a daemon, which need not run yet. */
export class Client extends Closable {
  readonly #http: Http;
  readonly #session: Session;
  readonly #calls: PublishCalls;
  readonly #senders: Senders = { isClosed: false, running: new Set() };
  /** @internal */
  readonly _lists: SharedLists;

  constructor(options: Options = {}) {
    super();
    refuseNamespace();
    refuseNearMisses(options, CLIENT_OPTIONS);
    const warn = (error: Error) => console.warn(`grapevine: ${error.message}`);
    this.#http = new Http(options);
    this.#session = new Session(this.#http, options.onError ?? warn);
    this.#calls = new PublishCalls(this.#session);
    this._lists = new SharedLists(this.#session);
  }

  /** @internal */
  get _session(): Session {
    return this.#session;
  }

  /** Waits for running jobs, flushes publishers, and ends all else that it has made. */
  close(options: Abortable): Promise<void>;
  close(): Promise<void>;
  close(options?: Abortable): Promise<void> {
    const signal = signalOfClose(options);
    const workers = this.#session.parts.filter((part) => part instanceof Worker);
    if (!workers.length) return this.#close(signal);
    const ended = Promise.all(workers.map((worker) => worker.close()));
    const closed = ended.then(() => this.#close());
    return abortable(closed, signal);
  }

  #close(signal?: AbortSignal): Promise<void> {
    this.#senders.isClosed = true;
    if (!this.#senders.running.size && !this.#calls.isSending) return this.#session.close(signal);
    const sent = Promise.all([...this.#senders.running, this.#calls.waitWhileAnswered()]);
    const closed = sent.then(() => this.#session.close());
    return abortable(closed, signal);
  }

  /** @internal Ends a `close` that waits for publishers, which then report their unsent events. */
  _abandon(): void {
    this.#session.close().catch(this.#session.onError);
  }

  /** Waits until the daemon has all registrations and subscriptions of this client. */
  ready(options?: Abortable): Promise<void> {
    return this.#session.ready(this.#http.limits(options?.signal));
  }

  /** Any route, with JSON both ways. A path without a leading / is below the overlay. */
  async request<T = unknown>(
    method: string,
    path: string,
    body?: unknown,
    options?: Abortable,
  ): Promise<T> {
    refuseCallbacks(body, options);
    return this.#http.request(method, path, checkJson(body), this.#http.limits(options?.signal));
  }

  /** Returns the id of the event. Calls keep their order, and wait for a slow member. */
  publish(
    topic: string,
    payload: Data = "",
    after: string[] = [],
    options?: Abortable,
  ): Promise<string> {
    if (typeof after === "function" || typeof options === "function")
      return Promise.reject(ignoredCallback());
    return this.#calls.publish(topic, payload, after, options?.signal);
  }

  /** For many events: it buffers them, and sends them in batches. */
  publisher(): Publisher {
    return new Publisher(this.#session, this.#senders);
  }

  /** Follows one or more patterns of topics, or all that a filter names. */
  async subscribe(
    what: string | readonly string[] | Filter = {},
    options?: AbortableOrIndex,
  ): Promise<Subscription> {
    const filter = toFilter(what, options);
    return this.#session.add(new Subscription(this.#session, filter), options?.signal);
  }

  /** Lists an instance while this process runs. */
  async register(service: Service, options?: AbortableOrIndex): Promise<Registration> {
    refuseCallbacks(options);
    return this.#session.add(new Registration(this.#session, checkJson(service)), options?.signal);
  }

  /** Keeps a copy of the available instances that have all these tags. Equal lookups share it. */
  async lookup(name: string, tags: string[] = [], options: Abortable = {}): Promise<Lookup> {
    refuseCallbacks(tags, options);
    const { signal } = options;
    signal?.throwIfAborted();
    if (tags && typeof tags === "string") throw wrongType(tags, "the tags in an array");
    const list = this._lists.acquire(name, tags);
    try {
      if (!list.version) await list.waitUntilOpen(signal);
      return new Lookup(list, this.#http.timeoutMs);
    } catch (error) {
      void list.release();
      throw error;
    }
  }

  async members(options?: Abortable): Promise<Member[]> {
    return (await this.#get<{ members: Member[] }>("members", options)).members;
  }

  /** The record of the member with this name or id, or of this one. */
  async record(member?: string, options?: AbortableOrIndex): Promise<Record<string, string>> {
    const path = member ? `members/${escape(member)}/record` : "record";
    return readRecord((await this.#get<{ items: WireValue[] }>(path, options)).items, "");
  }

  async setRecord(key: string, value: string, options?: Abortable): Promise<void> {
    await this.request("PUT", `record/${escape(key)}`, { value }, options);
  }

  async deleteRecord(key: string, options?: AbortableOrIndex): Promise<void> {
    await this.#delete(`record/${escape(key)}`, options);
  }

  /** A key of the shared map. */
  async get(key: string, options?: AbortableOrIndex): Promise<Entry | undefined> {
    refuseCallbacks(options);
    const limits = this.#http.limits(options?.signal);
    const path = `state/${escape(key)}?raw=1`;
    try {
      const entry = await this.#http.request<Entry>("GET", path, undefined, limits);
      return lacksElements(entry) ? await this.#whole(entry, limits) : entry;
    } catch (error) {
      return allowMissingKey(error);
    }
  }

  /** Waits for the present keys that begin with `prefix`, and keeps a copy of them current. */
  async follow(prefix: string, options?: FollowOptions): Promise<FollowedKeys> {
    refuseCallbacks(prefix, options);
    refuseNearMisses(Object(options) as object, ["saved", "signal"]);
    const report = (error: unknown) => this._lists.reportOnce(error);
    const saved = options?.saved ? new SavedCopy(this.#http, prefix, report) : undefined;
    return new FollowedKeys(this.#session, prefix, saved).open(options);
  }

  /** With `ttlMs` the value expires. It waits up to a second until followed keys have it. */
  async put(key: string, value: Data, ttlMs?: number, options?: Abortable): Promise<Entry> {
    refuseCallbacks(ttlMs, options);
    const limits = this.#http.limits(options?.signal);
    // The entry has these bytes, and the caller may change its own array meanwhile.
    const bytes =
      typeof value === "string" ? encoder.encode(value) : new Uint8Array(checkBytes(value));
    const ttl = JSON.stringify(ttlMs ?? null); // Infinity means no expiry too.
    let path = `state/${escape(key)}?with_value=0`;
    if (ttl !== "null") path += `&ttl_ms=${escape(ttl)}`;
    const written = await this.#http.request<Entry>("PUT", path, new RawBody(bytes), limits);
    const entry = withValue(written, bytes);
    await waitForCopies(this.#session, entry, limits);
    return entry;
  }

  /** Changes a counter. */
  add(key: string, amount = 1, options?: Abortable): Promise<Entry> {
    return this.#change(key, amount < 0 ? { subtract: -amount } : { add: amount }, options);
  }

  changeSet(
    key: string,
    add: string[],
    remove: string[] = [],
    options?: Abortable,
  ): Promise<Entry> {
    return this.#change(key, { elements_add: add, elements_remove: remove }, options);
  }

  async delete(key: string, options?: AbortableOrIndex): Promise<void> {
    await this.#delete(`state/${escape(key)}`, options);
  }

  /** All keys of the shared map that begin with `prefix`, sorted. */
  async entries(prefix = "", options?: AbortableOrIndex): Promise<Entry[]> {
    refuseCallbacks(prefix, options);
    const limits = this.#http.limits(options?.signal);
    const found: Entry[] = [];
    let page: { entries: Entry[]; next: string | null } = { entries: [], next: "" };
    while (page.next !== null) {
      const query = `raw=1&limit=1000&prefix=${escape(prefix)}&after=${escape(page.next)}`;
      page = await this.#http.request("GET", `state?${query}`, undefined, limits);
      for (const first of page.entries) {
        const entry = lacksElements(first)
          ? await this.#whole(first, limits).catch(allowMissingKey)
          : first;
        if (entry) found.push(entry);
      }
    }
    return found;
  }

  /** Asks all members, or those that match conditions such as "dc=fra". */
  async ask(
    name: string,
    payload: Data = "",
    options: { where?: string[]; timeoutMs?: number } & Abortable = {},
  ): Promise<QueryResult> {
    checkAskOptions(options);
    const { where, timeoutMs = 2000, signal } = options;
    const body = { name, payload_base64: toBase64(payload), filter: where, timeout_ms: timeoutMs };
    const { answers, missing } = await this.#http.request<{
      answers: (WirePayload & { member: { name: string } })[];
      missing: { name: string; reason: string }[];
    }>("POST", "queries", body, { ...this.#http.limits(signal), extraMs: timeoutMs });
    return {
      answers: answers.map((each) => ({ member: each.member.name, ...readPayload(each) })),
      missing: Object.fromEntries(missing.map((each) => [each.name, each.reason])),
    };
  }

  /** Answers the queries of this name. */
  serve(
    name: string,
    answer: (query: Query) => Data | Promise<Data>,
    options?: Abortable,
  ): Promise<Handler> {
    return this.#session.add(new Handler(this.#session, name, answer), options?.signal);
  }

  /**
   * Joins a group, of which one worker gets each event of the pattern `topic` as a job. Returning
   * or resolving finishes the job. Throwing or rejecting fails it, so that it comes again.
   */
  async work(
    topic: string,
    group: string,
    work: (job: Job) => unknown,
    options: WorkOptions = {},
  ): Promise<Worker> {
    checkWork(work, options);
    const worker = new Worker(this.#session, topic, group, work, options);
    return this.#session.add(worker, options.signal);
  }

  /** Makes a group store its jobs, also before its first worker. Repeating it does no harm. */
  async declare(topic: string, group: string, options: DeclareOptions = {}): Promise<void> {
    checkDeclareOptions(options);
    const body = { topic, from_now: options.fromNow };
    const limits = this.#http.limits(options.signal);
    const attempt = () => this.#http.requestOnce("PUT", `groups/${escape(group)}`, body, limits);
    await this.#http.repeat("GET", attempt, limits); // This PUT is as safe to repeat as a GET.
  }

  /** Reads the further pages of a set, which can be deleted or replaced meanwhile. */
  async #whole(page: Entry, limits: Limits): Promise<Entry> {
    const elements: string[] = [];
    while (page.elements?.length) {
      elements.push(...page.elements);
      const query = `raw=1&elements_after=${escape(elements.at(-1) ?? "")}`;
      page = await this.#http.request(
        "GET",
        `state/${escape(page.key)}?${query}`,
        undefined,
        limits,
      );
    }
    return page.elements ? { ...page, elements, element_count: elements.length } : page;
  }

  #get<T>(path: string, options?: Abortable): Promise<T> {
    return this.request("GET", path, undefined, options);
  }

  #delete(path: string, options?: Abortable): Promise<unknown> {
    return this.request("DELETE", path, undefined, options).catch(allowMissingKey);
  }

  async #change(key: string, body: object, options?: Abortable): Promise<Entry> {
    return readEntry(await this.request<WireEntry>("PUT", `state/${escape(key)}`, body, options));
  }
}

function lacksElements({ element_count = 0, elements }: Entry): boolean {
  return element_count > (elements?.length ?? 0);
}
