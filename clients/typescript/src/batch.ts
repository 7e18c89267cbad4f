// The format of batches and their limits, as in docs/reference/batches.md.
import { isBytes, wrongData } from "./arguments.js";
import { Refused } from "./errors.js";
import type { Data, Event } from "./values.js";
import { decoder, encoder, type WireBatch } from "./wire.js";

const HEAD_BYTES = 5;
const TOPIC_BYTES_MAX = 128;
const PAYLOAD_BYTES_MAX = 1 << 20;
const BATCH_EVENTS_MAX = 1024;
const BATCH_BYTES_MAX = 128 << 10;
const scratch = new Uint8Array(16 << 10); // Nothing special in this size.

export type Receipt = {
  publisher: string;
  epoch: number;
  runs: { sequence: number; count: number; channel?: number }[];
};

/** The result is valid until the next call. A new array for each text would be slow. */
export function borrowBytes(data: Data): Uint8Array {
  if (typeof data !== "string") return data;
  if (3 * data.length > scratch.length) return encoder.encode(data);
  return scratch.subarray(0, encoder.encodeInto(data, scratch).written);
}

/** Why the event cannot be in a batch. */
export function entryError(topic: Uint8Array, payload: Uint8Array): Error | undefined {
  if (!isBytes(payload)) return wrongData(payload);
  if (topic.length <= TOPIC_BYTES_MAX && payload.length <= PAYLOAD_BYTES_MAX) return undefined;
  const sizes = `the topic has ${topic.length} bytes and the payload ${payload.length}`;
  return new RangeError(`${sizes}; use at most ${TOPIC_BYTES_MAX} and ${PAYLOAD_BYTES_MAX}`);
}

export function entryBytes(topic: Uint8Array, payload: Uint8Array): number {
  return HEAD_BYTES + topic.length + payload.length;
}

export function fitsBatch(count: number, bytes: number): boolean {
  return count <= BATCH_EVENTS_MAX && bytes <= BATCH_BYTES_MAX;
}

/** A wrong event must cost only itself. */
export function needsSingleRequests(error: unknown): boolean {
  return error instanceof Refused && [400, 403, 413, 422].includes(error.status);
}

export function idsOf({ publisher, epoch, runs }: Receipt): string[] {
  return runs.flatMap(({ sequence, count, channel }) =>
    Array.from({ length: count }, (_, index) => idOf(publisher, epoch, sequence + index, channel)),
  );
}

function idOf(publisher: string, epoch: number, sequence: number, channel?: number): string {
  return `${publisher}-${epoch}-${sequence}${channel ? `-${channel}` : ""}`;
}

export class OutgoingBatch {
  count = 0;
  size = 0;
  #room = new Uint8Array(0);

  get bytes(): Uint8Array {
    return this.#room.subarray(0, this.size);
  }

  add(topic: Uint8Array, payload: Uint8Array): void {
    const at = this.size;
    const end = at + entryBytes(topic, payload);
    if (end > this.#room.length) {
      const { bytes } = this;
      this.#room = new Uint8Array(Math.max(end, Math.min(4 * at, BATCH_BYTES_MAX)));
      this.#room.set(bytes);
    }
    const room = this.#room;
    room[at] = topic.length;
    for (let byte = 1; byte < HEAD_BYTES; byte++)
      room[at + byte] = payload.length >>> (32 - 8 * byte);
    room.set(topic, at + HEAD_BYTES);
    room.set(payload, end - payload.length);
    this.size = end;
    this.count++;
  }
}

/** Each payload is a copy, so an application that keeps one does not keep the batch. */
export function readEntries(batch: Uint8Array): [topic: string, payload: Uint8Array][] {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length);
  batch = new Uint8Array(batch.buffer, batch.byteOffset, batch.length); // A Buffer would not copy.
  const entries: [string, Uint8Array][] = [];
  let end = 0;
  for (let start; (start = end + HEAD_BYTES) <= batch.length; ) {
    const middle = start + view.getUint8(end);
    end = middle + view.getUint32(end + 1);
    entries.push([decoder.decode(batch.subarray(start, middle)), batch.slice(middle, end)]);
  }
  if (end !== batch.length) throw new Error("the daemon has sent a malformed batch");
  return entries;
}

/** An item "batch", and how far the application has read it. */
export class ReceivedBatch {
  #passed = 0;
  #unreadEnd: number; // The subscription does not match the entries from here on.

  constructor(private readonly item: WireBatch) {
    this.#unreadEnd = item.entries.length;
    while (item.entries[this.#unreadEnd - 1]?.[0] === "") this.#unreadEnd--;
  }

  get hasUnread(): boolean {
    return this.#passed < this.#unreadEnd;
  }

  /** The changes that the passed entries have made. */
  get cursor(): string {
    const { life, offset, publisher, epoch, channel = 0, sequence } = this.item;
    const last = sequence + this.#passed - 1;
    return `at:${life}-${offset + this.#passed},${publisher}-${epoch}-${channel}:${last}`;
  }

  next(): Event | undefined {
    const { entries, subscription, publisher, epoch, channel, published_at_ms, seen_at_ms } =
      this.item;
    for (let entry; (entry = entries[this.#passed]); ) {
      const [topic, payload] = entry;
      const sequence = this.item.sequence + this.#passed++;
      if (!topic) continue;
      const id = idOf(publisher, epoch, sequence, channel);
      const text = decoder.decode(payload);
      // An item "event" also has more fields than its type declares.
      const event = {
        type: "event" as const,
        subscription,
        id,
        topic,
        payload,
        text,
        publisher,
        epoch,
        channel,
        sequence,
        published_at_ms,
        seen_at_ms,
      };
      return event;
    }
    return undefined;
  }
}
