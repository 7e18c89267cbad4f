// The state of one overlay, shared by all its pages. Large parts change in place; a signal counts
// their changes, at most once per frame.
import { signal } from "@preact/signals";
import { asMessage, overlayPath, Problem, request, type RequestOptions } from "./client";
import { MemberTable } from "./members";
import { repeat, silentSince } from "./presence";
import { Rates } from "./rates";
import { kPendingItemsMax, pushBounded, Stream } from "./stream";
import type { EventPage, Member, Overlay, OverlayStatus, RecordItem, StreamItem, Topology, ViewItem } from "./openapi";

/** The store requests counters this often, but not while the page is hidden. */
const kPollMs = 1_000;
/** The daemon answers as soon as the status changes, or after this time. */
const kStatusWaitMs = 15_000;
/** The stream does not contain round trips and coordinates. They change slowly. */
const kRefreshMs = 60_000;
/**
 * Delay after a change of members, so that many changes need one request. Larger answers are
 * requested less often.
 */
const kTopologyDelayMs = 1_500;
const kTopologyDelayPerMemberMs = 5;
/** How much of the history before this page was opened is loaded. */
const kHistoryPagesMax = 2;
const kPageItems = 1_000;
/** Larger lists are loaded again only after missed items: 10,000 members are about 3 MB. */
const kRefreshedMembersMax = 2_000;

/** The position in the daemon's log: the part of a cursor after the last "-". */
export function positionOf(cursor: string): number {
  return Number(cursor.slice(cursor.lastIndexOf("-") + 1));
}

export class OverlayStore {
  readonly table = new MemberTable();
  readonly rates = new Rates();
  readonly stream: Stream;
  /** Each rises when its part has changed. */
  readonly membersVersion = signal(0);
  readonly changesVersion = signal(0);
  readonly samplesVersion = signal(0);
  readonly overlay = signal<Overlay | null>(null);
  /** Null until it is loaded, and in gossiperl overlays. */
  readonly status = signal<OverlayStatus | null>(null);
  /** Why `status` may be old; empty if it is not. */
  readonly statusProblem = signal("");
  readonly topology = signal<Topology | null>(null);
  readonly view = signal<ViewItem | null>(null);
  readonly missed = signal({ items: 0, isExact: true, times: 0 });
  /** The last error; empty if there is none. */
  readonly problem = signal("");
  readonly isLoaded = signal(false);

  /**
   * Called for every change of a record, in order. A signal would keep only the last one of a
   * frame.
   */
  readonly recordListeners = new Set<(item: RecordItem) => void>();

  private held: StreamItem[] | null = [];
  private timers: ReturnType<typeof setInterval>[] = [];
  private topologyTimer: ReturnType<typeof setTimeout> | undefined;
  private isTopologyKnown = true;
  private stopStatus: (() => void) | undefined;
  private isStopped = false;
  /** The time of the overlay minus that of this page. */
  private skew_ms = 0;
  private isPolling = false;
  private isLoading = false;
  private mustLoadAgain = false;

  constructor(readonly name: string) {
    this.stream = new Stream(name);
  }

  /** A request to a route of this overlay: request("GET", ["members", id, "record"]). */
  async request<T = unknown>(method: string, path: readonly string[], options: RequestOptions = {}): Promise<T> {
    return await request<T>(method, overlayPath(this.name, ...path), options);
  }

  /** Such an overlay has no services, status or history. */
  get isGossiperl(): boolean {
    return this.overlay.value?.protocol === "gossiperl";
  }

  /** The time of the overlay. It stands still while the daemon is silent, and so do all ages. */
  now(): number {
    return (silentSince.value ?? Date.now()) + this.skew_ms;
  }

  /** The label that names the zone of a member; empty if there are no zones. */
  get zoneLabel(): string {
    return this.status.value?.zone_label ?? "";
  }

  start(): void {
    this.stream.subscribe(
      { members: true, records: true, events: false },
      {
        onItems: (items, lost) => this.onItems(items, lost),
        onSubscribed: (cursor, isFirst) => {
          if (isFirst) void this.loadHistory(positionOf(cursor));
          void this.loadMembers();
        },
        onProblem: (text) => {
          this.problem.value = text;
        },
      },
    );
    this.stream.open();
    void this.poll();
    this.timers = [
      setInterval(() => void this.poll(), kPollMs),
      setInterval(() => this.refresh(), kRefreshMs),
    ];
    document.addEventListener("visibilitychange", this.onVisibility);
  }

  stop(): void {
    this.isStopped = true;
    this.stopStatus?.();
    this.stream.close();
    this.timers.forEach(clearInterval);
    clearTimeout(this.topologyTimer);
    document.removeEventListener("visibilitychange", this.onVisibility);
  }

  /** Loads the list of members. Items that arrive meanwhile are applied after it. */
  async loadMembers(): Promise<void> {
    if (this.isLoading) {
      this.mustLoadAgain = true;
      return;
    }
    this.isLoading = true;
    do {
      this.mustLoadAgain = false;
      await this.loadMembersOnce();
    } while (this.mustLoadAgain);
    this.isLoading = false;
    this.scheduleTopology();
  }

