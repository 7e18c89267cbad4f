// The log of losses, where the scenarios cannot look: at the exit of a process.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";

const PROGRAM = `
  import { Client } from "grapevine-client";
  const orders = await new Client({ url: process.argv[1], overlay: "test" }).subscribe("orders");
  for (let count = 0; count < 3; count++) await orders.next();
  process.exit();`;

async function anExitLogsTheLossesThatWaitForTheirLine(): Promise<void> {
  let stream: ServerResponse;
  const send = (item: object) => stream.write(`data: ${JSON.stringify(item)}\n\n`);
  const daemon = createServer((request, response) => {
    response.setHeader("content-type", "application/json");
    if (request.method === "POST") {
      stream = response;
      return send({ type: "session", id: "s", heartbeat_ms: 60_000 });
    }
    response.end('{"cursor": "p:0"}');
    for (const last of [1, 2, 3]) send({ type: "gap", subscription: "1", first: 1, last });
  }).listen(0, "127.0.0.1");
  await once(daemon, "listening");
  const url = `http://127.0.0.1:${(daemon.address() as AddressInfo).port}`;
  const words = ["--input-type=module", "--eval", PROGRAM, url];
  const cwd = new URL(".", import.meta.url);
  const { stderr } = await promisify(execFile)(process.execPath, words, { cwd });
  assert.deepEqual(stderr.match(/(?<=has lost )\d+/g), ["1", "5"]);
  daemon.close();
}

await anExitLogsTheLossesThatWaitForTheirLine();
