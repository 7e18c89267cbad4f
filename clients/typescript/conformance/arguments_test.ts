// What plain JavaScript can pass. The type `never` lets the compiler accept it.
import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";
import { Client, type Event } from "grapevine-client";
import { Group } from "grapevine-client/testing";

await using group = await Group.start();
const client = group.client();
const saysWhatToPass = { name: "TypeError", message: /; pass / };

async function contentThatWouldBeLostIsATypeError(): Promise<void> {
  await client.put("k", "old");
  const buffer = new ArrayBuffer(1);
  const views = [new DataView(buffer), Float32Array.of(0.5), Uint16Array.of(65)];
  const objects = [{ id: 7 }, new Date(), new Map([[1, 2]]), new URL("http://a/"), new Error("a")];
  const empty = [{}, [], new Map(), new ArrayBuffer(0)];
  const lists = [["a"], [65], { 0: 65, length: 1 }];
  const wrong = [true, 42, null, buffer, ...objects, ...views, ...empty, ...lists];
  for (const data of wrong as never[]) {
    await assert.rejects(client.put("k", data), saysWhatToPass);
    await assert.rejects(client.publish("t", data), saysWhatToPass);
    await assert.rejects(client.publisher().publish("t", data), saysWhatToPass);
    await assert.rejects(client.ask("q", data), saysWhatToPass);
  }
  assert.equal((await client.get("k"))?.text, "old");
  for (const call of [
    () => client.get({ id: 7 } as never),
    () => client.publish(undefined as never),
    () => client.subscribe(/a/ as never),
    () => client.subscribe({ topic: "a" } as never),
    () => client.subscribe(new Set("a") as never),
    () => client.subscribe("a", "b"),
    () => client.lookup("web", "blue" as never),
    () => client.changeSet("s", new Set("a") as never),
    () => client.register({ name: "web", metadata: new Map([["a", "b"]]) as never }),
  ]) {
    await assert.rejects(call(), saysWhatToPass);
  }
}

async function aBufferAndAnArrayOfAnotherRealmAreBytes(): Promise<void> {
  await using events = await client.subscribe("bytes");
  const foreign: unknown = runInNewContext("Uint8Array.of(65)");
  for (const data of [Buffer.from("A"), foreign] as never[]) {
    await client.publish("bytes", data);
    assert.equal(((await events.next()).value as Event).text, "A");
  }
}

async function anArrayMeansThoseTopics(): Promise<void> {
  await using events = await client.subscribe(["a", "b"]);
  for (const topic of ["other", "a", "b"]) await client.publish(topic);
  for (const topic of ["a", "b"]) assert.equal(((await events.next()).value as Event).topic, topic);
}

async function whatWouldSelectEverythingIsRefused(): Promise<void> {
  const refuses = (call: Promise<unknown>, message: RegExp) =>
    assert.rejects(call, { name: "TypeError", message });
  await refuses(client.subscribe([]), /lists of the subscription are empty/);
  for (const filter of [{ topcs: ["a"] }, { subject: "a" }] as never[])
    await refuses(client.subscribe(filter), /no option '\w+'; pass a topic/);
  for (const key of ["topic", "Topics", "tpoics", "topicss", "topocs"])
    await refuses(client.subscribe({ [key]: ["a"], cursor: undefined }), /pass topics instead/);
  await refuses(client.declare("a", "g", { from_now: true } as never), /fromNow/);
  await refuses(client.subscribe({ topics: ["a"], from_oldest: true } as never), /pass fromOldest/);
  await refuses(client.subscribe("a", { cursor: "c" } as never), /pass it in the filter/);
  for (const options of [{ filter: ["dc=a"] }, { dc: "a" }, ["dc=a"], "dc=a"] as never[])
    await refuses(client.ask("q", "", options), /pass options such as/);
  for (const key of ["were", "Where", "filter", "filters"])
    await refuses(client.ask("q", "", { [key]: ["dc=a"], timeoutMs: 1 }), /pass where instead/);
  await refuses(client.ask("q", "", { where: [], timeout: 1 } as never), /pass timeoutMs/);
  await refuses(client.follow("k", { save: true } as never), /pass saved/);
  assert.throws(() => new Client({ overlays: "staging" } as never), /pass overlay instead/);
}

async function aCallbackIsRefused(): Promise<void> {
  const callback = (() => {}) as never;
  for (const call of [
    client.subscribe("a", callback),
    client.subscribe(callback),
    client.follow("k", callback),
    client.lookup("web", callback),
    client.lookup("web", [], callback),
    client.register({ name: "web" }, callback),
    client.ask("q", "", callback),
    client.publish("t", "", callback),
    client.put("k", "v", callback),
    client.get("k", callback),
    client.entries(callback),
    client.members(callback),
  ].map((each) => assert.rejects(each, /takes no callback/)))
    await call;
}

async function anObjectOfTheProgramIsAFilter(): Promise<void> {
  const job = { topics: ["own"], name: "job", service: "billing", key: 7, run() {} };
  await using events = await client.subscribe(job);
  for (const topic of ["other", "own"]) await client.publish(topic);
  assert.equal(((await events.next()).value as Event).topic, "own");
  const settings = { state: group.states[0], stage: "test", port: 80 };
  await new Client(settings).close();
}

await whatWouldSelectEverythingIsRefused();
await aCallbackIsRefused();
await anObjectOfTheProgramIsAFilter();
await contentThatWouldBeLostIsATypeError();
await aBufferAndAnArrayOfAnotherRealmAreBytes();
await anArrayMeansThoseTopics();
