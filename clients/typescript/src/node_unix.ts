// Requests on kept connections to a Unix socket. Browsers never load this file.
//
// Node's HTTP client takes most of the time of a short request. So this file writes the request,
// and reads the daemon's usual response: one plain head, and a body of the length that it states.
// Node's parser gets all other bytes, so it alone decides what is malformed.
import { ClientRequest } from "node:http";
import { connect, type Socket } from "node:net";
import { toError } from "./errors.js";
import { incomingOf } from "./node_response.js";
import { type Incoming, type Outgoing, unanswered, type Written } from "./platform.js";
import { LazyAbortController } from "./waiting.js";
import { joinBytes } from "./wire.js";

// The daemon closes an idle connection after 60 seconds.
export const IDLE_MS_MAX = 30_000;
export const IDLE_CONNECTIONS_MAX = 8; // At the limit, a further one is closed.
const HEAD_BYTES_MAX = 1024; // At the limit, Node's parser reads the response.
const METHODS = ["GET", "POST", "PUT", "DELETE"];
const PLAIN_PATH = /^[!-~]+$/;
const PLAIN_VALUE = /^[ -~]*$/;
// No field of this head changes where the body ends, or whether the connection stays open.
const FIELD = "(?:date|etag|location|cache-control|content-type|retry-after): [ -~]*\r\n";
const PLAIN_HEAD = new RegExp(
  `^HTTP/1\\.1 (?:204 [ -~]*\r\n(?:${FIELD})*|` +
    `(?!204)[245]\\d\\d [ -~]*\r\n(?:${FIELD})*content-length: (\\d{1,9})\r\n)\r\n`,
);

/** It carries one request at a time, and has the handlers only meanwhile. */
type Connection = {
  url: string;
  socket: Socket;
  idleSince: number;
  onPiece?: (piece: Buffer) => void;
  onError?: (error: Error) => void;
};

export class UnixConnections {
  readonly #idle: Connection[] = [];

  /** Undefined, with nothing sent, for TCP, for a stream, and for what Node must check or encode. */
  send(url: string, path: string, request: Outgoing): Promise<Incoming> | undefined {
    const { method, headers, body = "", abort } = request;
    if (!url.startsWith("unix:") || !(abort instanceof LazyAbortController)) return undefined;
    if (!METHODS.includes(method) || !PLAIN_PATH.test(path)) return undefined;
    let head = `${method} ${path} HTTP/1.1\r\nhost: localhost\r\n`;
    for (const name of Object.keys(headers)) {
      if (!PLAIN_VALUE.test(headers[name]!)) return undefined;
      head += `${name}: ${headers[name]}\r\n`;
    }
    head += `content-length: ${Buffer.byteLength(body)}\r\n\r\n`;
    const bytes = typeof body === "string" ? head + body : Buffer.concat([Buffer.from(head), body]);
    return this.#exchange(url, bytes, abort);
  }

  closeIdle(): void {
    for (const { socket } of this.#idle.splice(0)) socket.destroy();
  }

  #acquire(url: string): Connection {
    for (let kept; (kept = this.#idle.pop()); kept.socket.destroy()) {
      const isFresh = performance.now() - kept.idleSince < IDLE_MS_MAX;
      if (kept.url === url && isFresh && kept.socket.writable) return kept;
    }
    const socket: Socket = connect({ path: url.slice("unix:".length) })
      .on("data", (piece) => (connection.onPiece ? connection.onPiece(piece) : socket.destroy()))
      .on("error", (error) => connection.onError?.(error))
      .on("close", () => connection.onError?.(new Error("socket hang up")));
    const connection: Connection = { url, socket, idleSince: 0 };
    return connection;
  }

  #exchange(url: string, bytes: string | Buffer, abort: LazyAbortController): Promise<Incoming> {
    return new Promise((resolve, reject) => {
      const connection = this.#acquire(url);
      const socket = connection.socket.ref();
      const pieces: Buffer[] = [];
      let written: Written = "nothing";
      let head: RegExpExecArray | null = null;
      let receivedBytes = 0;
      const fail = (error: Error) => reject(unanswered(url, error, written, abort.signal));
      abort.onAbort = () => socket.destroy(toError(abort.signal.reason));
      // "aborted" is Node's word for a body that is cut.
      connection.onError = (error) => (head ? reject(new Error("aborted")) : fail(error));
      connection.onPiece = (piece) => {
        pieces.push(piece);
        receivedBytes += piece.length;
        head ??= PLAIN_HEAD.exec(piece.toString("latin1", 0, HEAD_BYTES_MAX));
        const wholeBytes = head ? head[0].length + Number(head[1] ?? 0) : 0;
        if (receivedBytes < wholeBytes) return;
        connection.onPiece = connection.onError = undefined;
        if (!head || receivedBytes > wholeBytes) {
          const parser = handOver(socket, pieces).on("error", fail);
          return void parser.on("response", (response) => resolve(incomingOf(response)));
        }
        abort.onAbort = undefined; // The socket may soon carry another request.
        connection.idleSince = performance.now();
        if (written !== "all" || this.#idle.length >= IDLE_CONNECTIONS_MAX) socket.destroy();
        else this.#idle.push(connection);
        socket.unref();
        resolve(plainResponse(head[0], joinBytes(pieces).subarray(head[0].length)));
      };
      const write = () => {
        written = "some";
        socket.write(bytes, (error) => (written = error ? "some" : "all"));
      };
      if (socket.connecting) socket.once("connect", write);
      else write();
    });
  }
}

function plainResponse(head: string, body: Uint8Array): Incoming {
  const header = (name: string) => {
    const at = head.indexOf(`\n${name}: `);
    return at < 0 ? "" : head.slice(at + name.length + 3, head.indexOf("\r", at));
  };
  return { status: Number(head.slice(9, 12)), header, read: async (onPiece) => onPiece(body) };
}

/** Node's client reads the response from its first byte, and then closes the connection. */
function handOver(socket: Socket, pieces: Buffer[]): ClientRequest {
  socket.pause().removeAllListeners("data").removeAllListeners("close");
  socket.unshift(Buffer.concat(pieces));
  // This request is never ended, so it writes nothing.
  return new ClientRequest({ createConnection: () => socket })
    .on("socket", () => socket.resume())
    .on("response", (response) => response.on("close", () => socket.destroy()));
}