  private async loadMembersOnce(): Promise<void> {
    this.held ??= [];
    try {
      const list = await this.request<{ members: Member[] }>("GET", ["members"]);
      this.table.replace(list.members, Date.now());
      this.isLoaded.value = true;
      this.problem.value = "";
    } catch (error) {
      this.problem.value = asMessage(error);
    }
    const held = this.held ?? [];
    this.held = null;
    this.applyAll(held);
    this.membersVersion.value += 1;
  }

  /** Loads the changes before this page was opened from the log. Only gossiperl overlays show them. */
  private async loadHistory(before: number): Promise<void> {
    const query: Record<string, string | number> = { members: 1, events: 0, limit: kPageItems, from: "oldest" };
    const past: StreamItem[] = [];
    try {
      for (let pages = 0; pages < kHistoryPagesMax; pages += 1) {
        const page = await this.request<EventPage>("GET", ["events"], { query });
        past.push(...page.items.filter((item) => "seen_at_ms" in item && positionOf(item.cursor) <= before));
        if (page.items.length < kPageItems || positionOf(page.next) > before) break;
        delete query["from"];
        query["cursor"] = page.next;
      }
    } catch (error) {
      this.problem.value = `The history could not be loaded: ${asMessage(error)}`;
    }
    this.table.prepend(past);
    this.changesVersion.value += 1;
  }

  private onItems(items: StreamItem[], lost: number): void {
    let dropped = lost;
    if (this.held === null) this.applyAll(items);
    else for (const item of items) dropped += pushBounded(this.held, item, kPendingItemsMax);
    if (dropped === 0) return;
    this.noteMissed(dropped);
    void this.loadMembers();
  }

  private applyAll(items: StreamItem[]): void {
    let hasChanged = false;
    for (const item of items) {
      if (this.table.apply(item, Date.now())) hasChanged = true;
      else if (item.type === "view") this.view.value = item;
      else if (item.type === "record") this.recordListeners.forEach((listener) => listener(item));
      else if (item.type === "missed") {
        // After a restart the daemon does not know the cursor. The page was not too slow.
        if (item.reason === "overrun") this.noteMissed(item.missed);
        void this.loadMembers();
      }
    }
    if (!hasChanged) return;
    this.membersVersion.value += 1;
    this.changesVersion.value += 1;
    this.scheduleTopology();
  }

  noteMissed(count: number | null): void {
    const { items, isExact, times } = this.missed.value;
    this.missed.value = {
      items: items + (count ?? 0), isExact: isExact && count !== null, times: times + 1,
    };
  }

  private async poll(): Promise<void> {
    // A tab that is opened in the background needs one answer, to show its problems in its title.
    if ((document.hidden && this.overlay.value !== null) || this.isPolling) return;
    this.isPolling = true;
    try {
      const overlay = await this.request<Overlay>("GET", []);
      this.overlay.value = overlay;
      if (!this.isGossiperl && !this.isStopped) this.stopStatus ??= repeat((signal) => this.loadStatus(signal));
      this.rates.add(Date.now(), overlay.counters);
      this.samplesVersion.value += 1;
      if (this.isLoaded.value) this.problem.value = "";
    } catch (error) {
      this.problem.value = asMessage(error);
    } finally {
      this.isPolling = false;
    }
  }

  private async loadStatus(signal: AbortSignal): Promise<void> {
    // A browser has six connections to a host, so hidden tabs must not each hold one. After an
    // error the daemon may be a new one, whose index says nothing about the old status.
    const after = document.hidden || this.statusProblem.value !== "" ? undefined : this.status.value?.index;
    try {
      const query = after === undefined ? {} : { after, wait_ms: kStatusWaitMs };
      const status = await this.request<OverlayStatus>("GET", ["status"], { query, signal });
      this.skew_ms = status.now_ms - Date.now();
      this.status.value = status;
      this.statusProblem.value = "";
    } catch (error) {
      if (!signal.aborted) this.statusProblem.value = asMessage(error);
    }
  }

  private refresh(): void {
    if (document.hidden || this.stream.state.value !== "open") return;
    if (this.table.members.size <= kRefreshedMembersMax) void this.loadMembers();
  }

  private readonly onVisibility = (): void => {
    if (document.hidden) return;
    void this.poll();
    this.scheduleTopology();
  };

  private scheduleTopology(): void {
    if (!this.isTopologyKnown || this.topologyTimer !== undefined) return;
    this.topologyTimer = setTimeout(() => {
      this.topologyTimer = undefined;
      if (document.hidden) return;
      void this.loadTopology();
    }, this.topology.value === null ? 0 : kTopologyDelayMs + kTopologyDelayPerMemberMs * this.table.members.size);
  }

  /** A gossiperl overlay refuses this; then the graph has no links. */
  private async loadTopology(): Promise<void> {
    try {
      this.topology.value = await this.request<Topology>("GET", ["topology"]);
    } catch (error) {
      if (error instanceof Problem && error.status === 409) this.isTopologyKnown = !this.isGossiperl;
      else this.problem.value = asMessage(error);
    }
  }
}
