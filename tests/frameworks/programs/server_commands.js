// The tests append this to the server of the guide.
import { serve } from "./commands.js";

const notices = [];
const events = [];
if (process.env.OPTIONS) {
  await io.of("/").adapter.close();
  const onMissed = (notice) => notices.push(notice.type);
  io.adapter(createAdapter({ ...JSON.parse(process.env.OPTIONS), onMissed }));
}
const port = io.httpServer.address().port;
io.on("connection", (socket) => socket.on("join", (room, done) => done(socket.join(room))));
io.on("who", (answer) => answer(port));
io.on("fail", () => {
  throw new Error("a listener fails");
});

/** Collects the messages between the servers in `events`. */
async function record() {
  const { Client } = await import("grapevine-client");
  const subscription = await new Client({ onError() {} }).subscribe("socketio.shop.all");
  void (async () => {
    for await (const item of subscription) if (item.text) events.push(JSON.parse(item.text));
  })();
}

/** The number of servers that this one counts right after these messages. */
async function countAfter(messages) {
  const { Client } = await import("grapevine-client");
  const counted = new Promise((resolve) => io.of("/").once("count", resolve));
  const count = { uid: "", nsp: "/", type: 9, data: { packet: ["count"] } };
  const client = new Client();
  const publisher = client.publisher();
  for (const each of [...messages, count])
    void publisher.publish("socketio.shop.all", JSON.stringify(each));
  const [result] = await Promise.all([
    counted.then(() => io.of("/").adapter.serverCount()),
    client.close(),
  ]);
  return result;
}

/** The distinct answers of the service "library". */
async function callByName(count) {
  const { Client } = await import("grapevine-client");
  const { fetchByName } = await import("grapevine-client/fetch");
  const send = fetchByName(new Client());
  const calls = Array.from({ length: count }, async () => (await send("http://library/")).text());
  return [...new Set(await Promise.all(calls))];
}

void serve((code) => eval(code));
