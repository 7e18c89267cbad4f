// Users of examples/socket-io, one on each replica that the URLs lead to. Each says numbered lines.
// A line on standard input is a command, and the answer is the state of all users.
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { io } from "socket.io-client";

const urls = process.argv.slice(2);
const group = randomUUID();
const users = [];
let isTalking = true;

/** For each user so far, the number of the next line. */
const nextLines = () => users.map((user) => user.said);

function connect(url) {
  const options = { transports: ["websocket"], forceNew: true, reconnection: false, timeout: 2000 };
  const socket = io(url, options);
  const user = { is_connected: true, said: 0, heard: {}, notices: [], foreign: 0 };
  socket.on("disconnect", () => (user.is_connected = false));
  socket.on("chat", (line) => {
    if (typeof line === "string") user.notices.push(line);
    else if (line.group !== group) user.foreign++;
    else (user.heard[line.talker] ??= []).push(line.number);
  });
  socket.on("replica", (replica) => {
    if (users.some((other) => other.replica === replica && other.is_connected))
      return socket.close();
    Object.assign(user, { replica, owed_from: nextLines() });
    const talker = users.push(user) - 1;
    setInterval(() => {
      if (isTalking && user.is_connected) socket.emit("chat", { group, talker, number: user.said++ });
    }, 100);
  });
}

setInterval(() => urls.forEach(connect), 300);
for await (const command of createInterface(process.stdin)) {
  if (command === "begin") for (const user of users) user.owed_from = nextLines();
  if (command === "stop") isTalking = false;
  console.log(JSON.stringify(users));
}
process.exit();
