// The messages of one round as arrows, with what each means in its experiment.

import { PacketKind } from "../lab/protocol";
import type { Manner } from "./chapter";
import type { Run } from "./recording";

/** More arrows hide the members. At the limit: the round is drawn without arrows. */
export const kArrowsMax = 80;

/** Their titles, in the order of drawing. walk.css has their looks. */
export const kArrowTitles = {
  message: "message",
  asks: "asks for news",
  wasted: "tells a member that knew",
  lost: "lost message",
  mean: "takes the mean with",
  entries: "sends entries",
  news: "tells news",
};
export type ArrowKind = keyof typeof kArrowTitles;

export interface Arrow {
  from: number;
  to: number;
  kind: ArrowKind;
}

function kindOf({ started, now }: Run, [from, to, packet]: readonly number[]): ArrowKind | null {
  if (packet === PacketKind.lost) return "lost";
  if (packet === PacketKind.probe) return "message";
  switch (started.settings["experiment"]) {
    case "sync": return packet === PacketKind.repair ? "entries" : null;
    case "average": return packet === PacketKind.push ? "mean" : null;
    default:
      if (packet !== PacketKind.push) return packet === PacketKind.question ? "asks" : null;
      return now.notes.some((note) => note.member === to && note.from === from) ? "news" : "wasted";
  }
}

export function arrowsOf(run: Run, draws: Manner["draws"] = () => true): Arrow[] {
  // The first shot contains all that happened before it.
  if (run.shots.length < 2) return [];
  const arrows = new Map<string, Arrow>();
  for (const packet of run.now.sent) {
    const [from, to] = packet;
    const kind = draws(from, to) ? kindOf(run, packet) : null;
    if (kind !== null) arrows.set(`${from} ${to} ${kind}`, { from, to, kind });
    if (arrows.size > kArrowsMax) return [];
  }
  const order = Object.keys(kArrowTitles);
  return [...arrows.values()].sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}
