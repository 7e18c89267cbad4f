// WebSocket clients. The first one of each server can talk, and all count what they hear.
import { once } from "node:events";
import { io } from "socket.io-client";
import WebSocket from "ws";
import { serve } from "./commands.js";

const clients = [];
const talkers = [];
const wrong = [];
let lineCount = 0;
let timer;

function hear(client, line) {
  if (!Array.isArray(line)) return void client.others.push(line);
  const [talker, number] = line;
  const expected = client.heard[talker] ?? 0;
  if (number !== expected) wrong.push(`got ${number} of ${talker} instead of ${expected}`);
  client.heard[talker] = number + 1;
}

async function open(kind, port, path) {
  const client = { port, heard: [], others: [] };
  if (kind === "socket.io") {
    const options = { transports: ["websocket"], forceNew: true, reconnection: false };
    const socket = (client.socket = io(`http://127.0.0.1:${port}${path}`, options));
    socket.on("chat", (line) => hear(client, line));
    socket.on("ask", (answer) => answer(Buffer.from([port % 256])));
    client.say = (line) => socket.emit("chat", line);
    await new Promise((resolve, reject) =>
      socket.on("connect", resolve).on("connect_error", reject),
    );
  } else {
    const socket = (client.socket = new WebSocket(`ws://127.0.0.1:${port}${path}`));
    socket.on("message", (data) => hear(client, JSON.parse(data)));
    client.say = (line) => socket.send(JSON.stringify(line));
    await once(socket, "open");
    socket.on("error", () => {}); // A test kills servers, and the tally shows any other loss.
  }
  clients.push(client);
  return client;
}

async function connect(kind, port, count = 1, path = "/") {
  talkers.push(await open(kind, port, path));
  while (--count) await open(kind, port, path);
}

function talk() {
  talkers.forEach((client, index) => client.say([index, lineCount]));
  lineCount++;
}
const startTalking = () => void (timer = setInterval(talk, 250));
const stopTalking = () => clearInterval(timer);
const said = () => lineCount;

/** Forgets the clients of a server, and all lines. */
function forget(port) {
  for (const list of [clients, talkers])
    list.splice(0, Infinity, ...list.filter((client) => client.port !== port));
  for (const client of clients) client.heard = [];
  lineCount = 0;
}

function tally() {
  const isComplete = ({ heard }) => talkers.every((_, index) => heard[index] === lineCount);
  return { complete: clients.filter(isComplete).length, wrong: wrong.slice(0, 5) };
}

const others = () => clients.map((client) => client.others);

await serve((code) => eval(code));
