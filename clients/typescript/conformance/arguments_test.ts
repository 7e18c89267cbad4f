// What plain JavaScript can pass. The type `never` lets the compiler accept it.
import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";
import type { Event } from "grapevine-client";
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

await contentThatWouldBeLostIsATypeError();
await aBufferAndAnArrayOfAnotherRealmAreBytes();
await anArrayMeansThoseTopics();
