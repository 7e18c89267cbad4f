// What an author decides about a story: words, runs, moments and places. What members list and
// send at these moments comes from the run.

import type { Frame, Message } from "../../lab/protocol";
import type { Tape } from "./tape";

export interface Run {
  link: string;
  /** Where the first interval of the recording begins. */
  from_ms: number;
  tapeOf: (frames: readonly Frame[]) => Tape;
  /** The word for a member that was killed. */
  killed?: string;
}

export interface Step {
  text: string;
  run: Run;
  /** The step shows the messages from the first moment until before the second, and the lists at the second. */
  between: readonly [number, number];
  /** The kinds of messages that are drawn. */
  shows: readonly string[];
  /** If given, only these of them. */
  only?: (message: Message) => boolean;
}

/** The centre of a member, and the side on which its list stands. */
export type Place = readonly [x: number, y: number, side: "left" | "right" | "above" | "below"];

export interface Script {
  name: "story" | "five" | "service";
  title: string;
  /** By member, like the places. */
  names: readonly string[];
  /** What members keep: a list of members, a list of instances, or one rumor. */
  keeps: "members" | "instances" | "rumor";
  wide: readonly Place[];
  narrow: readonly Place[];
  steps: readonly Step[];
}
