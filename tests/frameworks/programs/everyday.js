// everyday.js REDIS_PORT STATE...: runs everyday handlers, and prints what each client received.
// One server runs for each STATE, which is its daemon's folder. With the port 0 they use Grapevine.
// Ann and Bob are clients of the first server, which runs the handlers, and Cy of the last one.
// All three begin each handler in the room "game".
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { createAdapter as createRedisAdapter } from "@socket.io/redis-adapter";
import { Emitter as RedisEmitter } from "@socket.io/redis-emitter";
import { createAdapter } from "grapevine-client/socket.io";
import { Emitter } from "grapevine-client/socket.io-emitter";
import { Redis } from "ioredis";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";

const NAMES = ["ann", "bob", "cy"];
const PATIENCE_MS = 20_000;
const redisPort = Number(process.argv[2]);
const states = process.argv.slice(3);
let io;

const start = (ROLE, GRAPEVINE_STATE = states.at(-1)) =>
  fork(process.argv[1], process.argv.slice(2), { env: { ...process.env, ROLE, GRAPEVINE_STATE } });
const namesIn = async (room) => (await io.in(room).fetchSockets()).map((it) => it.data.name).sort();
const ring = (room) => io.to(room).timeout(PATIENCE_MS).emitWithAck("ring");

async function until(isDone) {
  while (!(await isDone())) await setTimeout(10);
}
const untilServers = (count) =>
  until(async () => (await io.of("/").adapter.serverCount()) === count);

const handlers = {
  "emit, then leave"(socket) {
    io.to("game").emit("over");
    socket.leave("game");
    io.to("game").emit("left");
  },
  "emit, then disconnect"(socket) {
    io.to("game").emit("banned");
    socket.disconnect();
  },
  "emit, then disconnect a room"(socket) {
    const disconnected = once(socket, "disconnect");
    io.to("game").emit("closed");
    io.in("game").disconnectSockets();
    return disconnected;
  },
  "disconnect a room, then emit to its socket"(socket) {
    io.in("ann").disconnectSockets();
    socket.emit("bye");
    return once(socket, "disconnect");
  },
  "broadcast, then emit to one socket"(socket) {
    io.emit("first");
    socket.emit("second");
    socket.broadcast.emit("third");
    io.local.emit("fourth");
  },
  "emit, then change the value"() {
    const scores = [1, 2, 3];
    io.emit("scores", scores, Buffer.from([0, 10]), new Date(0), undefined);
    scores.length = 0;
  },
  "emit a BigInt"(socket) {
    for (const method of ["emit", "serverSideEmit"]) {
      try {
        io[method]("order", { id: 1n });
      } catch {
        socket.emit("caught", method);
      }
    }
  },
  async "move sockets between rooms"() {
    io.in("game").except("bob").socketsJoin("team");
    io.in("cy").socketsLeave("game");
    await until(async () => (await namesIn("game")).length === 2);
    io.to("team").emit("team", await namesIn("team"));
    io.except("game").emit("outside");
  },
  async "list the rooms"(socket) {
    const ids = (await io.fetchSockets()).map((it) => it.id);
    const rooms = [...(await io.of("/").adapter.allRooms())];
    socket.emit("rooms", rooms.map((room) => (ids.includes(room) ? "id" : room)).sort());
  },
  async "list the rooms of sockets whose data is no JSON"(socket) {
    await io.serverSideEmitWithAck("keep a BigInt");
    const rooms = await io.of("/").adapter.allRooms();
    socket.emit(
      "rooms",
      NAMES.filter((name) => rooms.has(name)),
    );
  },
  async "ask for acknowledgements"(socket) {
    socket.emit("answers", (await ring("game")).sort(), await ring("nobody"));
    const [cy] = await io.in("cy").fetchSockets();
    socket.emit("answer", await cy.timeout(PATIENCE_MS).emitWithAck("ring"));
    socket.emit("servers", await io.serverSideEmitWithAck("ping"));
  },
  async "go on after a deploy"(socket) {
    const old = start("server");
    await untilServers(states.length + 1);
    old.kill("SIGTERM");
    await once(old, "exit");
    socket.emit("answers", (await ring("game")).sort(), await namesIn("game"));
  },
  async "emit after the close of a server"(socket) {
    const old = start("server");
    const [port] = await once(old, "message");
    const user = connect(`ws://127.0.0.1:${port}`, { auth: { name: "dee" }, reconnection: false });
    await once(user, "connect");
    await untilServers(states.length + 1);
    const heard = once(io.of("/"), "offline");
    old.send("close");
    await heard;
    await untilServers(states.length);
    await io.serverSideEmitWithAck("heard offline");
    socket.emit("answers", (await ring("mourners")).sort());
    old.disconnect();
  },
  async "emit from a job"(socket) {
    const heard = once(io.of("/"), "report");
    const [code] = await once(start("job"), "exit");
    socket.emit("job", code, await heard);
    await io.serverSideEmitWithAck("reported"); // The job's messages have reached all servers.
  },
};

