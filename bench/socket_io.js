// A server or the clients of socket_io.py, which sends expressions to evaluate.
import { once } from "node:events";
import { setImmediate, setTimeout } from "node:timers/promises";
import { createAdapter as createRedisAdapter } from "@socket.io/redis-adapter";
import { createAdapter } from "grapevine-client/socket.io";
import { Redis } from "ioredis";
import { Server } from "socket.io";
import { io as connectClient } from "socket.io-client";
import { serve } from "./commands.js";

const PADDING = "x".repeat(100);
const nowMs = () => Number(process.hrtime.bigint()) / 1e6; // All processes share this clock.

let io;
let delays = [];
let lastAt = 0;

function listen(redisPort) {
  io = new Server(0);
  io.adapter(
    redisPort
      ? createRedisAdapter(new Redis(redisPort), new Redis(redisPort))
      : createAdapter({ name: "bench" }),
  );
  return io.httpServer.address().port;
}

async function connect(port) {
  const socket = connectClient(`http://127.0.0.1:${port}`, { transports: ["websocket"] });
  socket.on("line", (sentAt) => delays.push((lastAt = nowMs()) - sentAt));
  await once(socket, "connect");
}

/** With the rate 0, as fast as it can. Returns the time of the start. */
async function broadcast(count, rate) {
  const start = nowMs();
  for (let sent = 0; sent < count; sent++) {
    const earlyMs = start + (1000 * sent) / rate - nowMs();
    if (rate && earlyMs > 0) await setTimeout(earlyMs);
    else if (sent % 100 === 0) await setImmediate();
    io.emit("line", nowMs(), PADDING);
  }
  return start;
}

async function collect(count) {
  while (delays.length < count) await setTimeout(20);
  const result = { lastAt, delays };
  delays = [];
  return result;
}

await serve((code) => eval(code));
