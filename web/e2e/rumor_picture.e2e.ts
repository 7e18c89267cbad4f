// The README's moving picture comes from a run of the lab. `npm run picture` writes it again.
import { expect, test } from "vitest";
import type { Frame, LabMessage, LabRequest } from "../src/lab/protocol.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage } from "./support/browser.ts";
import { rumorPicture } from "./support/rumor_picture.ts";

const kMembers = 50;
const kIntervalMs = 200;
/** The rule of the walk's first chapter: with such a large k, nobody stops before all know the rumor. */
const kLink = `experiment=rumor&members=${kMembers}&k=20&interval_ms=${kIntervalMs}&latency_ms=1&duration_ms=4000&seed=20`;

const bed = new Bed((daemons) => daemons.start("picture", ["--overlay", "demo"]));

/** In the browser, because Node 18 has no WebSocket. Frames end between two rounds, so that each has a whole one. */
async function recordRounds(): Promise<Frame[]> {
  const seen = await openPage(bed.browser, bed.server.url, "", "");
  const recorded = await seen.page.evaluate(([link, token, at_ms]) => new Promise<Frame[]>((resolve, reject) => {
    const socket = new WebSocket(`ws://${location.host}/v1/lab/stream`, ["grapevine.v1", `grapevine.token.${token}`]);
    const send = (request: LabRequest) => socket.send(JSON.stringify(request));
    const frames: Frame[] = [];
    socket.onopen = () => send({ type: "start", link });
    socket.onclose = () => reject(new Error("the daemon closed the run"));
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(String(data)) as LabMessage;
      if (message.type === "started") send({ type: "seek", at_ms });
      if (message.type === "paused") send({ type: "step" });
      if (message.type === "frame" && message.at_ms >= at_ms) frames.push(message);
      if (message.type === "ended") resolve(frames);
      if (message.type === "error") reject(new Error(String(data)));
    };
  }), [kLink, bed.daemon.token, kIntervalMs / 2] as const);
  await closeClean(seen);
  return recorded;
}

test("the picture of a rumor shows a run of this program; `npm run picture` writes it again @smoke", async () => {
  const picture = rumorPicture(await recordRounds(), kLink);
  expect(picture).toContain(`reaches ${kMembers} hosts`);
  await expect(picture).toMatchFileSnapshot("../../docs/pictures/rumor.svg");
});
