// JSON that may contain binary data, as the messages of Socket.IO do. Node only.
//
// A message without such data is one line of JSON. Otherwise a random marker and a number stand in
// the place of each array of bytes, so no text of a user can be taken for one. Then follow a line
// with the marker and the lengths, and the bytes.
import { randomUUID } from "node:crypto";
import type { Payload } from "./values.js";

export function encodeMessage(message: object): Buffer {
  const arrays: Uint8Array[] = [];
  let marker = "";
  const json = JSON.stringify(
    replaceBytes(message, (bytes) => `${(marker ||= randomUUID())}${arrays.push(bytes) - 1}`),
  );
  if (!marker) return Buffer.from(json);
  const index = JSON.stringify([marker, ...arrays.map((bytes) => bytes.length)]);
  return Buffer.concat([Buffer.from(`${json}\n${index}\n`), ...arrays]);
}

/** Binary data becomes a `Buffer`. */
export function decodeMessage({ payload, text }: Payload): unknown {
  if (!text.includes("\n")) return JSON.parse(text);
  const [json = "", index = ""] = text.split("\n", 2);
  const [marker, ...lengths] = JSON.parse(index) as [string, ...number[]];
  let end = payload.length - lengths.reduce((sum, length) => sum + length, 0);
  const arrays = lengths.map((length) => Buffer.from(payload.subarray(end, (end += length))));
  return JSON.parse(json, (_key, value: unknown) =>
    typeof value === "string" && value.startsWith(marker)
      ? arrays[Number(value.slice(marker.length))]
      : value,
  );
}

/** A replacer of `JSON.stringify` would come too late: `Buffer.toJSON` lists each byte. */
function replaceBytes(value: unknown, replace: (bytes: Uint8Array) => string): unknown {
  if (typeof value !== "object" || !value) return value;
  if (Array.isArray(value)) return value.map((each) => replaceBytes(each, replace));
  if (value instanceof ArrayBuffer) return replace(new Uint8Array(value));
  if (ArrayBuffer.isView(value))
    return replace(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
  const { toJSON } = value as { toJSON?: unknown };
  const plain: unknown = typeof toJSON === "function" ? toJSON.call(value) : value;
  if (plain !== value) return replaceBytes(plain, replace);
  const copy: Record<string, unknown> = { ...value };
  for (const key of Object.keys(copy)) copy[key] = replaceBytes(copy[key], replace);
  return copy;
}
