// An adapter for Socket.IO: see docs/guide/frameworks.md. Node only.
import { randomBytes } from "node:crypto";
import {
  Adapter,
  type BroadcastOptions,
  ClusterAdapter,
  ClusterAdapterWithHeartbeat,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
} from "socket.io-adapter";
import { CLIENT_OPTIONS } from "./client.js";
import { Unavailable } from "./errors.js";
import { encodeMessage } from "./json_with_bytes.js";
import { refuseNamespace } from "./namespace.js";
import { RemoteAcks } from "./socket_io_acks.js";
import { ClusterLink, isContent, MAIN_NAMESPACE, type Receiver } from "./socket_io_link.js";
import { ALL, checkName, NO_SERVER, Outbox } from "./socket_io_outbox.js";
import type { Item, Options } from "./values.js";

const NEVER_MS = 2 ** 31 - 1;
const OPTIONS = ["name", "onMissed", ...CLIENT_OPTIONS];
const DONE = Promise.resolve();

export interface AdapterOptions extends Options {
  /** Servers with the same name hear each other, if they use the same overlay. */
  name: string;
  /** Is called when messages of other servers are lost, or may be. */
  onMissed?: (notice: Extract<Item, { type: "gap" | "missed" }>) => void;
}

/** The type of `io.of("/").adapter`. */
export interface SocketIoAdapter extends Adapter {
  /** The rooms of this namespace on all servers. */
  allRooms(): Promise<Set<string>>;
}

type Namespace = { name: string; server: object };
// Socket.IO sets `sockets` when the main namespace has its adapter.
type Server = { sockets?: { adapter: unknown } };
// A request for sockets with this flag gets one entry for each room. A server of the previous
// release ignores the flag, and its sockets have the same field.
type RoomFlags = BroadcastOptions["flags"] & { onlyRooms?: boolean };
type OwnSocket = { id: string; disconnect(close: boolean): void };
// The base class has no public method that gives the matching sockets without a promise.
type WithApply = { apply(options: BroadcastOptions, visit: (socket: OwnSocket) => void): void };

/** The argument of `io.adapter`. */
export interface AdapterFactory {
  (namespace: Namespace): Adapter;
  /**
   * For a readiness probe: a server uses this adapter, and its subscription is open. It is optional
   * only so that another adapter's factory still fits this type.
   */
  readonly connected?: boolean;
}

/** For `io.adapter(createAdapter({ name }))`. `io.close()` ends its subscription at the daemon. */
export function createAdapter(options: AdapterOptions): AdapterFactory {
  refuseNamespace();
  const unknown = Object.keys(options ?? {}).find((key) => !OPTIONS.includes(key));
  if (unknown) throw new TypeError(`there is no option '${unknown}'; use ${OPTIONS.join(", ")}`);
  const name = checkName(options?.name);
  const links = new Map<object, ClusterLink>(); // By server.
  const openLinks = () => {
    for (const [server, link] of links) if (link.isClosed) links.delete(server);
    return links;
  };
  // Socket.IO calls it with `new`, which an arrow function does not allow.
  const factory = function (namespace: Namespace): Adapter {
    // `io.of(name).emit` can make a namespace after `io.close()`, which must not open a link.
    const main = (namespace.server as Server).sockets?.adapter;
    if (namespace.name !== MAIN_NAMESPACE && main instanceof GrapevineAdapter && main.isClosed)
      return new GrapevineAdapter(namespace, main.link, "closed");
    let link = openLinks().get(namespace.server);
    link ??= new ClusterLink(new Outbox(name, options), options.onMissed);
    links.set(namespace.server, link);
    return new GrapevineAdapter(namespace, link, "open");
  };
  const get = () => openLinks().size > 0 && [...links.values()].every((it) => it.isConnected);
  return Object.defineProperty(factory, "connected", { get });
}

function encodeOptions({ rooms, except = new Set(), flags = {} }: BroadcastOptions) {
  return { rooms: [...rooms], except: [...except], flags };
}

