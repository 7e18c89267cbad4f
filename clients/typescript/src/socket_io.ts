// An adapter for Socket.IO: see docs/guide/frameworks.md. Node only.
//
// Each server publishes to one topic of its application, and gets responses on a topic of its own.
// Namespaces and rooms are in the payload.
//
// Socket.IO must know how many servers there are: too few give a short result, and too many a
// timeout. So each server publishes a heartbeat with its namespaces. A server counts as gone when
// our own heartbeat has come back from the daemon several times without a message from it. No clock
// decides that, so a stall of this process or an outage of its daemon drops no other server.
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  type Adapter,
  ClusterAdapterWithHeartbeat,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
  type BroadcastOptions,
} from "socket.io-adapter";
import { Client } from "./client.js";
import { toError, Unavailable } from "./errors.js";
import { decodeMessage, encodeMessage } from "./json_with_bytes.js";
import type { Publisher } from "./publisher.js";
import type { Subscription } from "./subscription.js";
import type { Item, Options } from "./values.js";
import { endsInTime, sleep } from "./waiting.js";

const HEARTBEAT_MS = 1000;
const SILENT_BEATS_MAX = 3; // A request waits 4 seconds at most, and Socket.IO gives it 5.
const INTRODUCTIONS_MS = 250; // For the heartbeats with which other servers greet a new one.
const JOIN_MS_MAX = 5000;
const RETRY_MS = 5000;
const CLOSE_MS_MAX = 4000; // For a daemon that restarts.
const MESSAGE_BYTES_MAX = 1 << 20;
const WAITING_BYTES_MAX = 32 << 20; // At the limit, messages reach only this server's clients.
const NEVER_MS = 2 ** 31 - 1;
const OPTIONS = "name onMissed overlay url token tokenFile state ca timeoutMs onError".split(" ");

export interface AdapterOptions extends Options {
  /** Servers with the same name hear each other. Default: the name in your package.json. */
  name?: string;
  /** Is called when messages of other servers are lost, or may be. */
  onMissed?: (notice: Extract<Item, { type: "gap" | "missed" }>) => void;
}

type Namespace = { name: string; server: object };
type Heartbeat = { uid: string; beat: number; namespaces: string[] };
type Peer = { namespaces: Set<string>; silentBeats: number };

/** For `io.adapter(createAdapter())`. `io.close()` closes its connections to the daemon. */
export function createAdapter(options: AdapterOptions = {}): (namespace: Namespace) => Adapter {
  const unknown = Object.keys(options).find((key) => !OPTIONS.includes(key));
  if (unknown) throw new TypeError(`there is no option '${unknown}'; use ${OPTIONS.join(", ")}`);
  const name = options.name ?? packageName();
  if (typeof name !== "string" || !/^[\w-]{1,80}$/.test(name))
    throw new TypeError(`the name '${name}' is wrong; use 1 to 80 letters, digits, - and _`);
  const links = new WeakMap<object, ClusterLink>();
  // Socket.IO calls it with `new`, which an arrow function does not allow.
  return function (namespace) {
    let link = links.get(namespace.server);
    if (!link || link.isClosed) link = new ClusterLink(`socketio.${name}`, options);
    links.set(namespace.server, link);
    return new GrapevineAdapter(namespace, link);
  };
}

/** All applications of an overlay share its topics, so the default names must differ. */
function packageName(): string {
  const script = process.argv[1] && existsSync(process.argv[1]) && realpathSync(process.argv[1]);
  // A script in node_modules is a launcher.
  const start = script && !script.includes("node_modules") ? dirname(script) : process.cwd();
  for (let folder = start; ; folder = dirname(folder)) {
    const file = join(folder, "package.json");
    const text = existsSync(file) ? readFileSync(file, "utf8").trim() : "{}";
    const { name } = JSON.parse(text) as { name?: string };
    if (name)
      return name
        .replace(/^@/, "")
        .replace(/[^\w-]/g, "-")
        .slice(-80);
    if (folder === dirname(folder)) return "default";
  }
}

