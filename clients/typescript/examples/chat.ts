// A chat with presence: node chat.js NAME
import { createInterface } from "node:readline";
import { Client, type Lookup, type Subscription } from "grapevine-client";

async function showMessages(messages: Subscription) {
  for await (const item of messages) {
    console.log(item.type === "event" ? item.text : "* messages may be missing");
  }
}

async function showPeople(people: Lookup) {
  let shown = "";
  for await (const instances of people) {
    const names = instances
      .map(({ id }) => id)
      .sort()
      .join(", ");
    if (names !== shown) console.log(`* here: ${names}`);
    shown = names;
  }
}

const name = process.argv[2];
if (!name) {
  console.error("usage: chat.js NAME");
  process.exit(2);
}
// Without a handler, a signal would count as a crash.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit());
const client = new Client();
void showMessages(await client.subscribe("chat.message"));
void showPeople(await client.lookup("chat"));
await client.register({ name: "chat", id: name });
for await (const line of createInterface(process.stdin)) {
  await client.publish("chat.message", `${name}: ${line}`);
}
await client.close();