async function runJob() {
  process.disconnect();
  const redis = redisPort && new Redis(redisPort);
  const emitter = redis ? new RedisEmitter(redis) : new Emitter({ name: "everyday" });
  emitter.emit("all", Buffer.from([1]));
  emitter.of("other").emit("unheard");
  emitter.in(["ann", "cy"]).socketsJoin("team");
  emitter.to("team").except("ann").compress(false).emit("team");
  emitter.in("cy").socketsLeave("team");
  emitter.to("team").emit("smaller team");
  emitter.in("bob").disconnectSockets();
  emitter.serverSideEmit("report", 7);
  if (redis) await redis.quit();
}

function runServer() {
  const adapter = redisPort
    ? createRedisAdapter(new Redis(redisPort), new Redis(redisPort))
    : createAdapter({ name: "everyday" });
  io = new Server(0, { adapter, connectionStateRecovery: process.env.RECOVERY && {} });
  io.on("ping", (answer) => answer("pong"));
  const reported = once(io.of("/"), "report");
  io.on("reported", (answer) => reported.then(answer));
  const offline = once(io.of("/"), "offline");
  io.on("heard offline", (answer) => offline.then(answer));
  io.on("keep a BigInt", (answer) => {
    for (const socket of io.of("/").sockets.values()) socket.data.id = 1n;
    answer();
  });
  const closed = once(process, "message").then(() => io.close());
  io.on("connection", (socket) => {
    socket.on("disconnect", async (reason) => {
      if (reason !== "server shutting down") return;
      io.emit("leaving", socket.data.name);
      await null;
      io.emit("saving");
      await closed;
      io.emit("offline");
      io.in(["bob", "cy"]).socketsJoin("mourners");
      io.serverSideEmit("offline");
    });
    socket.data.name = socket.handshake.auth.name;
    socket.join(["game", socket.data.name]);
    socket.on("run", async (name, ids) => {
      await untilServers(states.length);
      await handlers[name](socket);
      // The clients of the next handler may have connected already.
      io.to(ids).emit("end");
      io.in(ids).disconnectSockets();
    });
  });
  process.on("disconnect", () => process.exit());
  process.send(io.httpServer.address().port);
}

async function runClients() {
  const servers = states.map((state) => start("server", state));
  const ports = (await Promise.all(servers.map((it) => once(it, "message")))).flatMap(([it]) => it);
  const results = {};
  for (const handler of Object.keys(handlers)) {
    const received = (results[handler] = {});
    const clients = NAMES.map((name) => {
      const options = { transports: ["websocket"], forceNew: true, auth: { name } };
      const client = connect(`ws://127.0.0.1:${ports.at(name === "cy" ? -1 : 0)}`, options);
      received[name] = [];
      client.onAny((...words) => received[name].push(words));
      return client.on("ring", (answer) => answer(name));
    });
    await Promise.all(clients.map((client) => once(client, "connect")));
    clients[0].emit(
      "run",
      handler,
      clients.map((client) => client.id),
    );
    await Promise.all(clients.map((client) => once(client, "disconnect")));
  }
  console.log(JSON.stringify(results));
  for (const server of servers) server.disconnect();
}

await { job: runJob, server: runServer, clients: runClients }[process.env.ROLE ?? "clients"]();