class GrapevineAdapter extends ClusterAdapterWithHeartbeat {
  constructor(
    private readonly namespace: Namespace,
    private readonly link: ClusterLink,
  ) {
    super(namespace, { heartbeatInterval: NEVER_MS, heartbeatTimeout: Infinity });
    link.add(namespace.name, this);
  }

  /** The link has announced the namespace. */
  override init(): void {}

  // eslint-disable-next-line @typescript-eslint/no-misused-promises -- `io.close` awaits it.
  override close(): Promise<void> {
    super.close();
    return this.link.remove(this.namespace.name);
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

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    if (typeof packet.at(-1) === "function") await this.link.waitForPeers();
    await super.serverSideEmit(packet);
  }

  deliver(message: ClusterMessage): void {
    this.onMessage(message);
  }

  /** Does not wait, so that this server's own clients get a broadcast while the daemon is away. */
  protected doPublish(message: ClusterMessage): Promise<string> {
    this.link.send("all", { ...message, uid: this.link.uid });
    return Promise.resolve("");
  }

  protected doPublishResponse(requester: string, response: ClusterResponse): Promise<void> {
    this.link.send(requester, { ...response, uid: this.link.uid });
    return Promise.resolve();
  }
}

/** Connects all namespaces of one server to the other servers, with one subscription. */
class ClusterLink {
  readonly uid = randomBytes(8).toString("hex");
  isClosed = false;
  readonly #adapters = new Map<string, GrapevineAdapter>();
  readonly #peers = new Map<string, Peer>();
  readonly #client: Client;
  readonly #publisher: Publisher;
  readonly #report: (error: unknown) => void;
  readonly #timer = setInterval(() => this.#sendHeartbeat(++this.#beat), HEARTBEAT_MS);
  #subscription?: Subscription;
  #beat = 0;
  #waitingBytes = 0;
  #isJoined = false;
  #setJoined!: () => void;
  readonly #joined = new Promise<void>((resolve) => (this.#setJoined = resolve));

  constructor(
    private readonly prefix: string,
    private readonly options: AdapterOptions,
  ) {
    const onError = options.onError ?? ((error) => console.warn(`grapevine: ${error.message}`));
    this.#report = (error) => onError(toError(error));
    this.#client = new Client({ ...options, onError });
    this.#publisher = this.#client.publisher();
    void this.#follow();
  }

