// A chat whose replicas share their broadcasts. See docs/guide/run-in-containers.md.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { hostname } from "node:os";
import { Client } from "grapevine-client";
import { createAdapter } from "grapevine-client/socket.io";
import { Server } from "socket.io";

const page = readFileSync(new URL("index.html", import.meta.url));
const adapter = createAdapter({ name: "chat" });
const daemon = new Client({ timeoutMs: 500 });
let hasJoined = false;

// The users of a daemon that has never joined the others would hear only each other.
async function isReady() {
  hasJoined ||= await daemon.request("GET", "ready").then(
    () => true,
    (error) => console.error(error.message),
  );
  return hasJoined && adapter.connected;
}

const server = createServer(async (request, response) => {
  if (request.url === "/ready") response.writeHead((await isReady()) ? 200 : 503).end();
  else response.writeHead(200, { "Content-Type": "text/html; charset=utf-8" }).end(page);
});
// Without long polling, the replicas need no sticky sessions.
const io = new Server(server, { adapter, transports: ["websocket"] });
io.on("connection", (socket) => {
  socket.emit("replica", hostname());
  socket.on("chat", (text) => io.emit("chat", text));
});
server.listen(3000);

await Promise.race([once(process, "SIGTERM"), once(process, "SIGINT")]);
io.emit("chat", `${hostname()} stops`);
// This hands the last broadcasts to the daemon. A process that just exits can lose them.
await io.close();
await daemon.close();
