// The platform Node. Browsers never load this file.
import { existsSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { homedir } from "node:os";
import { setImmediate } from "node:timers";
import { urlToHttpOptions } from "node:url";
import { toError, Unavailable } from "./errors.js";
import { sendAtCleanExit } from "./node_exit.js";
import { findListFolder, ListFolder } from "./node_lists.js";
import { checkListeners, checkListenersSync, ownerOfToken, type Peer } from "./node_owner.js";
import { incomingOf } from "./node_response.js";
import { IDLE_CONNECTIONS_MAX, IDLE_MS_MAX, UnixConnections } from "./node_unix.js";
import {
  checkUrl,
  type Endpoint,
  type Incoming,
  type Outgoing,
  type Platform,
  unanswered,
  type Written,
} from "./platform.js";
import type { Options } from "./values.js";
import { LazyAbortController } from "./waiting.js";

const SYSTEM_SOCKET = "/run/grapevine/api.sock";
const KEEP = { keepAlive: true, maxFreeSockets: IDLE_CONNECTIONS_MAX, timeout: IDLE_MS_MAX };

export function nodePlatform(options: Options): Platform {
  // Who names a state folder means that daemon, but not just any overlay of it.
  const env = options.state ? {} : process.env;
  const ca = options.ca || env.GRAPEVINE_CA;
  const plain = new http.Agent(KEEP);
  const trusted = ca ? readFileSync(ca, "utf8") : undefined;
  const secure = new https.Agent({ ...KEEP, ca: trusted });
  const unix = new UnixConnections();
  const url = options.url || env.GRAPEVINE_URL;
  checkUrl(url);
  const listFolder = findListFolder();
  let lastPeer: Peer | undefined; // An exit cannot resolve the name of the daemon.
  return {
    async find(token) {
      const file = options.tokenFile || env.GRAPEVINE_TOKEN_FILE;
      // A Secret of Kubernetes may end with a line feed.
      if (!options.tokenFile) token ||= env.GRAPEVINE_TOKEN?.trim();
      const access = file && !token ? await readToken(file) : { token };
      const overlay = options.overlay || process.env.GRAPEVINE_OVERLAY;
      const state = options.state || env.GRAPEVINE_STATE;
      const identity = [url, state, overlay, access.token].map((each) => each ?? "");
      if (listFolder) this.listStore = new ListFolder(listFolder, identity);
      if (url) return { url: url.replace(/\/+$/, ""), ...access, overlay };
      return { ...(await findLocal(state, access)), overlay };
    },
    send(to, path, request) {
      // A plain call has such a controller, and a stream has not.
      if (to.url.startsWith("unix:") && request.abort instanceof LazyAbortController)
        return unix.send(to.url, path, request, request.abort);
      const agent = to.url.startsWith("https:") ? secure : plain;
      return send(agent, to.url, path, request, async (peer) => {
        if (to.owner !== undefined) await checkListeners((lastPeer = peer), to.owner);
      });
    },
    deleteAtCleanExit: (source) =>
      sendAtCleanExit(() =>
        source().map(({ to: { url, owner }, path, headers }) => {
          if (lastPeer && owner !== undefined) checkListenersSync(lastPeer, owner);
          return { ...targetOf(url, path), method: "DELETE", headers, ca: trusted };
        }),
      ),
    nextTurn: () => new Promise((resolve) => setImmediate(resolve)),
    closeIdle() {
      unix.closeIdle();
      for (const agent of [plain, secure]) {
        for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
      }
    },
  };
}

type Access = Pick<Endpoint, "token" | "owner">;

async function findLocal(state: string | undefined, access: Access): Promise<Endpoint> {
  const { token } = access;
  const home = process.env.XDG_STATE_HOME || `${homedir()}/.local/state`;
  const folders = state ? [state] : [`${home}/grapevine`, "/var/lib/grapevine"];
  for (const folder of folders) {
    const run = await readFile(`${folder}/run.json`, "utf8")
      .then((text) => JSON.parse(text) as { http: string; tls: boolean; socket?: string })
      .catch(() => undefined); // No daemon of ours runs there.
    if (!run) continue;
    if (run.socket) return { url: `unix:${run.socket}`, token };
    const address = run.http.replace(/^(0\.0\.0\.0|\[::\]):/, "127.0.0.1:");
    if (!token) access = await readToken(`${folder}/token`);
    return { url: `${run.tls ? "https" : "http"}://${address}`, ...access };
  }
  if (!state && existsSync(SYSTEM_SOCKET)) return { url: `unix:${SYSTEM_SOCKET}`, token };
  const cure = "start 'grapevine agent', or set GRAPEVINE_URL";
  const socket = state ? "" : `no socket at ${SYSTEM_SOCKET}, and `;
  throw new Unavailable(`${socket}no readable run.json in ${folders.join(" or ")}; ${cure}`);
}

async function readToken(path: string): Promise<Access> {
  const reading = Promise.all([readFile(path, "utf8"), ownerOfToken(path)]);
  const [text, owner] = await reading.catch((failure) => {
    throw new Unavailable(`cannot read the token: ${toError(failure).message}`);
  });
  if (/^[!-~]+$/.test(text.trim())) return { token: text.trim(), owner };
  throw new Unavailable(`${path} has no token; write the token into it, and nothing else`);
}

function targetOf(url: string, path: string): http.RequestOptions {
  const socketPath = url.startsWith("unix:") ? url.slice(5) : undefined;
  const base = new URL(socketPath ? "http://localhost" : url);
  // Given the URL itself, https of Node 18 ignores the path beside it.
  const { protocol, hostname, port } = urlToHttpOptions(base);
  return { protocol, hostname, port, socketPath, path: base.pathname.replace(/\/$/, "") + path };
}

function send(
  agent: http.Agent,
  url: string,
  path: string,
  request: Outgoing,
  checkPeer: (peer: Peer) => Promise<void>,
): Promise<Incoming> {
  const target = targetOf(url, path);
  const isSecure = target.protocol === "https:";
  const { method, body = "" } = request;
  const { signal } = request.abort;
  const headers = { ...request.headers, "content-length": Buffer.byteLength(body) };
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const sent = (isSecure ? https : http).request({ ...target, method, headers, agent });
    signal.onabort = () => sent.destroy(toError(signal.reason));
    let written: Written = "nothing";
    // Node writes nothing before this, not even the headers with the token.
    const write = () => {
      if (sent.destroyed) return;
      written = "some";
      // `end(body)` would add an empty write, which can fail after the whole request has arrived.
      sent.write(body, (error) => {
        if (error) return;
        written = "all";
        sent.end();
      });
    };
    sent.on("socket", (socket) => {
      // TCP accepts a write after the daemon's close. Node notices that close between two turns.
      if (sent.reusedSocket)
        return target.socketPath ? write() : setImmediate(() => setImmediate(write));
      socket.once(isSecure ? "secureConnect" : "connect", () => {
        if (target.socketPath) return write();
        const { remoteAddress: address, remotePort: port, localPort } = socket;
        if (!address || !port) return sent.destroy(new Error("the connection was reset"));
        checkPeer({ address, port, localPort }).then(write, (error) =>
          sent.destroy(toError(error)),
        );
      });
    });
    sent.on("error", (error) => reject(unanswered(url, error, written, signal)));
    sent.on("response", (response) => resolve(incomingOf(response)));
  });
}
