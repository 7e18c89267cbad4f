// Reads the response to a plain call on the Unix socket. Browsers never load this file.
//
// It reads what the daemon writes: HTTP/1.1 with a Content-Length, or without a body.
import type { HeaderName, Incoming } from "./platform.js";
import { joinBytes } from "./wire.js";

// The daemon's own limit for requests. At the limit: a longer head is an error.
const HEAD_BYTES_MAX = 16 << 10;
// The size of a full key-value store. At the limit: a longer body is an error.
const BODY_BYTES_MAX = 1 << 30;

export const NAME = "[-!#$%&'*+.^_`|~0-9A-Za-z]+"; // RFC 9110, section 5.6.2.
const STATUS_LINE = /^HTTP\/1\.1 [2-5]\d\d [ -~]*\r\n/;
const HEAD = new RegExp(`${STATUS_LINE.source}(?:${NAME}:[\t -~\x80-\xff]*\r\n)*$`);

type Head = {
  status: number;
  contentType: string;
  retryAfter: string;
  keepsConnection: boolean;
  bodyBytes: number;
};
export type WholeResponse = Incoming & { keepsConnection: boolean };

/** Reads the response to one request. It is of no use after a response or an error. */
export class ResponseReader {
  readonly #pieces: Buffer[] = [];
  #unparsed?: Buffer;
  #head?: Head;
  #receivedBytes = 0; // Of the body.

  constructor(private readonly method: string) {}

  get hasHead(): boolean {
    return this.#head !== undefined;
  }

  /** Returns the response when it is whole. Throws if the daemon cannot have written it. */
  feed(piece: Buffer): WholeResponse | undefined {
    if (!this.#head) {
      if (this.#unparsed) piece = Buffer.concat([this.#unparsed, piece]);
      const end = piece.indexOf("\r\n\r\n", 0, "latin1");
      if ((end < 0 ? piece.length + 1 : end + 4) > HEAD_BYTES_MAX)
        throw new Error(`its head is longer than ${HEAD_BYTES_MAX} bytes`);
      if (end < 0) return void (this.#unparsed = piece);
      this.#head = readHead(piece.toString("latin1", 0, end + 2), this.method);
      piece = piece.subarray(end + 4);
    }
    const { status, contentType, retryAfter, keepsConnection, bodyBytes } = this.#head;
    this.#pieces.push(piece);
    this.#receivedBytes += piece.length;
    if (this.#receivedBytes < bodyBytes) return undefined;
    let body = joinBytes(this.#pieces);
    if (body.length > bodyBytes) {
      // An early refusal closes the connection, and has a body even for HEAD.
      if (keepsConnection) throw new Error("further bytes follow it");
      body = body.subarray(0, bodyBytes);
    }
    const header = (name: HeaderName) => (name === "content-type" ? contentType : retryAfter);
    return { status, keepsConnection, header, read: async (onPiece) => onPiece(body) };
  }
}

function readHead(text: string, method: string): Head {
  if (!HEAD.test(text)) {
    if (STATUS_LINE.test(text)) throw new Error("a header is malformed");
    const start = JSON.stringify(text.slice(0, 40));
    throw new Error(`it begins with ${start}, not with a final status of HTTP/1.1`);
  }
  const head = text.toLowerCase();
  const status = Number(head.slice(9, 12));
  const isStream = valueOf(head, "\ntransfer-encoding:") !== undefined;
  const length = valueOf(head, "\ncontent-length:") ?? "";
  const hasBody = method !== "HEAD" && status !== 204 && status !== 304;
  if (hasBody) {
    if (isStream) throw new Error("it is a stream; use a route that answers with one document");
    if (!/^\d{1,20}$/.test(length)) throw new Error("it has no valid content-length");
    if (Number(length) > BODY_BYTES_MAX)
      throw new Error(`its body is longer than ${BODY_BYTES_MAX} bytes; ask for less`);
  }
  return {
    status,
    contentType: valueOf(head, "\ncontent-type:") ?? "",
    retryAfter: valueOf(head, "\nretry-after:") ?? "",
    keepsConnection: !valueOf(head, "\nconnection:")?.includes("close"),
    bodyBytes: hasBody ? Number(length) : 0,
  };
}

function valueOf(head: string, label: `\n${string}:`): string | undefined {
  const at = head.indexOf(label);
  if (at < 0) return undefined;
  const end = head.indexOf("\r", at);
  if (head.includes(label, end)) throw new Error(`it has the header ${label.slice(1, -1)} twice`);
  return head.slice(at + label.length, end).trim();
}
