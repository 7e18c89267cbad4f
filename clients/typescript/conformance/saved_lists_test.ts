// What the scenario saved_lists cannot see. The daemon is a fake, so that it can refuse.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { setTimeout } from "node:timers/promises";
import { Client } from "grapevine-client";

const instance = { id: "web-1", host_id: "1", address: "127.0.0.1", port: 1, weight: 1, new: 7 };
let refusals: { POST?: number; PUT?: number } = {};
let isAway = false;
let stream: ServerResponse;
const daemon = createServer(({ method, url, socket }, response) => {
  const send = (item: object) => stream.write(`data: ${JSON.stringify(item)}\n`);
  const status = refusals[method as "POST" | "PUT"];
  if (isAway) return socket.destroy();
  if (status) return response.writeHead(status).end();
  if (method === "POST") {
    stream = response;
    return send({ type: "session", id: "s", heartbeat_ms: 15_000 });
  }
  if (method === "PUT") {
    const subscription = url!.split("/").pop();
    send({ type: "instances", subscription, is_whole: true, changed: [instance] });
  }
  response.end();
}).listen(0, "127.0.0.1");
await once(daemon, "listening");

const url = `http://127.0.0.1:${(daemon.address() as AddressInfo).port}`;
const newClient = () => new Client({ url, overlay: "test", onError() {} });

/** How many instances a new client finds. */
async function count(): Promise<number> {
  await using client = newClient();
  return (await client.lookup("web")).instances.length;
}

async function onlyAWholeListWithinTheLimitIsUsed(folder: string): Promise<void> {
  assert.equal(await count(), 1);
  isAway = true;
  const path = `${folder}/${fs.readdirSync(folder)[0]}`;
  const saved = fs.readFileSync(path, "utf8");
  assert.equal(fs.statSync(path).mode & 0o777, 0o600);
  assert.deepEqual(JSON.parse(saved), { instances: [instance] });
  for (const [content, expected] of [
    [saved.padEnd(16 << 20), 1],
    [saved.padEnd((16 << 20) + 1), 0],
    [saved.slice(0, -1), 0],
    ['{"instances": [null]}', 0],
    ['{"instances": 1}', 0],
    ["", 0],
  ] as const) {
    fs.writeFileSync(path, content);
    assert.equal(await count(), expected);
  }
}

async function nothingIsSavedWithOffOrBehindALink(folder: string): Promise<void> {
  fs.symlinkSync(folder, `${folder}-link`);
  for (process.env.GRAPEVINE_LISTS of ["off", `${folder}-link`, `${folder}-link/`]) {
    for (isAway of [false, true]) assert.equal(await count(), isAway ? 0 : 1);
  }
  assert.deepEqual(fs.readdirSync(folder), []);
  assert.ok(!fs.existsSync("off"));
}

async function aRefusalDeletesTheList(folder: string): Promise<void> {
  for (const each of [{ POST: 401 }, { POST: 403 }, { PUT: 403 }]) {
    await count();
    assert.equal(fs.readdirSync(folder).length, 1);
    refusals = each;
    await assert.rejects(count(), { name: "Refused" });
    assert.deepEqual(fs.readdirSync(folder), []);
    refusals = {};
  }
  await using client = newClient();
  await client.lookup("web");
  assert.equal(fs.readdirSync(folder).length, 1);
  refusals = { POST: 401 };
  stream.destroy();
  while (fs.readdirSync(folder).length) await setTimeout(5);
}

async function theFirstWriteDeletesOnlyOldLists(folder: string): Promise<void> {
  const old = `${"a".repeat(64)}.json`;
  const ages = { [old]: 61, [`${"b".repeat(64)}.json`]: 59, "notes.json": 61 };
  for (const [name, minutes] of Object.entries(ages)) {
    const at = new Date(Date.now() - minutes * 60_000);
    fs.writeFileSync(`${folder}/${name}`, "");
    fs.utimesSync(`${folder}/${name}`, at, at);
  }
  await count();
  assert.equal(fs.readdirSync(folder).length, 3);
  assert.ok(!fs.existsSync(`${folder}/${old}`));
}

const root = fs.mkdtempSync(`${tmpdir()}/gv-lists`);
const before = process.env.GRAPEVINE_LISTS;
for (const test of [
  onlyAWholeListWithinTheLimitIsUsed,
  nothingIsSavedWithOffOrBehindALink,
  aRefusalDeletesTheList,
  theFirstWriteDeletesOnlyOldLists,
]) {
  [isAway, refusals] = [false, {}];
  await test((process.env.GRAPEVINE_LISTS = fs.mkdtempSync(`${root}/`)));
}
process.env.GRAPEVINE_LISTS = before ?? "";
fs.rmSync(root, { recursive: true });
daemon.close();
