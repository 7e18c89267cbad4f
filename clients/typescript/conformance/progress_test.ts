// Reports of progress, where the scenarios cannot look: in a reader that never waits.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Client, type Subscription } from "grapevine-client";

const EVENTS = 1000;

/** The subscription has one batch. Nobody answers the reports, so one is always due. */
async function withBatch(
  test: (events: Subscription, hasReported: () => boolean) => Promise<void>,
  heartbeatMs = 10,
): Promise<void> {
  let stream: ServerResponse;
  let hasReported = false;
  const send = (item: object) => stream.write(`data: ${JSON.stringify(item)}\n`);
  const daemon = createServer((request, response) => {
    if (request.url?.endsWith("/progress")) return void (hasReported = true);
    response.setHeader("content-type", "application/json");
    if (request.method === "POST") {
      stream = response;
      return void send({ type: "session", id: "s", heartbeat_ms: heartbeatMs });
    }
    response.end('{"cursor": "at:life-0"}');
    if (request.method !== "PUT") return;
    const entries = "\x01\0\0\0\0t".repeat(EVENTS);
    const place = { life: "life", offset: 0, publisher: "p", epoch: 1, sequence: 0 };
    send({ type: "batch", subscription: "1", bytes: entries.length, ...place });
    stream.write(`${entries}\n`);
  }).listen(0, "127.0.0.1");
  await once(daemon, "listening");
  const url = `http://127.0.0.1:${(daemon.address() as AddressInfo).port}`;
  const client = new Client({ url, overlay: "test", onError: assert.fail });
  await test(await client.subscribe("t"), () => hasReported);
  await client.close();
  daemon.close();
}

function work(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

async function aReaderThatNeverWaitsStillReports(): Promise<void> {
  await withBatch(async (events, hasReported) => {
    for (let count = 0; !hasReported(); count++) {
      assert.ok(count < EVENTS, "it has read all events without a report");
      await events.next();
      work(20);
    }
  });
}

async function aSlowReaderReportsBeforeItsSixteenthItem(): Promise<void> {
  await withBatch(async (events, hasReported) => {
    for (let count = 0; !hasReported(); count++) {
      assert.ok(count < 16, "it has read 16 events without a report");
      await events.next();
      work(110);
    }
  }, 300);
}

async function concurrentReadsKeepTheirOrderWhileAReportIsDue(): Promise<void> {
  await withBatch(async (events) => {
    await events.next();
    work(200);
    const results = await Promise.all(Array.from({ length: 100 }, () => events.next()));
    assert.deepEqual(
      results.map(({ value }) => value?.type === "event" && value.sequence),
      results.map((_, index) => index + 1),
    );
  });
}

await aReaderThatNeverWaitsStillReports();
await aSlowReaderReportsBeforeItsSixteenthItem();
await concurrentReadsKeepTheirOrderWhileAReportIsDue();
