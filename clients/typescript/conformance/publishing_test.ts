// Limits, receipts and cancellation of publishing.
import assert from "node:assert/strict";
import { on, once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { Client, type Event, type PublishError, Refused } from "grapevine-client";
import { Group } from "grapevine-client/testing";

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const requests = on(server, "request");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

async function nextRequest(): Promise<{ body: string; answer(status: number): void }> {
  const [request, response] = (await requests.next()).value as [IncomingMessage, ServerResponse];
  const runs = [
    { sequence: 2, count: 1 },
    { sequence: 1, count: 1, channel: 9 },
  ];
  const receipt = JSON.stringify({ id: "p-7-1", publisher: "p", epoch: 7, runs });
  response.setHeader("content-type", "application/json");
  return { body: await text(request), answer: (status) => response.writeHead(status).end(receipt) };
}

async function aRepeatedBatchLacksAnAbortedCall(client: Client): Promise<void> {
  const abort = new AbortController();
  const first = client.publish("a");
  const aborted = client.publish("b", "", [], { signal: abort.signal });
  const ids = Promise.all([first, client.publish("c"), client.publish("d")]);
  (await nextRequest()).answer(202);
  const batch = await nextRequest();
  abort.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  batch.answer(503);
  const again = await nextRequest();
  again.answer(202);
  assert.equal(again.body, "\x01\0\0\0\0c\x01\0\0\0\0d");
  assert.deepEqual(await ids, ["p-7-1", "p-7-2", "p-7-1-9"]);
}

async function aFullBufferMakesPublishWait(client: Client): Promise<void> {
  await using publisher = client.publisher();
  await assert.rejects(publisher.publish("t".repeat(129)), RangeError);
  await publisher.publish("a");
  const first = await nextRequest();
  await publisher.publish("b", new Uint8Array(2 ** 20 - 11));
  const waiting = publisher.publish("c");
  const later = setImmediate().then(() => setImmediate("waits"));
  assert.equal(await Promise.race([waiting, later]), "waits");
  first.answer(202);
  await waiting;
  (await nextRequest()).answer(202);
  (await nextRequest()).answer(202);
}

async function eachOfManyCallsGetsItsOwnReceiptOrError(client: Client): Promise<void> {
  await using events = await client.subscribe();
  const calls = Array.from({ length: 1030 }, (_, number) => client.publish("t", `${number}`));
  await assert.rejects(client.publish("a b"), Refused);
  for (const [number, id] of calls.entries()) {
    const event = (await events.next()).value as Event;
    assert.deepEqual([event.text, event.id], [`${number}`, await id]);
  }
}

async function tooManyFailuresBecomeOneDoubtfulRange(client: Client): Promise<void> {
  const publisher = client.publisher();
  for (let number = 0; number <= 1024; number++) await publisher.publish("t");
  for (let number = 0; number <= 1024; ) {
    const request = await nextRequest();
    if (request.body === "") request.answer(number++ % 2 ? 400 : 403);
    else request.answer(422);
  }
  await assert.rejects(publisher.close(), ({ failures }: PublishError) => {
    const { first, last, wasSent } = failures.at(-1)!;
    return first === 1023 && last === 1024 && wasSent;
  });
}

{
  await using client = new Client({ url, overlay: "test", onError() {} });
  await aRepeatedBatchLacksAnAbortedCall(client);
  await aFullBufferMakesPublishWait(client);
  await tooManyFailuresBecomeOneDoubtfulRange(client);
  await using group = await Group.start(1);
  await eachOfManyCallsGetsItsOwnReceiptOrError(group.client());
}
server.close();
