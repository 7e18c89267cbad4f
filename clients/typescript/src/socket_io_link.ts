// Connects all namespaces of one Socket.IO server to the other servers, with one subscription.
//
// Each server publishes to one topic of its application, and gets responses on a topic of its own.
// Namespaces and rooms are in the payload.
//
// Socket.IO must know how many servers there are: too few give a short result, and too many a
// timeout. So each server publishes a heartbeat with its namespaces, and leaves a will with its
// daemon. A server counts as gone when its will arrives. A dead host publishes no will, so a server
// also counts as gone when our own heartbeat has come back from the daemon several times without
// a message from it. No clock decides that, so a stall of this process or an outage of its daemon
// drops no other server.
//
// A handler can still broadcast when its namespace or its server has closed. Such a message has
// no uid, like that of an emitter, so that its sender does not count as a server again.
import { type ClusterMessage, type ClusterResponse, MessageType } from "socket.io-adapter";
import { toError } from "./errors.js";
import { decodeMessage, encodeMessage } from "./json_with_bytes.js";
import {
  ALL,
  checkSize,
  type LossNotice,
  MESSAGE_BYTES_MAX,
  NO_SERVER,
  type Outbox,
} from "./socket_io_outbox.js";
import { Subscription } from "./subscription.js";
import type { Item } from "./values.js";
import { endsInTime, sleep } from "./waiting.js";
import { Will } from "./will.js";

const HEARTBEAT_MS = 1000;
const SILENT_BEATS_MAX = 3; // A request waits 4 seconds at most, and Socket.IO gives it 5.
const INTRODUCTIONS_MS = 250; // For the heartbeats with which other servers greet a new one.
const JOIN_MS_MAX = 5000;
const RETRY_MS = 5000;
const CLOSE_MS_MAX = 4000; // For a daemon that restarts.
const GREETING = -1; // In the place of a heartbeat's number.

/** Only `io.close()` closes this namespace. */
export const MAIN_NAMESPACE = "/";

type Missed = Extract<Item, { type: "gap" | "missed" }>;
type Heartbeat = { uid: string; beat: number; namespaces: string[]; connection: number };
type EndNotice = { uid: typeof NO_SERVER; ended: string; connection: number };
type Message = ClusterMessage | ClusterResponse | Heartbeat | EndNotice | LossNotice;
/** `connection` is its latest known connection to its daemon, and `hasEnded` is about that one. */
type Peer = { namespaces: Set<string>; silentBeats: number; connection: number; hasEnded: boolean };

/** The adapter of one namespace. */
export interface Receiver {
  addServer(uid: string): void;
  removeServer(uid: string): void;
  deliver(message: ClusterMessage | ClusterResponse): void;
  close(): Promise<void>;
}

/** False for what only keeps count of servers, or asks for a list, whose loss shows as a timeout. */
export function isContent(message: ClusterMessage | ClusterResponse | Heartbeat): boolean {
  return "data" in message && message.type !== MessageType.FETCH_SOCKETS;
}

export class ClusterLink {
  readonly #adapters = new Map<string, Receiver>();
  readonly #peers = new Map<string, Peer>();
  readonly #timer = setInterval(() => this.#sendHeartbeat(++this.#beat), HEARTBEAT_MS);
  #subscription?: Subscription;
  #will?: Will;
  #lateOutbox?: Outbox; // For the messages after the close.
  #beat = 0;
  #isJoined = false;
  #setJoined!: () => void;
  readonly #joined = new Promise<void>((resolve) => (this.#setJoined = resolve));

  constructor(
    private readonly outbox: Outbox,
    private readonly onMissed?: (notice: Missed) => void,
  ) {
    void this.#follow();
  }

  get uid(): string {
    return this.outbox.uid;
  }

  get isClosed(): boolean {
    return this.outbox.isClosed;
  }

  get isConnected(): boolean {
    return !!this.#subscription?.isConnected;
  }

