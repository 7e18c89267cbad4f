import { ReceivedBatch } from "./batch.js";
import { CountLog } from "./count_log.js";
import { Part, type Session } from "./session.js";
import type { Abortable, Filter, Item } from "./values.js";
import { abortable } from "./waiting.js";
import { readItem, type WireItem } from "./wire.js";

function lossOf(topics: readonly string[], count: number): Error {
  return new Error(
    `the subscription to '${topics.join(", ") || ">"}' has lost ${count} event(s), counted ` +
      "over all topics: the program has read too slowly, or a daemon was stopped or cut off; " +
      "read faster or raise retention_bytes, and read the present state again",
  );
}

/** Items in order. Leaving a `for await` loop closes it. */
export class Subscription extends Part implements AsyncIterableIterator<Item> {
  readonly #unread: WireItem[] = []; // The daemon limits it.
  readonly #position = new Map<string, string>();
  readonly #losses: CountLog;
  #batch?: ReceivedBatch; // Its events change the position only when that is needed.
  #missedCause = "";

  constructor(session: Session, filter: Filter) {
    const { topics, members, records, keys, services } = filter;
    const events = !!topics?.length || !(members || records || keys?.length || services?.length);
    const from = filter.fromOldest ? "oldest" : "now";
    super(session, "subscriptions", {
      topics,
      members,
      records,
      state: keys,
      services,
      events,
      from,
      reports_progress: true,
    });
    this.#losses = new CountLog((count) => session.onError(lossOf(topics ?? [], count)));
    if (filter.cursor) this.#begin(filter.cursor);
  }

  /** @internal The daemon then expects its host back after a stop. Call it before adding. */
  declareAdapter(): this {
    this.wanted = { ...this.wanted, is_adapter: true };
    return this;
  }

  /** The position after the last item that you have got. Store it to continue there. */
  get cursor(): string {
    if (this.#batch) this.#pass(this.#batch.cursor);
    return [...this.#position.values()].join(",");
  }

  /** False while the daemon is away or silent, and when the subscription has ended. */
  get isConnected(): boolean {
    return !this.error && !!this.session.id && !this.session.isSilent;
  }

  /** The cause of the last item "missed" that you have got, such as "daemon_restart", or "". */
  get missedCause(): string {
    return this.#missedCause;
  }

  /** An abort loses no item, and leaves the subscription open. */
  async next({ signal }: Abortable = {}): Promise<IteratorResult<Item, undefined>> {
    const turn = this.session.reports.turnIfDue();
    if (turn) await turn;
    for (;;) {
      signal?.throwIfAborted();
      if (this.#batch && !this.error) {
        const value = this.#batch.next();
        if (value) return { done: false, value };
        this.#pass(this.#batch.cursor);
        this.#batch = undefined;
      }
      const item = this.error ? undefined : this.#unread.shift();
      if (item) {
        if (item.type === "position" || item.type === "paused") this.#position.clear();
        if (item.type === "paused") this.attachedTo = "";
        if (item.cursor) this.#pass(item.cursor);
        item.cursor = undefined; // It is only a part of the cursor: nobody should store it.
        if (item.type === "batch") this.#batch = new ReceivedBatch(item);
        const value = readItem(item);
        if (value?.type === "missed") this.#missedCause = item.cause ?? "";
        if (value) return { done: false, value };
        continue;
      }
      if (this.attachedTo !== this.session.id) await this.session.attach(this, signal);
      if (!(await this.until(() => this.#hasUnread(), undefined, signal)))
        return { done: true, value: undefined };
    }
  }

  /** For a `for await` loop that a signal can end. Any end of the loop closes the subscription. */
  async *items(options: Abortable = {}): AsyncGenerator<Item, void> {
    try {
      for (let next; !(next = await this.next(options)).done; ) yield next.value;
    } finally {
      await abortable(this.close(), options.signal);
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    await this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @internal */
  override body(): object | undefined {
    return this.#hasUnread() ? undefined : { ...this.wanted, cursor: this.cursor || undefined };
  }

  /** @internal */
  override accepted({ cursor }: { cursor: string }): void {
    if (this.#position.size === 0) this.#begin(cursor);
  }

  /** @internal */
  override progress(): string | undefined {
    if (this.#batch) this.#pass(this.#batch.cursor);
    return this.#position.get("at")?.slice("at:".length);
  }

  /** @internal */
  take(item: WireItem): void {
    this.#unread.push(item);
    if (item.type === "gap") this.#losses.add(item.last - item.first + 1);
  }

  /** @internal */
  override end(error: Error): void {
    super.end(error);
    this.#losses.flush();
  }

  #hasUnread(): boolean {
    return this.#unread.length > 0 || !!this.#batch?.hasUnread;
  }

  #begin(cursor: string): void {
    this.#pass(cursor);
    this.reported = this.progress();
  }

  #pass(cursor: string): void {
    for (const entry of cursor.split(",")) {
      this.#position.set(entry.slice(0, entry.indexOf(":")), entry);
    }
  }
}
