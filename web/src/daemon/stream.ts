// The WebSocket of an overlay. Subscriptions continue after a lost connection. Listeners get the
// items once per frame; the queue between is bounded.
import { signal } from "@preact/signals";
import { openSocket, overlayPath, problemText } from "./client";
import type { EndedItem, SocketReply, SocketRequest, StreamItem } from "./openapi";

/** An item of the daemon's log. */
export type LogItem = Exclude<StreamItem, EndedItem>;

/** Items that wait for the next frame. When the queue is full, the page drops the oldest items. */
export const kPendingItemsMax = 5_000;
const kRetryFirstMs = 500;
/** Short, so that the page is live again soon after a restart of the daemon. */
const kRetryMaxMs = 2_000;
/** Browsers draw no frames of a hidden page, so a timer replaces them. */
const kHiddenFlushMs = 1_000;

export type Subscription = Pick<SocketRequest, "members" | "records" | "events" | "topics" | "state" | "services" | "from">;

export interface StreamListener {
  /** Items of one frame, in order, after `lost` items that the page dropped. */
  onItems(items: StreamItem[], lost: number): void;
  /** The daemon has accepted the subscription and sends every item after the cursor. */
  onSubscribed?(cursor: string, isFirst: boolean): void;
  onProblem?(text: string): void;
}

interface Entry {
  what: Subscription;
  listener: StreamListener;
  cursor: string;
  pending: StreamItem[];
  lost: number;
  isNew: boolean;
}

/** Adds an item to a queue of at most `max` items. Returns the number of dropped items. */
export function pushBounded<T>(queue: T[], item: T, max: number): number {
  queue.push(item);
  if (queue.length <= max) return 0;
  // Drop a tenth at once, because each splice moves the whole queue.
  const dropped = Math.min(queue.length - 1, Math.max(queue.length - max, Math.ceil(max / 10)));
  queue.splice(0, dropped);
  return dropped;
}

export class Stream {
  readonly state = signal<"connecting" | "open" | "waiting" | "closed">("connecting");
  private readonly entries = new Map<string, Entry>();
  private socket: WebSocket | null = null;
  private retryMs = kRetryFirstMs;
  private retryTimer: ReturnType<typeof setTimeout> | undefined;
  private flushTimer: ReturnType<typeof setTimeout> | undefined;
  private frame = 0;
  private lastId = 0;

  constructor(private readonly overlay: string) {}

  open(): void {
    this.connect();
    document.addEventListener("visibilitychange", this.onVisibility);
  }

  close(): void {
    this.state.value = "closed";
    document.removeEventListener("visibilitychange", this.onVisibility);
    clearTimeout(this.retryTimer);
    clearTimeout(this.flushTimer);
    cancelAnimationFrame(this.frame);
    this.entries.clear();
    this.socket?.close();
    this.socket = null;
  }

  /** Returns a function that ends the subscription. */
  subscribe(what: Subscription, listener: StreamListener): () => void {
    this.lastId += 1;
    const id = `s${this.lastId}`;
    this.entries.set(id, { what, listener, cursor: "", pending: [], lost: 0, isNew: true });
    this.sendSubscribe(id);
    return () => {
      this.entries.delete(id);
      this.send({ type: "unsubscribe", id });
    };
  }

  private connect(): void {
    this.state.value = "connecting";
    const socket = openSocket(overlayPath(this.overlay, "stream"));
    this.socket = socket;
    socket.onopen = () => {
      this.state.value = "open";
      this.retryMs = kRetryFirstMs;
      for (const id of this.entries.keys()) this.sendSubscribe(id);
    };
    socket.onmessage = (message) => this.take(String(message.data));
    socket.onclose = () => {
      if (this.socket !== socket || this.state.value === "closed") return;
      this.socket = null;
      this.state.value = "waiting";
      this.retryTimer = setTimeout(() => this.connect(), this.retryMs);
      this.retryMs = Math.min(this.retryMs * 2, kRetryMaxMs);
    };
  }

  private send(message: SocketRequest): void {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(message));
  }

  private sendSubscribe(id: string): void {
    const entry = this.entries.get(id);
    if (entry === undefined) return;
    const { from, ...what } = entry.what;
    const start = entry.cursor === "" ? { from: from ?? "now" } : { cursor: entry.cursor };
    this.send({ type: "subscribe", id, ...what, ...start });
  }

  private take(text: string): void {
    const message = JSON.parse(text) as StreamItem | SocketReply;
    switch (message.type) {
      case "heartbeat": case "unsubscribed": case "published":
      case "ended": // The daemon closes the socket next; then this stream connects again.
        return;
      case "subscribed": return this.onSubscribed(message);
      case "error":
        return this.entries.get(message.id ?? "")?.listener.onProblem?.(problemText(message.problem ?? {}));
      default: return this.onItem(message);
    }
  }

  private onSubscribed(message: SocketReply): void {
    const entry = this.entries.get(message.id ?? "");
    if (entry === undefined) return;
    const { isNew } = entry;
    entry.isNew = false;
    if (entry.cursor === "") entry.cursor = message.cursor ?? "";
    entry.listener.onSubscribed?.(message.cursor ?? "", isNew);
  }

  private onItem(item: LogItem): void {
    const entry = this.entries.get(item.subscription ?? "");
    if (entry === undefined) return;
    entry.cursor = item.cursor;
    entry.lost += pushBounded(entry.pending, item, kPendingItemsMax);
    this.schedule();
  }

  private schedule(): void {
    if (this.frame !== 0 || this.flushTimer !== undefined) return;
    if (document.hidden) this.flushTimer = setTimeout(this.flush, kHiddenFlushMs);
    else this.frame = requestAnimationFrame(this.flush);
  }

  private readonly flush = (): void => {
    this.frame = 0;
    clearTimeout(this.flushTimer);
    this.flushTimer = undefined;
    for (const entry of [...this.entries.values()]) {
      if (entry.pending.length === 0) continue;
      const { pending, lost } = entry;
      entry.pending = [];
      entry.lost = 0;
      entry.listener.onItems(pending, lost);
    }
  };

  /** The browser may never draw a requested frame after the page was hidden. */
  private readonly onVisibility = (): void => {
    cancelAnimationFrame(this.frame);
    this.flush();
  };
}
