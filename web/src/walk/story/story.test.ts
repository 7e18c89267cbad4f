// The words of the stories, and the recording of a run. e2e/story.e2e.ts checks what the real runs show.

import { expect, test } from "vitest";

import type { LabSocket } from "../../lab/player";
import { kScripts } from "./scripts";
import { kTapeFramesMax, record } from "./tape";

test("a story has at most 12 steps, each of at most 40 words in at most two sentences", () => {
  for (const { steps } of kScripts) {
    expect(steps.length).toBeLessThanOrEqual(12);
    for (const { text } of steps) {
      expect(text.split(" ").length, text).toBeLessThanOrEqual(40);
      expect(text.split(/[.?!] /).length, text).toBeLessThanOrEqual(2);
    }
  }
});

/** Records from a lab that sends these messages, and then closes the connection. */
function recordOf(...messages: object[]) {
  const socket: LabSocket = { send: () => undefined, close: () => undefined, onopen: null, onmessage: null, onclose: null };
  const recording = record(() => socket, "experiment=story", 0);
  for (const message of messages) socket.onmessage?.({ data: JSON.stringify(message) } as never);
  socket.onclose?.({} as never);
  return recording;
}

test("a recording has a limit", async () => {
  const frames = (count: number) => Array.from({ length: count }, () => ({ type: "frame" }));
  expect(await recordOf(...frames(kTapeFramesMax), { type: "ended" })).toHaveLength(kTapeFramesMax);
  await expect(recordOf(...frames(kTapeFramesMax + 1), { type: "ended" })).rejects.toThrow("too large");
});

test("a run with gaps or without an end is not shown", async () => {
  await expect(recordOf({ type: "frame", messages: [], listed: [], told_left_out: 1 }, { type: "ended" })).rejects.toThrow("too large");
  await expect(recordOf({ type: "frame" })).rejects.toThrow("try again");
});
