// Reads the daemon's response to a request for keys with `raw=1`.
import { UnknownOutcome } from "./errors.js";
import type { Entry } from "./values.js";
import { decoder, LINE_FEED } from "./wire.js";

type RawEntry = Entry & { value_bytes?: number };

/** Returns the entry or the page of the first line, with the bytes after it as the values. */
export function readRawValues(whole: Uint8Array): unknown {
  // Its `slice` copies, unlike a Buffer's, so a value that is kept does not keep the response.
  const body = new Uint8Array(whole.buffer, whole.byteOffset, whole.length);
  let end = body.indexOf(LINE_FEED) + 1;
  if (!end) throw unreadable("its document has no end");
  const first = JSON.parse(decoder.decode(body.subarray(0, end))) as RawEntry & {
    entries?: RawEntry[];
  };
  const entries = (first.entries ?? [first]).map(({ value_bytes: size = -1, ...entry }) => {
    if (entry.type !== "value") return withValue(entry, undefined);
    if (!Number.isInteger(size) || size < 0) throw unreadable("a value has no valid size");
    return withValue(entry, body.slice(end, (end += size)));
  });
  if (end !== body.length)
    throw unreadable(`it has ${body.length} bytes, but its document describes ${end}`);
  return first.entries ? { ...first, entries } : entries[0];
}

export function withValue(entry: Entry, value: Uint8Array | undefined): Entry {
  entry.value = value;
  entry.text = value && decoder.decode(value);
  return entry;
}

function unreadable(cause: string): Error {
  return new UnknownOutcome(`cannot read the response of the daemon: ${cause}`);
}
