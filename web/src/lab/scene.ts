// The scene of a run, from its store and the choices of the reader.

import type { Places } from "../drawing/places";
import { actionsOfLink, cutOffAt, type TimedAction } from "./actions";
import { layoutOf, markRadius, type LayoutName } from "./layout";
import { pagePalette, type Palette } from "./palette";
import type { Packet, Scene, ValueScale } from "./picture";
import type { LabPlayer } from "./player";

/** The range of the members' numbers, for experiments that show numbers by colour; else null. */
export function valueScale({ link, store: { valueRange } }: LabPlayer): ValueScale | null {
  const experiment = new URLSearchParams(link.value).get("experiment");
  if (valueRange === null || (experiment !== "average" && experiment !== "sync")) return null;
  return experiment === "sync" ? { ...valueRange, least: 0 } : valueRange;
}

/** The members that have the newest rumor, in the experiment whose states show failures instead. */
export function informedMembers({ store }: LabPlayer): number[] {
  if (store.started?.settings["experiment"] !== "group") return [];
  return [...store.values.keys()].filter((member) => store.values[member] === 1);
}

export class SceneMaker {
  private places_: Places = { x: new Float32Array(0), y: new Float32Array(0) };
  private placesFor_ = "";
  private actions_: TimedAction[] = [];
  private actionsOf_ = "";

  constructor(readonly player: LabPlayer) {}

  places(layout: LayoutName): Places {
    const { store } = this.player;
    // The force layout follows the tree of senders. It changes only when the tree has doubled.
    const reached = layout === "force" ? store.parents.filter((parent) => parent >= 0).length : 0;
    const wanted = `${layout} ${store.memberCount} ${Math.ceil(Math.log2(1 + reached))} ${store.started?.link ?? ""}`;
    if (wanted !== this.placesFor_) {
      this.places_ = layoutOf(layout, store.memberCount, store.parents);
      this.placesFor_ = wanted;
    }
    return this.places_;
  }

  scene(layout: LayoutName, palette: Palette = pagePalette(), packets: readonly Packet[] = [], selected = -1,
        line: Scene["line"] = null): Scene {
    const { store } = this.player;
    const scale = valueScale(this.player);
    return {
      places: this.places(layout), states: store.states, values: scale === null ? null : store.values,
      scale: scale ?? { least: 0, most: 0 }, packets, radius: markRadius(store.memberCount, layout), selected, line,
      isCutOff: this.cutOff(), informed: informedMembers(this.player), palette,
    };
  }

  private cutOff(): Set<number> {
    const link = this.player.link.value;
    if (link !== this.actionsOf_) {
      this.actions_ = actionsOfLink(link);
      this.actionsOf_ = link;
    }
    return cutOffAt(this.actions_, this.player.store.shown?.at_ms ?? 0);
  }
}
