// The tests append this to the server of the guide.
import { serve } from "./commands.js";

const notices = [];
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
void serve((code) => eval(code));