function asksForRooms({ flags }: { flags?: RoomFlags }): boolean {
  return !!flags?.onlyRooms;
}

/**
 * The base class awaits each publish before it acts on this server's sockets, so the next line of
 * a handler would come first. The operations here take effect in the order of their calls, and
 * throw to their caller.
 */
class GrapevineAdapter extends ClusterAdapterWithHeartbeat implements Receiver {
  readonly #servers = new Set<string>();
  readonly #acks = new Map<string, RemoteAcks>();
  readonly #leaving = new Set<string>(); // The sockets that `disconnectSockets` is about to end.
  #closed?: Promise<void>;

  constructor(
    private readonly namespace: Namespace,
    readonly link: ClusterLink,
    state: "open" | "closed",
  ) {
    super(namespace, { heartbeatInterval: NEVER_MS, heartbeatTimeout: Infinity });
    if (state === "open") {
      link.add(namespace.name, this);
    } else {
      this.#closed = DONE;
      super.close(); // Stops the timers of the base class.
      // A request must time out, and not give the empty result of a single server.
      for (const uid of link.serversWith(namespace.name)) this.addServer(uid);
    }
  }

  get isClosed(): boolean {
    return !!this.#closed;
  }

  /** The link has announced the namespace. */
  override init(): void {}

  // eslint-disable-next-line @typescript-eslint/no-misused-promises -- `io.close` awaits it.
  override close(): Promise<void> {
    // Socket.IO can close a namespace twice, and its name may have a new adapter by then.
    if (this.#closed) return this.#closed;
    super.close();
    return (this.#closed = this.link.remove(this.namespace.name));
  }

  override broadcast(packet: unknown, options: BroadcastOptions): Promise<void> {
    Adapter.prototype.broadcast.call(this, packet, this.#withoutLeaving(options));
    if (!options.flags?.local)
      this.publish({ type: MessageType.BROADCAST, data: { packet, opts: encodeOptions(options) } });
    return DONE;
  }

  override broadcastWithAck(
    packet: unknown,
    options: BroadcastOptions,
    onCount: (clientCount: number) => void,
    onAnswer: (answer: unknown) => void,
  ): void {
    const own = this.#withoutLeaving(options);
    Adapter.prototype.broadcastWithAck.call(this, packet, own, onCount, onAnswer);
    if (options.flags?.local) return;
    const requestId = randomBytes(8).toString("hex");
    const acks = new RemoteAcks(onCount, onAnswer);
    this.#acks.set(requestId, acks);
    setTimeout(() => this.#acks.delete(requestId), options.flags?.timeout).unref();
    // Socket.IO calls `serverCount` next, which waits as long.
    void this.link.waitForPeers().then(() => acks.expect(this.#servers));
    const data = { packet, requestId, opts: encodeOptions(options) };
    this.publish({ type: MessageType.BROADCAST, data });
  }

  // These two publish first, because they run listeners whose messages must follow.
  override addSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    const data = { opts: encodeOptions(options), rooms };
    if (!options.flags?.local) this.publish({ type: MessageType.SOCKETS_JOIN, data });
    Adapter.prototype.addSockets.call(this, options, rooms);
    return DONE;
  }

  override delSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    const data = { opts: encodeOptions(options), rooms };
    if (!options.flags?.local) this.publish({ type: MessageType.SOCKETS_LEAVE, data });
    Adapter.prototype.delSockets.call(this, options, rooms);
    return DONE;
  }

  /**
   * As with Redis, the calling handler can still acknowledge and emit to its socket. But the
   * sockets are chosen now, and get no further broadcast to their rooms.
   */
  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    if (options.flags?.local) return super.disconnectSockets(options, close);
    const data = { opts: encodeOptions(options), close };
    this.publish({ type: MessageType.DISCONNECT_SOCKETS, data });
    const sockets: OwnSocket[] = [];
    (this as unknown as WithApply).apply(options, (socket) => sockets.push(socket));
    for (const { id } of sockets) this.#leaving.add(id);
    setImmediate(() => {
      for (const socket of sockets) {
        this.#leaving.delete(socket.id);
        socket.disconnect(close);
      }
    });
    return DONE;
  }

  #withoutLeaving(options: BroadcastOptions): BroadcastOptions {
    if (this.#leaving.size === 0) return options;
    const unaddressed = [...this.#leaving].filter((id) => !options.rooms.has(id));
    return { ...options, except: new Set([...(options.except ?? []), ...unaddressed]) };
  }

  override async serverCount(): Promise<number> {
    await this.link.waitForPeers();
    return super.serverCount();
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    if (!options.flags?.local && !(await this.link.waitForPeers()))
      throw new Unavailable("the other servers are unknown, because the daemon has not answered");
    return super.fetchSockets(options);
  }

  async allRooms(): Promise<Set<string>> {
    const flags: RoomFlags = { onlyRooms: true };
    const all = { rooms: new Set<string>(), except: new Set<string>(), flags };
    const sockets = (await this.fetchSockets(all)) as { rooms: Iterable<string> }[];
    return new Set(sockets.flatMap(({ rooms }) => [...rooms]));
  }

  override serverSideEmit(packet: unknown[]): Promise<unknown> {
    if (typeof packet.at(-1) === "function")
      return this.link.waitForPeers().then(() => super.serverSideEmit(packet));
    encodeMessage(packet); // Throws a wrong value to the caller, whereas the link would log it.
    return super.serverSideEmit(packet);
  }

  addServer(uid: string): void {
    this.#servers.add(uid);
    this.onMessage({ type: MessageType.HEARTBEAT, uid, nsp: this.namespace.name });
  }

  removeServer(uid: string): void {
    this.#servers.delete(uid);
    this.onMessage({ type: MessageType.ADAPTER_CLOSE, uid, nsp: this.namespace.name });
    // A callback that broadcasts adds to the map.
    for (const acks of [...this.#acks.values()]) acks.settle(uid);
  }

  deliver(message: ClusterMessage | ClusterResponse): void {
    if (message.type === MessageType.BROADCAST_CLIENT_COUNT) {
      this.#acks.get(message.data.requestId)?.count(message.uid, message.data.clientCount);
    } else if (message.type === MessageType.BROADCAST_ACK) {
      this.#acks.get(message.data.requestId)?.answer(message.uid, message.data.packet);
    } else if (message.type === MessageType.BROADCAST && !message.data.requestId) {
      // With connection state recovery, the base class would add an offset to the arguments.
      const { rooms, except, flags } = message.data.opts;
      const options = { rooms: new Set(rooms), except: new Set(except), flags };
      Adapter.prototype.broadcast.call(this, message.data.packet, options);
    } else if (message.type === MessageType.FETCH_SOCKETS && asksForRooms(message.data.opts)) {
      const sockets = [...this.rooms.keys()].map((room) => ({ rooms: [room] }));
      const data = { requestId: message.data.requestId, sockets };
      this.publishResponse(message.uid, { type: MessageType.FETCH_SOCKETS_RESPONSE, data });
    } else {
      // `this.onMessage` would count the sender as a server, even one that has ended.
      ClusterAdapter.prototype["onMessage"].call(this, message as ClusterMessage);
    }
  }

  protected doPublish(message: ClusterMessage): Promise<string> {
    if (!this.isClosed) this.link.send(ALL, { ...message, uid: this.link.uid });
    else if (isContent(message)) this.link.send(ALL, { ...message, uid: NO_SERVER });
    return Promise.resolve("");
  }

  protected doPublishResponse(requester: string, response: ClusterResponse): Promise<void> {
    // The requester stops waiting for an adapter that closes, and gets nothing once it has closed.
    if (!this.isClosed && requester !== NO_SERVER)
      this.link.send(requester, { ...response, uid: this.link.uid });
    return DONE;
  }
}
