// What the scenarios cannot see: signals, `await using`, and the imports of the package.
import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import type { Abortable } from "grapevine-client";

// As in Node before 18.18. A call that ignores its signal must not hang the test.
const known = Object.getOwnPropertyDescriptors(Symbol);
Reflect.deleteProperty(known, "asyncDispose");
Object.assign(globalThis, { Symbol: Object.defineProperties(Symbol.bind(undefined), known) });
setTimeout(() => assert.fail("a call has not ended"), 120_000).unref();
const { Client, Closed, Unavailable } = await import("grapevine-client");
const { fetchByName } = await import("grapevine-client/fetch");
const { Group } = await import("grapevine-client/testing");

const HOUR_MS = 3_600_000;
const reason = new Error("enough");
type Call = (options: Abortable) => Promise<unknown>;

/** Aborts the call when `started` resolves, and then tries it with the aborted signal. */
async function expectAbort(call: Call, started?: Promise<unknown>): Promise<void> {
  const abort = new AbortController();
  const isReason = (error: unknown) => error === reason;
  const rejected = assert.rejects(call({ signal: abort.signal }), isReason, String(call));
  await (started ?? new Promise((resolve) => setImmediate(resolve)));
  abort.abort(reason);
  await rejected;
  await assert.rejects(call({ signal: abort.signal }), isReason, String(call));
}

async function signalsEndRequestsWithoutAnswer(): Promise<void> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = { url, overlay: "test", timeoutMs: HOUR_MS, onError() {} };
  const request = async () => (await once(server, "request"))[1] as ServerResponse;
  {
    await using client = new Client(options);
    for (const call of [
      (o) => client.request("GET", "/v1/info", undefined, o),
      (o) => client.publish("t", "x", [], o),
      (o) => client.members(o),
      (o) => client.record("a", o),
      (o) => client.setRecord("k", "v", o),
      (o) => client.deleteRecord("k", o),
      (o) => client.get("k", o),
      (o) => client.put("k", "v", undefined, o),
      (o) => client.add("k", 1, o),
      (o) => client.changeSet("k", [], [], o),
      (o) => client.delete("k", o),
      (o) => client.entries("", o),
      (o) => client.ask("q", "", o),
    ] satisfies Call[]) {
      const arrived = request();
      const closed = arrived.then((response) => once(response, "close"));
      await expectAbort(call, arrived);
      await closed;
    }
    const busy = request().then((each) => each.writeHead(429, { "retry-after": "600" }).end());
    const paused = busy.then(() => new Promise((resolve) => setTimeout(resolve, 50)));
    await expectAbort((o) => client.publish("t", "x", [], o), paused);
    await expectAbort((o) => client.ready(o), request());
    await expectAbort((o) => client.subscribe("t", o));
    await expectAbort((o) => client.lookup("web", [], o));
    await expectAbort((o) => client.serve("q", () => "", o));
  }

  // The application does not get an aborted registration, so the library must delete it.
  await using client = new Client(options);
  const put = request().then((stream) => {
    stream.write('data: {"type": "session", "id": "s", "heartbeat_ms": 15000}\n');
    return request();
  });
  await expectAbort((o) => client.register({ name: "web" }, o), put);
  (await put).end();
  const deletion = await request();
  assert.equal(deletion.req.method, "DELETE");
  deletion.end();
  server.close();
}

async function signalsEndWaits(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  const events = await client.subscribe("t");
  const web = await client.lookup("web");
  const registration = await client.register({ name: "other" });
  await expectAbort((o) => events.next(o));
  await expectAbort((o) => web.wait(1, HOUR_MS, o));
  await expectAbort((o) => registration.waitForDrain(o));
  await expectAbort((o) => registration.report("warning", "", o), Promise.resolve());
  await expectAbort(async (o) => {
    for await (const instances of web.changes(o)) assert.deepEqual(instances, []);
  });

  const { signal } = new AbortController();
  await client.publish("t", "kept", [], { signal });
  const { value: item } = await events.next({ signal });
  assert.equal(item?.type === "event" && item.text, "kept");
  assert.deepEqual(getEventListeners(signal, "abort"), []);
  await expectAbort((o) => events.items(o).next());
  assert.ok((await events.next()).done);

  await expectAbort((o) => registration.drain(HOUR_MS, o), registration.waitForDrain());
  await expectAbort((o) => registration.drain(o), Promise.resolve());
}