  /** The uids of the other servers that have this namespace. */
  serversWith(nsp: string): string[] {
    return [...this.#peers].filter(([, peer]) => peer.namespaces.has(nsp)).map(([uid]) => uid);
  }

  add(nsp: string, adapter: Receiver): void {
    this.#adapters.set(nsp, adapter);
    for (const uid of this.serversWith(nsp)) adapter.addServer(uid);
    if (this.#subscription) this.send(ALL, { type: MessageType.HEARTBEAT, uid: this.uid, nsp });
  }

  async remove(nsp: string): Promise<void> {
    if (!this.#adapters.delete(nsp)) return;
    if (!this.#adapters.size) return this.#close();
    if (nsp !== MAIN_NAMESPACE) return;
    // `io.close()` closes the others in this turn, except those that its handlers have just made.
    await Promise.resolve();
    await Promise.all([...this.#adapters.values()].map((adapter) => adapter.close()));
  }

  async #close(): Promise<void> {
    clearInterval(this.#timer);
    const deadline = performance.now() + CLOSE_MS_MAX;
    const closed = endsInTime(this.outbox.close(), { deadline }).then((isInTime) => {
      if (!isInTime) this.outbox.client._abandon();
    });
    this.#lateOutbox = this.outbox.successor(closed, CLOSE_MS_MAX);
    await closed;
    await endsInTime(this.#lateOutbox.flush(), { deadline });
  }

  /** Waits only after the start. False if the daemon has not answered since then. */
  async waitForPeers(): Promise<boolean> {
    const deadline = performance.now() + JOIN_MS_MAX;
    return this.#isJoined || endsInTime(this.#joined, { deadline });
  }

  /** Never throws. `to` is `ALL`, or the uid of a server. */
  send(to: string, message: ClusterMessage | ClusterResponse | Heartbeat): void {
    const needsNotice = to === ALL && isContent(message); // A lost response shows as a timeout.
    if (this.isClosed && !needsNotice) return;
    const outbox = this.#lateOutbox ?? this.outbox;
    try {
      const payload = encodeMessage(message);
      const isList = "type" in message && message.type === MessageType.FETCH_SOCKETS_RESPONSE;
      if (payload.length <= MESSAGE_BYTES_MAX || !isList || message.data.sockets.length < 2)
        return outbox.send(to, checkSize(payload), needsNotice);
      // The requester collects the sockets of all responses, and waits for one with our uid.
      const { data } = message;
      const half = data.sockets.length >> 1;
      const rest = { ...data, sockets: data.sockets.slice(half) };
      this.send(to, { ...message, uid: NO_SERVER, data: rest });
      this.send(to, { ...message, data: { ...data, sockets: data.sockets.slice(0, half) } });
    } catch (cause) {
      outbox.drop(cause, needsNotice);
    }
  }

  #sendHeartbeat(beat: number): void {
    if (!this.isConnected || !this.#will) return;
    const namespaces = [...this.#adapters.keys()];
    this.send(ALL, { uid: this.uid, beat, namespaces, connection: this.#will.connection });
  }

  async #follow(): Promise<void> {
    const topics = [this.outbox.topic(ALL), this.outbox.topic(this.uid)];
    const session = this.outbox.client._session;
    while (!this.isClosed) {
      try {
        const subscription = new Subscription(session, { topics }).declareAdapter();
        this.#subscription = await session.add(subscription);
        this.#will ??= this.#leaveWill();
        for await (const item of this.#subscription) this.#handle(item);
      } catch (refusal) {
        if (this.isClosed) return;
        this.outbox.report(refusal);
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref());
      }
    }
  }

  #leaveWill(): Will {
    const session = this.outbox.client._session;
    const eventFor = (connection: number) => {
      const notice: EndNotice = { uid: NO_SERVER, ended: this.uid, connection };
      return { topic: this.outbox.topic(ALL), payload: JSON.stringify(notice) };
    };
    const announce = () => this.#sendHeartbeat(this.#isJoined ? GREETING : this.#beat);
    const will = new Will(session, eventFor, announce);
    session.add(will).catch((error) => this.isClosed || this.outbox.report(error));
    return will;
  }

  /** A wrong message, or a listener that throws, costs only that message. */
  #handle(item: Item): void {
    try {
      if (item.type === "event") this.#receive(decodeMessage(item) as Message);
      if (item.type === "gap") this.onMissed?.(item); // The subscription logs a gap.
      if (item.type === "missed")
        this.#reportLoss(item, this.#subscription?.missedCause || item.reason);
    } catch (cause) {
      const text = `a message of another Socket.IO server failed: ${toError(cause).stack}`;
      this.outbox.report(new Error(text, { cause }));
    }
  }

  #reportLoss(notice: Missed, cause: string): void {
    this.outbox.report(new Error(`messages of other Socket.IO servers may be lost (${cause})`));
    this.onMissed?.(notice);
  }

  #receive(message: Message): void {
    if (message.uid === this.uid) {
      // An older heartbeat has waited in a queue, and so may those of the others.
      if ("beat" in message && message.beat === this.#beat) this.#countSilence();
    } else if ("beat" in message) {
      this.#receiveHeartbeat(message);
    } else if ("ended" in message) {
      if (message.ended !== this.uid) this.#receiveEnd(message);
    } else if ("droppedBy" in message) {
      const reason = "sender_dropped";
      if (message.droppedBy !== this.uid) this.#reportLoss({ type: "missed", reason }, reason);
    } else if (message.type === MessageType.ADAPTER_CLOSE) {
      this.#removeServer(message.uid, message.nsp);
    } else {
      if (message.uid) this.#addServer(message.uid, message.nsp);
      this.#adapters.get(message.nsp)?.deliver(message);
    }
  }

  #receiveHeartbeat({ uid, namespaces, connection }: Heartbeat): void {
    if (!this.#peers.has(uid)) this.#sendHeartbeat(GREETING);
    const peer = this.#peer(uid);
    if (connection > peer.connection) {
      peer.connection = connection;
      peer.hasEnded = false;
    }
    for (const nsp of namespaces) this.#addServer(uid, nsp);
  }

  /** The peer stays in the map until it is silent, because its last messages can still follow. */
  #receiveEnd({ ended: uid, connection }: EndNotice): void {
    const peer = this.#peer(uid);
    if (connection < peer.connection) return;
    peer.connection = connection;
    peer.hasEnded = true;
    for (const nsp of peer.namespaces) this.#removeServer(uid, nsp);
  }

  /** Also notes that the server is not silent. */
  #peer(uid: string): Peer {
    let peer = this.#peers.get(uid);
    peer ??= { namespaces: new Set(), silentBeats: 0, connection: 0, hasEnded: false };
    this.#peers.set(uid, peer);
    peer.silentBeats = 0;
    return peer;
  }

  #addServer(uid: string, nsp: string): void {
    const { namespaces, hasEnded } = this.#peer(uid);
    if (hasEnded || namespaces.has(nsp)) return;
    namespaces.add(nsp);
    this.#adapters.get(nsp)?.addServer(uid);
  }

  #removeServer(uid: string, nsp: string): void {
    if (this.#peers.get(uid)?.namespaces.delete(nsp)) this.#adapters.get(nsp)?.removeServer(uid);
  }

  #countSilence(): void {
    if (!this.#isJoined) {
      void sleep(INTRODUCTIONS_MS).then(() => {
        this.#isJoined = true;
        this.#setJoined();
      });
    }
    for (const [uid, peer] of this.#peers) {
      if (++peer.silentBeats <= SILENT_BEATS_MAX) continue;
      for (const nsp of peer.namespaces) this.#removeServer(uid, nsp);
      this.#peers.delete(uid);
    }
  }
}