  add(nsp: string, adapter: GrapevineAdapter): void {
    this.#adapters.set(nsp, adapter);
    for (const [uid, { namespaces }] of this.#peers)
      if (namespaces.has(nsp)) this.#tell(MessageType.HEARTBEAT, uid, nsp);
    if (this.#subscription) this.send("all", { type: MessageType.HEARTBEAT, uid: this.uid, nsp });
  }

  async remove(nsp: string): Promise<void> {
    if (!this.#adapters.delete(nsp) || this.#adapters.size) return;
    this.isClosed = true;
    clearInterval(this.#timer);
    const deadline = performance.now() + CLOSE_MS_MAX;
    if (!(await endsInTime(this.#client.close(), { deadline }))) this.#client._abandon();
  }

  /** Waits only after the start. False if the daemon has not answered since then. */
  async waitForPeers(): Promise<boolean> {
    const deadline = performance.now() + JOIN_MS_MAX;
    return this.#isJoined || endsInTime(this.#joined, { deadline });
  }

  /** Never throws. `to` is "all", or the uid of a server. */
  send(to: string, message: ClusterMessage | ClusterResponse | Heartbeat): void {
    if (this.isClosed) return;
    try {
      const payload = encodeMessage(message);
      if (payload.length <= MESSAGE_BYTES_MAX) return this.#publish(to, payload);
      const isList = "type" in message && message.type === MessageType.FETCH_SOCKETS_RESPONSE;
      if (!isList || message.data.sockets.length < 2)
        throw new RangeError(`it has ${payload.length} bytes; send at most ${MESSAGE_BYTES_MAX}`);
      // The requester collects the sockets of all responses, and waits for one with our uid.
      const { data } = message;
      const half = data.sockets.length >> 1;
      this.send(to, { ...message, uid: "", data: { ...data, sockets: data.sockets.slice(half) } });
      this.send(to, { ...message, data: { ...data, sockets: data.sockets.slice(0, half) } });
    } catch (cause) {
      const reason = toError(cause).message;
      this.#report(new Error(`other Socket.IO servers do not get a message: ${reason}`, { cause }));
    }
  }

  #publish(to: string, payload: Uint8Array): void {
    const size = payload.length;
    if (this.#waitingBytes + size > WAITING_BYTES_MAX)
      throw new Unavailable(`${this.#waitingBytes} bytes already wait for the daemon`);
    this.#waitingBytes += size;
    const release = () => void (this.#waitingBytes -= size);
    // The publisher reports later failures itself.
    this.#publisher.publish(`${this.prefix}.${to}`, payload).then(release, this.#report);
  }

  /** Without a number, the heartbeat only greets a new server. */
  #sendHeartbeat(beat = -1): void {
    if (!this.#subscription?.isConnected) return;
    this.send("all", { uid: this.uid, beat, namespaces: [...this.#adapters.keys()] });
  }

  async #follow(): Promise<void> {
    const topics = [`${this.prefix}.all`, `${this.prefix}.${this.uid}`];
    while (!this.isClosed) {
      try {
        this.#subscription = await this.#client.subscribe(topics);
        this.#sendHeartbeat(this.#beat);
        for await (const item of this.#subscription) this.#handle(item);
      } catch (refusal) {
        if (this.isClosed) return;
        this.#report(refusal);
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref());
      }
    }
  }

  /** A wrong message, or a listener that throws, costs only that message. */
  #handle(item: Item): void {
    try {
      if (item.type === "event") {
        this.#receive(decodeMessage(item) as ClusterMessage | Heartbeat);
      } else if (item.type === "gap" || item.type === "missed") {
        const cause = item.type === "gap" ? "gap" : this.#subscription?.missedCause || item.reason;
        this.#report(new Error(`messages of other Socket.IO servers may be lost (${cause})`));
        this.options.onMissed?.(item);
      }
    } catch (cause) {
      const reason = toError(cause).stack;
      this.#report(new Error(`a message of another Socket.IO server failed: ${reason}`, { cause }));
    }
  }

  #receive(message: ClusterMessage | Heartbeat): void {
    if (message.uid === this.uid) {
      // An older heartbeat has waited in a queue, and so may those of the others.
      if ("beat" in message && message.beat === this.#beat) this.#countSilence();
    } else if ("beat" in message) {
      if (!this.#peers.has(message.uid)) this.#sendHeartbeat();
      this.#peer(message.uid);
      for (const nsp of message.namespaces)
        this.#receive({ type: MessageType.HEARTBEAT, uid: message.uid, nsp });
    } else {
      const namespaces = message.uid ? this.#peer(message.uid).namespaces : undefined;
      if (message.type === MessageType.ADAPTER_CLOSE) namespaces?.delete(message.nsp);
      else namespaces?.add(message.nsp);
      this.#adapters.get(message.nsp)?.deliver(message);
    }
  }

  /** Also notes that the server is alive. */
  #peer(uid: string): Peer {
    const peer = this.#peers.get(uid) ?? { namespaces: new Set(), silentBeats: 0 };
    this.#peers.set(uid, peer);
    peer.silentBeats = 0;
    return peer;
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
      this.#peers.delete(uid);
      for (const nsp of peer.namespaces) this.#tell(MessageType.ADAPTER_CLOSE, uid, nsp);
    }
  }

  #tell(type: MessageType.HEARTBEAT | MessageType.ADAPTER_CLOSE, uid: string, nsp: string): void {
    this.#adapters.get(nsp)?.deliver({ type, uid, nsp });
  }
}
