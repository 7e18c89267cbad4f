// Sends to the clients of Socket.IO servers from a process that is no server, with the methods of
// @socket.io/redis-emitter. It loads no package of Socket.IO. Node only.
import type { ClusterMessage, MessageType } from "socket.io-adapter";
import { CLIENT_OPTIONS } from "./client.js";
import { Closed } from "./errors.js";
import { encodeMessage } from "./json_with_bytes.js";
import { ALL, checkName, checkSize, NO_SERVER, Outbox } from "./socket_io_outbox.js";
import type { Options } from "./values.js";

const BROADCAST: MessageType.BROADCAST = 3;
const SOCKETS_JOIN: MessageType.SOCKETS_JOIN = 4;
const SOCKETS_LEAVE: MessageType.SOCKETS_LEAVE = 5;
const DISCONNECT_SOCKETS: MessageType.DISCONNECT_SOCKETS = 6;
const SERVER_SIDE_EMIT: MessageType.SERVER_SIDE_EMIT = 9;
const EVENT_PACKET = 2;
const OPTIONS = ["name", ...CLIENT_OPTIONS];
const RESERVED_EVENTS =
  "connect connect_error disconnect disconnecting newListener removeListener".split(" ");

export interface EmitterOptions extends Options {
  /** The name that the servers pass to `createAdapter`. */
  name: string;
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- An interface fits only `any`.
type EventsMap = Record<string, any>;
type AnyEvents = Record<string, (...args: unknown[]) => void>;
type Rooms = string | readonly string[];
type Selection = {
  rooms: string[];
  except: string[];
  flags: { volatile?: boolean; compress?: boolean };
};

/** A selection of the sockets of one namespace. */
export class BroadcastOperator<Events extends EventsMap = AnyEvents> {
  readonly nsp: string;
  /** @internal */
  protected readonly outbox: Outbox;
  readonly #opts: Selection;

  /** @internal */
  constructor(outbox: Outbox, nsp: string, opts: Selection = { rooms: [], except: [], flags: {} }) {
    this.nsp = nsp;
    this.outbox = outbox;
    this.#opts = opts;
  }

  to(rooms: Rooms): BroadcastOperator<Events> {
    return this.#with({ rooms: this.#opts.rooms.concat(rooms) });
  }

  in(rooms: Rooms): BroadcastOperator<Events> {
    return this.to(rooms);
  }

  except(rooms: Rooms): BroadcastOperator<Events> {
    return this.#with({ except: this.#opts.except.concat(rooms) });
  }

  compress(compress: boolean): BroadcastOperator<Events> {
    return this.#with({ flags: { ...this.#opts.flags, compress } });
  }

  get volatile(): BroadcastOperator<Events> {
    return this.#with({ flags: { ...this.#opts.flags, volatile: true } });
  }

  emit<Name extends keyof Events & string>(event: Name, ...args: Parameters<Events[Name]>): true {
    if (RESERVED_EVENTS.includes(event)) throw new Error(`"${event}" is a reserved event name`);
    const packet = { type: EVENT_PACKET, data: [event, ...args], nsp: this.nsp };
    send(this.outbox, { ...this.#head, type: BROADCAST, data: { packet, opts: this.#opts } });
    return true;
  }

  socketsJoin(rooms: Rooms): void {
    const data = { opts: this.#opts, rooms: [rooms].flat() };
    send(this.outbox, { ...this.#head, type: SOCKETS_JOIN, data });
  }

  socketsLeave(rooms: Rooms): void {
    const data = { opts: this.#opts, rooms: [rooms].flat() };
    send(this.outbox, { ...this.#head, type: SOCKETS_LEAVE, data });
  }

  disconnectSockets(close = false): void {
    const data = { opts: this.#opts, close };
    send(this.outbox, { ...this.#head, type: DISCONNECT_SOCKETS, data });
  }

  get #head(): { uid: string; nsp: string } {
    return { uid: NO_SERVER, nsp: this.nsp };
  }

  #with(change: Partial<Selection>): BroadcastOperator<Events> {
    return new BroadcastOperator(this.outbox, this.nsp, { ...this.#opts, ...change });
  }
}

/** It keeps Node running only while messages wait for the daemon. */
export class Emitter<Events extends EventsMap = AnyEvents> extends BroadcastOperator<Events> {
  constructor(options: EmitterOptions);
  /** @internal */
  constructor(outbox: Outbox, nsp: string);
  constructor(source: EmitterOptions | Outbox, nsp = "/") {
    super(source instanceof Outbox ? source : openOutbox(source), nsp);
  }

  /** The emitter of a namespace. It shares the connection and the order with this one. */
  of(nsp: string): Emitter<Events> {
    return new Emitter(this.outbox, nsp.startsWith("/") ? nsp : `/${nsp}`);
  }

  serverSideEmit(...packet: unknown[]): void {
    if (typeof packet.at(-1) === "function")
      throw new Error("an emitter gets no acknowledgements; remove the callback");
    send(this.outbox, { uid: NO_SERVER, nsp: this.nsp, type: SERVER_SIDE_EMIT, data: { packet } });
  }

  /** Await it before `process.exit`. It rejects if a message was lost, so that a job fails. */
  async close(): Promise<void> {
    await this.outbox.close();
    const cause = this.outbox.firstLoss;
    if (cause)
      throw new Error(`the servers have not got all messages: ${cause.message}`, { cause });
  }
}

function openOutbox(options: Partial<EmitterOptions> = {}): Outbox {
  const unknown = Object.keys(options).find((key) => !OPTIONS.includes(key));
  if (unknown) throw new TypeError(`there is no option '${unknown}'; use ${OPTIONS.join(", ")}`);
  return new Outbox(checkName(options.name), options);
}

function send(outbox: Outbox, message: ClusterMessage): void {
  if (outbox.isClosed) throw new Closed("the emitter is closed");
  outbox.send(ALL, checkSize(encodeMessage(message)), true);
}
