// publish.mjs SYSTEM ADDRESS SECONDS publishes events of 128 bytes as fast as it can.
// Each measured round of events waits for a byte of the standard input, or for its end.
// It prints the time of its start in Unix seconds, the number of events, and its processor time.
import { connect } from "@nats-io/transport-node";
import { Client } from "./typescript/dist/src/index.js";

const EVENTS_PER_ROUND = 1000;
const [system, address, seconds] = process.argv.slice(2);
const isNats = system === "nats";
const client = isNats ? await connect({ servers: address }) : new Client({ state: address });
const publisher = isNats ? client : client.publisher();
const input = process.stdin[Symbol.asyncIterator]();

async function publishFor(milliseconds, payload, permitted) {
  let sent = 0;
  for (const end = Date.now() + milliseconds; Date.now() < end; sent += EVENTS_PER_ROUND) {
    if (permitted === 0) permitted = (await input.next()).value?.length ?? Infinity;
    permitted--;
    if (isNats) {
      // This library has no bound, and sends nothing until the loop waits.
      for (let n = 0; n < EVENTS_PER_ROUND; n++) publisher.publish("bench", payload);
      await publisher.flush();
    } else {
      for (let n = 0; n < EVENTS_PER_ROUND; n++) await publisher.publish("bench", payload);
    }
  }
  await publisher.flush();
  return sent;
}

// This warms up the compiler. The subscriber does not count these events.
await publishFor(500, Buffer.alloc(128, "a"), Infinity);
const [begun, before] = [Date.now(), process.cpuUsage()];
const sent = await publishFor(1000 * seconds, Buffer.alloc(128, "b"), 0);
const used = process.cpuUsage(before);
console.log(`${begun / 1000} ${sent} ${(used.user + used.system) / 1e6}`);
process.stdin.destroy();
await client.close();
