// A daemon that closes connections or is away. A link to its state folder makes it come and go.
import assert from "node:assert/strict";
import dns from "node:dns/promises";
import { once } from "node:events";
import fs from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { setImmediate } from "node:timers/promises";
import { Client } from "grapevine-client";
import { fetchByName } from "grapevine-client/fetch";
import { Group } from "grapevine-client/testing";

await using group = await Group.start();
const root = fs.mkdtempSync(`${tmpdir()}/gv-outage`);
const server = createServer((_request, response) => response.end("hello")).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address() as AddressInfo;

async function aClosedTcpConnectionIsNotUsed(): Promise<void> {
  await using client = new Client({ url: `http://127.0.0.1:${port}` });
  for (let round = 0; round < 3; round++) {
    assert.equal(await client.request("POST", "/", {}), "hello");
    await setImmediate();
    server.closeAllConnections();
  }
}

async function anAbortedCallLeavesItsTcpConnectionToNoOther(): Promise<void> {
  const daemon = createServer().listen(0, "127.0.0.1");
  await once(daemon, "listening");
  const nextResponse = async () => (await once(daemon, "request"))[1] as ServerResponse;
  const url = `http://127.0.0.1:${(daemon.address() as AddressInfo).port}`;
  for (const beginning of ["", "late"]) {
    await using client = new Client({ url });
    const controller = new AbortController();
    const aborted = assert.rejects(client.request("POST", "/", {}, controller), /aborted/);
    const first = await nextResponse();
    const { socket } = first;
    if (beginning) await new Promise((resolve) => first.write(beginning, resolve));
    await setImmediate().then(setImmediate); // The client reads it.
    controller.abort();
    await aborted;
    const call = client.request("POST", "/", {});
    first.end("late");
    const second = await nextResponse();
    assert.notEqual(second.socket, socket);
    second.end("own");
    assert.equal(await call, "own");
  }
  daemon.close();
}

async function aPartlyWrittenRequestIsRepeated(): Promise<void> {
  let count = 0;
  const daemon = createServer((request, response) => {
    if (++count === 1) request.socket.destroy();
    else request.resume().on("end", () => response.end("whole"));
  }).listen(`${root}/socket`);
  await using client = new Client({ url: `unix:${root}/socket` });
  assert.equal(await client.request("POST", "/", "x".repeat(1 << 20)), "whole");
  daemon.close();
}

async function aNameWithoutAnAddressWaitsForTheDaemon(): Promise<void> {
  await group.client().register({ name: "booting", address: "127.0.0.1", port });
  await using client = new Client({ state: `${root}/late`, onError() {} });
  const { lookup } = dns;
  dns.lookup = (): Promise<never> => {
    fs.symlinkSync(group.states[0]!, `${root}/late`);
    return Promise.reject(new Error("no address"));
  };
  assert.equal(await (await fetchByName(client)("http://booting:80/")).text(), "hello");
  dns.lookup = lookup;
}

async function onlyAWholeSavedCopyIsUsed(): Promise<void> {
  const state = `${root}/state`;
  fs.symlinkSync(group.states[0]!, state);
  await using writer = new Client({ state });
  await writer.put("f/bytes", Uint8Array.of(255, 0));
  await writer.put("f/empty", "");
  await writer.changeSet("f/set", ["a"]);
  const live = await writer.follow("f/", { saved: true });
  await live.changes();
  fs.unlinkSync(state);
  await using reader = new Client({ state, onError() {} });
  assert.deepEqual((await reader.follow("f/", { saved: true })).entries, live.entries);
  const name = fs.readdirSync(root).find((each) => each.endsWith(".keys"))!;
  for (const damaged of ["", "null", '{"entries": [7]}']) {
    fs.writeFileSync(`${root}/${name}`, damaged);
    assert.equal((await reader.follow("f/", { saved: true })).hasCopy, false);
  }
}

async function aRefusalFailsASavedFollow(): Promise<void> {
  await using client = new Client({ state: group.states[0], token: "wrong", onError() {} });
  await assert.rejects(client.ready(), { status: 401 });
  await assert.rejects(client.follow("f/", { saved: true }), { status: 401 });
}

const before = process.env.GRAPEVINE_LISTS;
process.env.GRAPEVINE_LISTS = root;
await aClosedTcpConnectionIsNotUsed();
await anAbortedCallLeavesItsTcpConnectionToNoOther();
await aPartlyWrittenRequestIsRepeated();
await aNameWithoutAnAddressWaitsForTheDaemon();
await onlyAWholeSavedCopyIsUsed();
await aRefusalFailsASavedFollow();
process.env.GRAPEVINE_LISTS = before ?? "";
fs.rmSync(root, { recursive: true });
server.close();
server.closeAllConnections();
