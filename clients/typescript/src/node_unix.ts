// Plain calls on kept connections to a Unix socket. Browsers never load this file.
//
// Node's HTTP client would take most of the time of a short request.
import { connect, type Socket } from "node:net";
import { Refused, toError, UnknownOutcome } from "./errors.js";
import { NAME, ResponseReader } from "./node_reader.js";
import { type Incoming, type Outgoing, unanswered, type Written } from "./platform.js";
import type { LazyAbortController } from "./waiting.js";

// The daemon closes an idle connection after 60 seconds.
export const IDLE_MS_MAX = 30_000;
export const IDLE_CONNECTIONS_MAX = 8; // At the limit, a further one is closed.
const METHOD = new RegExp(`^${NAME}$`);
const PATH = /^[!-~]+$/;
const HEADER_VALUE = /^[ -~]*$/;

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

  /** Throws `Refused`, with nothing sent, if HTTP cannot carry the request. */
  send(url: string, path: string, request: Outgoing, abort: LazyAbortController) {
    const method = request.method.toUpperCase();
    return this.#exchange(url, formatRequest(method, path, request), method, abort);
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

  /** Only a whole response makes a connection idle. Each other end of a call destroys it. */
  #exchange(
    url: string,
    bytes: string | Buffer,
    method: string,
    abort: LazyAbortController,
  ): Promise<Incoming> {
    return new Promise((resolve, reject) => {
      const connection = this.#acquire(url);
      const socket = connection.socket.ref();
      const reader = new ResponseReader(method);
      let written: Written = "nothing";
      abort.onAbort = () => socket.destroy(toError(abort.signal.reason));
      connection.onError = (error) =>
        reject(unanswered(url, error, reader.hasHead ? "all" : written, abort.signal));
      connection.onPiece = (piece) => {
        let response;
        try {
          response = reader.feed(piece);
        } catch (error) {
          const cause = toError(error).message;
          reject(new UnknownOutcome(`cannot read the response of the daemon at ${url}: ${cause}`));
          return void socket.destroy();
        }
        if (!response) return;
        // The socket may soon carry another request.
        connection.onPiece = connection.onError = abort.onAbort = undefined;
        connection.idleSince = performance.now();
        const isReusable = response.keepsConnection && written === "all";
        if (isReusable && this.#idle.length < IDLE_CONNECTIONS_MAX) this.#idle.push(connection);
        else socket.destroy();
        socket.unref();
        resolve(response);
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

function formatRequest(method: string, path: string, request: Outgoing): string | Buffer {
  const { headers, body = "" } = request;
  if (!METHOD.test(method)) {
    const detail = `${JSON.stringify(method)} is no method of HTTP`;
    throw new Refused(400, detail, "use one such as GET", "method");
  }
  if (!PATH.test(path)) {
    const cure = "percent-encode blanks and all that is not printable ASCII";
    throw new Refused(400, `the path ${JSON.stringify(path)} cannot be sent`, cure, "path");
  }
  // The other headers are constants.
  if (!HEADER_VALUE.test(headers.authorization ?? "")) {
    const cure = "give the token, and nothing else";
    throw new Refused(400, "the token is not printable ASCII", cure, "token");
  }
  let head = `${method} ${path} HTTP/1.1\r\nhost: localhost\r\n`;
  for (const name of Object.keys(headers)) head += `${name}: ${headers[name]}\r\n`;
  head += `content-length: ${Buffer.byteLength(body)}\r\n\r\n`;
  return typeof body === "string" ? head + body : Buffer.concat([Buffer.from(head), body]);
}
