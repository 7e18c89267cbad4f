// A run, recorded round by round before it is shown. So a chapter stops at an exact moment on every
// machine, goes back without the simulator, and holds no run of the daemon while somebody reads.

import type { ValueScale } from "../lab/picture";
import { steerRun, type OpenSocket } from "../lab/player";
import type { Frame, Started } from "../lab/protocol";
import { valueScale } from "../lab/scene";

/**
 * Shots are taken this late, so that they contain the messages of their round and the effect. The
 * answer to a rumor waits for an eighth of a round, 25 ms.
 */
const kLateMs = 30;

/** The last round of a run that ends by itself. */
export const kEnd = Infinity;

export interface RunPlan {
  /** The link of the lab. */
  link: string;
  /** The first round that is shown, if not 0. */
  from?: number;
  /** The name of its curve, in a chart of several runs. */
  name?: string;
}

/** A frame with the state and the number of every member after it. */
export interface Shot extends Frame {
  states: Uint8Array;
  numbers: Float64Array;
}

/** A run up to a moment. */
export interface Run {
  name: string;
  started: Started;
  /** The range of the members' numbers, for their colours; null if they have none. */
  scale: ValueScale | null;
  shots: readonly Shot[];
  /** The last of the shots. */
  now: Shot;
}

/** Records up to the round `last`, or to the end of the run if that is earlier. */
export function record(open: OpenSocket, { link, from = 0, name = "" }: RunPlan, last: number,
                       signal: AbortSignal): Promise<Run> {
  return steerRun<Run>(open, link, signal, (player, done) => {
    const { store } = player;
    const shots: Shot[] = [];
    player.onStarted = (started) => {
      const keep = (frame: Frame): void => {
        const now = { ...frame, round: from + shots.length, states: store.states.slice(), numbers: store.values.slice() };
        shots.push(now);
        player.onEnded = () => done({ name, started, scale: valueScale(player), shots, now });
        if (now.round < last) player.step();
        else done({ name, started, scale: valueScale(player), shots, now });
      };
      player.onFrame = () => {
        player.onFrame = keep;
        player.runAgainTo(from * started.interval_ms + kLateMs);
      };
    };
  });
}

/** The run without what happens after a round. */
export function upTo(run: Run, round: number): Run {
  const shots = run.shots.filter((shot, index) => shot.round <= round || index === 0);
  return { ...run, shots, now: shots.at(-1) ?? run.now };
}
