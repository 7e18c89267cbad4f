// caller.js call|subscribe [TOPIC]: one side of a Pair in bench/plain.py.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "grapevine-client";
import Redis from "ioredis";

const PAYLOAD_BYTES = 128;
const redisPort = Number(process.env.REDIS_PORT ?? 0);
const natsPort = Number(process.env.NATS_PORT ?? 0);
const client = await connect();

async function connect() {
  if (redisPort) return new Redis(redisPort, process.env.REDIS_HOST);
  if (!natsPort) return new Client();
  // The client of NATS is in NODE_PATH, where `import` does not look.
  const nats = createRequire(import.meta.url)("@nats-io/transport-node");
  const connection = await nats.connect({ servers: `127.0.0.1:${natsPort}` });
  // Both calls wait for the server, as those of the other systems do.
  return {
    publish(topic, text) {
      connection.publish(topic, text);
      return connection.flush();
    },
    async subscribe(topic) {
      const messages = connection.subscribe(topic);
      await connection.flush();
      return messages;
    },
  };
}

async function call() {
  if (!natsPort) await client[redisPort ? "set" : "put"]("key", "v".repeat(PAYLOAD_BYTES));
  console.log("ready");
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, topic, lengthMs, pauseMs] = JSON.parse(line);
    const [begun, used] = [performance.now(), process.cpuUsage()];
    let count = 0;
    for (; count === 0 || performance.now() < begun + lengthMs; count++) {
      if (name === "get") await client.get("key");
      else await client.publish(topic, `${process.hrtime.bigint()}`.padStart(PAYLOAD_BYTES, "0"));
      if (pauseMs) await sleep(pauseMs);
    }
    const { user, system } = process.cpuUsage(used);
    const figures = [count, (performance.now() - begun) / 1000, (user + system) / 1e6];
    await client.publish(topic, "end");
    console.log(JSON.stringify(figures));
  }
}

async function subscribe() {
  const delays = [];
  const receive = (text) => {
    if (text === "end") console.log(delays.splice(0).join(" "));
    else delays.push(process.hrtime.bigint() - BigInt(text));
  };
  const items = await client.subscribe(process.argv[3]);
  console.log("ready");
  if (redisPort) client.on("message", (_, text) => receive(text));
  else for await (const item of items) receive(natsPort ? item.string() : item.text);
}

await (process.argv[2] === "call" ? call() : subscribe());
