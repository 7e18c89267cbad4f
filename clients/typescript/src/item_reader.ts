import { readEntries } from "./batch.js";
import { decoder, joinBytes, LINE_FEED, type WireBatch, type WireItem } from "./wire.js";

const LINE_BYTES_MAX = 64 << 20; // Also of a batch. At the limit, the stream ends.

/** Finds the items in the bytes of a session. An item that is cut comes again in the next one. */
export class ItemReader {
  #begun: Uint8Array[] = [];
  #begunBytes = 0;
  #batch?: WireBatch; // Its bytes come next.

  *read(piece: Uint8Array): Generator<WireItem, void> {
    for (;;) {
      const batch = this.#batch;
      const size = batch ? batch.bytes - this.#begunBytes : piece.indexOf(LINE_FEED) + 1;
      if (size <= 0 || size > piece.length) return this.#keep(piece);
      const whole = this.#complete(piece.subarray(0, size));
      piece = piece.subarray(size);
      if (batch) {
        this.#batch = undefined;
        yield Object.assign(batch, { entries: readEntries(whole) });
        continue;
      }
      const line = whole.length > 1 ? decoder.decode(whole) : "";
      if (!line.startsWith("data: ")) continue;
      const item = JSON.parse(line.slice(6)) as WireItem;
      if (item.type !== "batch") yield item;
      else if (item.bytes > 0) this.#batch = item;
      else throw new Error("the daemon has sent a batch without bytes");
    }
  }

  #keep(piece: Uint8Array): void {
    if (piece.length) this.#begun.push(piece);
    this.#begunBytes += piece.length;
    if (this.#begunBytes > LINE_BYTES_MAX) throw new Error("the daemon has sent too large an item");
  }

  #complete(last: Uint8Array): Uint8Array {
    if (!this.#begunBytes) return last;
    const whole = joinBytes([...this.#begun, last]);
    this.#begun = [];
    this.#begunBytes = 0;
    return whole;
  }
}
