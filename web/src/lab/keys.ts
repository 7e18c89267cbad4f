// The keyboard in the picture: it can do all that the mouse can.

import { kArrowKeys, nextInDirection, type Places } from "../drawing/places";
import { kClogMs, type Bench, type Tool } from "./bench";
import { kInformedTitle, stateTitle } from "./palette";
import type { LabPlayer } from "./player";
import { informedMembers } from "./scene";

const kKeysOfTools: Record<string, Tool> = { r: "rumor", k: "kill", b: "restart", c: "clog" };

export function memberWords(bench: Bench, player: LabPlayer, member: number): string {
  const state = player.store.states[member];
  if (state === undefined) return "";
  const informed = informedMembers(player).includes(member) ? `; ${kInformedTitle}` : "";
  return `Member ${member}: ${stateTitle(state, bench.experimentName)}${informed}`;
}

/** The first press chooses where the clogged link begins, the second where it ends. */
function clog(bench: Bench, member: number): void {
  const from = bench.clogFrom.value;
  if (from < 0 || from === member) {
    bench.clogFrom.value = member;
    bench.said.value = `Choose another member and press C again to clog the link from member ${member}`;
    return;
  }
  bench.clogFrom.value = -1;
  bench.controls.act({ do: "clog", from, to: member, for_ms: kClogMs });
}

function actOn(bench: Bench, member: number, tool: Tool | undefined): boolean {
  if (member < 0 || tool === undefined || tool === "select" || !bench.allows(tool)) return false;
  if (tool === "clog") clog(bench, member);
  else if (tool !== "partition") bench.controls.act({ do: tool, member });
  return true;
}

/** Handles a key; returns false if it has no meaning. */
export function keyAction(bench: Bench, player: LabPlayer, places: Places, key: string): boolean {
  const selected = bench.selected.value;
  const direction = kArrowKeys[key];
  if (direction !== undefined) {
    bench.selected.value = selected < 0 ? 0 : nextInDirection(places, selected, direction);
    bench.said.value = memberWords(bench, player, bench.selected.value);
    return true;
  }
  switch (key.toLowerCase()) {
    case " ": bench.controls.toggle(); return true;
    case ".": bench.controls.step(); return true;
    case ",": bench.controls.stepBack(); return true;
    case "h": if (bench.allows("heal")) bench.controls.act({ do: "heal" }); return true;
    case "l": bench.nextLayout(); return true;
    case "enter": return actOn(bench, selected, bench.tool.value);
    default: return actOn(bench, selected, kKeysOfTools[key.toLowerCase()]);
  }
}
