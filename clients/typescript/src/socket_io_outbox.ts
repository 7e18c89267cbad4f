// The sending side of Socket.IO's adapter and emitter. Node only.
import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { wrongType } from "./arguments.js";
import { Client } from "./client.js";
import { Refused, toError, Unavailable } from "./errors.js";
import { encodeMessage } from "./json_with_bytes.js";
import { PublishError, type PublishFailure } from "./publish_error.js";
import type { Publisher } from "./publisher.js";
import type { Options } from "./values.js";

export const MESSAGE_BYTES_MAX = 1 << 20;
const WAITING_BYTES_MAX = 32 << 20; // At the limit, messages are dropped.
const NOTICE_PAUSE_MS = 1000;
// A topic has 128 bytes, of which "socketio." needs 9, and a dot with a uid 17.
const NAME_MAX = 102;

/** The uid of a message that is not from a server. Receivers count any other uid as one. */
export const NO_SERVER = "";
/** The recipient of a message for all servers. */
export const ALL = "all";

/** Says that the sender with the uid `droppedBy` has dropped messages. */
export type LossNotice = { uid: typeof NO_SERVER; droppedBy: string };

export function checkName(name: unknown): string {
  if (name === undefined) {
    const cure = 'pass { name: "YOUR-APPLICATION" } to its adapters and emitters';
    const step = `For a running one, see the changelog's upgrade step "Names of applications"`;
    throw new TypeError(`the application needs the option name; ${cure}. ${step}`);
  }
  if (typeof name !== "string") throw wrongType(name, "a string as the name");
  if (/^[\w-]+(\.[\w-]+)?$/.test(name) && name.length <= NAME_MAX) return name;
  const cure = `use 1 to ${NAME_MAX} letters, digits, - and _, with at most one dot between them`;
  throw new TypeError(`the name '${name}' is wrong; ${cure}`);
}

export function checkSize(payload: Uint8Array): Uint8Array {
  if (payload.length <= MESSAGE_BYTES_MAX) return payload;
  const size = `the message has ${payload.length} bytes`;
  throw new RangeError(`${size}; send at most ${MESSAGE_BYTES_MAX}`);
}

/** Publishes the messages of one sender in order, and notifies the servers when it drops any. */
export class Outbox {
  readonly uid = randomBytes(8).toString("hex");
  readonly client: Client;
  readonly report: (error: unknown) => void;
  isClosed = false;
  /** Why the first message was lost, if one was. */
  firstLoss?: Error;
  readonly #publisher: Publisher;
  #waitingBytes = 0;
  #eventCount = 0;
  #lastContent = -1; // The number of the last event whose loss needs a notice.
  #needsNotice = false;
  #isNotifying = false;
  #isForbidden = false; // The daemon has refused the token, so the notice waits for a message.

  /** Its messages wait for `previousClosed`, so that they follow those of an earlier outbox. */
  constructor(
    private readonly name: string,
    private readonly options: Options,
    private readonly previousClosed?: Promise<unknown>,
  ) {
    const log = options.onError ?? ((error) => console.warn(`grapevine: ${error.message}`));
    const onError = (error: Error) => {
      if (error instanceof PublishError) for (const each of error.failures) this.#noteFailure(each);
      log(error);
    };
    this.report = (error) => log(toError(error));
    this.client = new Client({ ...options, onError });
    this.#publisher = this.client.publisher();
  }

  /** `to` is `ALL`, or the uid of a server. */
  topic(to: string): string {
    return `socketio.${this.name}.${to}`;
  }

  /** `isContent`: the servers must get a notice if it is lost, unlike for a heartbeat. */
  send(to: string, payload: Uint8Array, isContent: boolean): void {
    if (this.#waitingBytes + payload.length > WAITING_BYTES_MAX) {
      const waiting = `${this.#waitingBytes} bytes already wait for the daemon`;
      return this.drop(new Unavailable(`${waiting}; the limit is ${WAITING_BYTES_MAX}`), isContent);
    }
    if (this.#needsNotice) void this.#notify();
    this.#publish(to, payload, isContent);
  }

  /** For a message that cannot be sent. */
  drop(cause: unknown, isContent: boolean): void {
    if (isContent) {
      this.firstLoss ??= toError(cause);
      this.#needsNotice = true;
      void this.#notify();
    }
    const reason = toError(cause).message;
    this.report(new Error(`other Socket.IO servers do not get a message: ${reason}`, { cause }));
  }

  /** An outbox for what follows `closed`. It keeps Node running only while messages wait. */
  successor(closed: Promise<unknown>, timeoutMsMax: number): Outbox {
    const timeoutMs = Math.min(this.client._session.http.timeoutMs, timeoutMsMax);
    return new Outbox(this.name, { ...this.options, timeoutMs }, closed);
  }

  /** Waits until the messages so far are published or have failed. */
  async flush(): Promise<void> {
    if (this.previousClosed) await this.previousClosed;
    await Promise.allSettled([this.#publisher.flush()]); // `#noteFailure` gets the failures.
  }

  /** Waits until all messages are published or have failed. */
  close(): Promise<void> {
    if (this.#needsNotice && !this.isClosed) this.#publishNotice();
    this.isClosed = true;
    return this.client.close();
  }

  #publish(to: string, payload: Uint8Array, isContent: boolean): void {
    const size = payload.length;
    if (isContent) this.#lastContent = this.#eventCount;
    this.#eventCount++;
    this.#waitingBytes += size;
    const release = () => void (this.#waitingBytes -= size);
    const publish = () => this.#publisher.publish(this.topic(to), payload);
    // The publisher reports later failures itself.
    (this.previousClosed?.then(publish) ?? publish()).then(release, this.report);
  }

  #noteFailure({ first, error }: PublishFailure): void {
    if (this.#lastContent < first) return;
    this.firstLoss ??= error;
    this.#needsNotice = true;
    this.#isForbidden = error instanceof Refused && [401, 403].includes(error.status);
    if (!this.#isForbidden) void pause().then(() => this.#notify());
  }

  /** One notice is under way at a time, so a long outage gives the servers only a few. */
  async #notify(): Promise<void> {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    while (this.#needsNotice && !this.isClosed) {
      this.#publishNotice();
      await this.flush();
      await pause();
      if (this.#isForbidden) break;
    }
    this.#isNotifying = false;
  }

  #publishNotice(): void {
    this.#needsNotice = this.#isForbidden = false;
    const notice: LossNotice = { uid: NO_SERVER, droppedBy: this.uid };
    this.#publish(ALL, encodeMessage(notice), true);
  }
}

/** It does not keep a job running that has ended. */
function pause(): Promise<void> {
  return setTimeout(NOTICE_PAUSE_MS, undefined, { ref: false });
}