async function aStoppedDaemonBlocksNoCall(): Promise<void> {
  await using group = await Group.start();
  const state = group.states[0]!;
  const { pid } = JSON.parse(readFileSync(`${state}/run.json`, "utf8")) as { pid: number };
  const errors: Error[] = [];
  const patient = new Client({ state, timeoutMs: HOUR_MS, onError() {} });
  await using hasty = new Client({ state, timeoutMs: 50, onError: (error) => errors.push(error) });
  const untilReady = (): Promise<void> => hasty.ready().catch(untilReady);
  const drained = await patient.register({ name: "drained" });
  const closed = await patient.register({ name: "closed" });
  const lookup = await patient.lookup("closed");
  await lookup.wait();
  await untilReady();
  errors.length = 0;

  process.kill(pid, "SIGSTOP");
  const isStopped = () => readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T ");
  while (!isStopped()) await new Promise((resolve) => setTimeout(resolve));
  await hasty.register({ name: "late" });
  const late = await hasty.lookup("late");
  await assert.rejects(late.call(String), Unavailable);
  await assert.rejects(hasty.publish("t"), Unavailable);
  await assert.rejects(hasty.members(), Unavailable);
  const never = () => new Promise(() => {});
  await assert.rejects(lookup.call(never, { timeoutMs: 1 }), { name: "TimeoutError" });
  for (const call of [
    (o) => closed.report("warning", "", o),
    (o) => patient.members(o),
    (o) => patient.ready(o),
    (o) => patient.register({ name: "aborted" }, o),
    (o) => patient.subscribe("t", o),
    (o) => patient.serve("q", () => "", o),
    (o) => patient.lookup("other", [], o),
    (o) => fetchByName(patient)("http://other/", o),
    (o) => late.call(String, { ...o, timeoutMs: HOUR_MS }),
    (o) => lookup.call(never, o),
    (o) => drained.drain(o),
    (o) => closed.close(o),
    (o) => patient.close(o),
  ] satisfies Call[]) {
    await expectAbort(call);
  }
  process.kill(pid, "SIGCONT");

  await patient.close();
  for (const id of ["drained", "closed", "aborted"]) {
    await assert.rejects(group.client().request("GET", `local-services/${id}`), { status: 404 });
  }
  assert.ok(await late.wait());
  // The end of a stream would be another error.
  for (const { message } of errors) assert.match(message, /within 50 ms|stale/);
}

async function closingALookupLeavesEqualOnes(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  const aborted = expectAbort((o) => client.lookup("web", [], o), Promise.resolve());
  const [first, second] = await Promise.all([client.lookup("web"), client.lookup("web"), aborted]);
  const waiting = first.wait();
  await first.close();
  await first.close();
  assert.equal(await waiting, false);
  await assert.rejects(first.call(String), Closed);
  await client.register({ name: "web" });
  assert.ok(await second.wait());
}

async function aKeyThatHasComeAndGoneIsNoChange(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  const keys = await client.follow("k");
  await client.put("kept", "");
  const before = keys.entries;
  assert.deepEqual(await keys.changes(), [{ type: "key", key: "kept", entry: before[0] }]);
  await client.put("k", "");
  await client.delete("k");
  await client.delete("kept");
  while (keys.entries.length) await new Promise((resolve) => setTimeout(resolve));
  assert.deepEqual(await keys.changes(), [{ type: "key", key: "kept", entry: null }]);
  assert.equal(before.length, 1);
}

async function usingCloses(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  {
    await using used = client;
    {
      await using registration = await used.register({ name: "web" });
      await registration.report("passing");
    }
    await assert.rejects(used.request("GET", "local-services/web"), { status: 404 });
  }
  await assert.rejects(client.members(), Closed);
}

function expectNoCycle(file: string, above: string[] = []): void {
  assert.ok(!above.includes(file), `these import each other: ${above.join(", ")}`);
  for (const [, name] of readFileSync(file, "utf8").matchAll(/"(\.\/\w+\.js)"/g)) {
    expectNoCycle(createRequire(file).resolve(name!), [...above, file]);
  }
}

expectNoCycle(createRequire(import.meta.url).resolve("grapevine-client"));
await import("./types_test.js");
await import("./publishing_test.js");
await import("./arguments_test.js");
await import("./outage_test.js");
await import("./losses_test.js");
await import("./progress_test.js");
await import("./unix_test.js");
await import("./fetch_test.js");
await import("./saved_lists_test.js");
await import("./worker_test.js");
await aStoppedDaemonBlocksNoCall();
await closingALookupLeavesEqualOnes();
await aKeyThatHasComeAndGoneIsNoChange();
await usingCloses();
await signalsEndWaits();
await signalsEndRequestsWithoutAnswer();
