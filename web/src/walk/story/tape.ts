// A whole run, recorded from the stream of the lab. A story shows moments of it, so Next and Back
// need no further request, and the run is over for the daemon before the reader begins.

import type { OpenSocket } from "../../lab/player";
import { MemberState, PacketKind, readMessage, type Frame, type LabRequest, type Listed, type Message } from "../../lab/protocol";

export type Life = "up" | "down" | "unaware" | "spreading" | "quiet";

/** Each list is in order of time. */
export interface Tape {
  messages: Message[];
  listed: Listed[];
  /** A member exists from its first entry on. */
  lives: { at_ms: number; member: number; life: Life }[];
}

/** At the limit: the run is given up. A story lasts less than a minute, with a frame per second. */
export const kTapeFramesMax = 200;

const kNotOpened =
  "The run did not start. A daemon plays only a few at a time: close another page with a run, and try again.";

/** The frames of a run, one for each interval. The first interval begins at `from_ms`. */
export function record(open: OpenSocket, link: string, from_ms: number): Promise<Frame[]> {
  return new Promise((resolve, reject) => {
    const socket = open();
    const frames: Frame[] = [];
    const send = (request: LabRequest) => socket.send(JSON.stringify(request));
    const end = (problem?: string) => {
      socket.onclose = socket.onmessage = null;
      socket.close();
      if (problem === undefined) resolve(frames);
      else reject(new Error(problem));
    };
    socket.onopen = () => send({ type: "start", link });
    socket.onclose = () => end(kNotOpened);
    socket.onmessage = ({ data }: { data: string }) => {
      const message = readMessage(data);
      if (message === null) return end("The lab sent a message that this page cannot read. Load the page again.");
      if (message.type === "error") return end(message.problem);
      if (message.type === "ended") return end();
      if (message.type === "started") return send({ type: "seek", at_ms: from_ms });
      if (message.type === "paused") return send({ type: "step" });
      if (message.type !== "frame") return;
      if (frames.push(message) > kTapeFramesMax || (message.told?.left_out ?? 0) > 0) {
        end("The run is too large for a story. Open it in the lab.");
      }
    };
  });
}

/** Of the experiments story and service. */
export function tapeOfTold(frames: readonly Frame[]): Tape {
  const lives: Tape["lives"] = [];
  for (const { at_ms, changed, notes } of frames) {
    for (const note of notes) {
      if (note.member === undefined || (note.kind !== "killed" && note.kind !== "back")) continue;
      lives.push({ at_ms: note.at_ms, member: note.member, life: note.kind === "back" ? "up" : "down" });
    }
    for (const [member] of changed) {
      if (!lives.some((each) => each.member === member)) lives.push({ at_ms, member, life: "up" });
    }
  }
  return {
    messages: frames.flatMap((frame) => frame.told?.messages ?? []),
    listed: frames.flatMap((frame) => frame.told?.listed ?? []),
    lives,
  };
}

/**
 * Of the experiment rumor, whose frames have no moments. Each frame has one whole round and ends in
 * the middle of its interval. The tape puts the rumors of a round 2 ms before the end of the frame,
 * their arrival and the answers 1 ms before it, and the effects of the answers at the end.
 */
export function tapeOfRumor(frames: readonly Frame[]): Tape {
  const tape: Tape = { messages: [], listed: [], lives: [] };
  for (const { at_ms, sent, changed, notes } of frames) {
    const learned = notes.filter((note) => note.kind === "learned");
    for (const [from, to, kind] of sent) {
      if (kind === PacketKind.push) tape.messages.push({ at_ms: at_ms - 2, kind: "rumor", from, to, about: -1 });
    }
    for (const [from, to, kind] of sent) {
      const isNews = learned.some((note) => note.member === from && note.from === to);
      if (kind === PacketKind.answer) tape.messages.push({ at_ms: at_ms - 1, kind: isNews ? "new" : "known", from, to, about: -1 });
    }
    for (const { member, from } of learned) {
      if (member === undefined || from === undefined) continue;
      tape.listed.push({ at_ms: at_ms - 1, owner: member, member: from, status: "told" });
    }
    for (const [member, state] of changed) {
      if (state === MemberState.removed) tape.lives.push({ at_ms, member, life: "quiet" });
      else tape.lives.push({ at_ms: at_ms - 1, member, life: state === MemberState.spreading ? "spreading" : "unaware" });
    }
  }
  tape.lives.sort((one, other) => one.at_ms - other.at_ms);
  return tape;
}
