// The actions with which the page opens an experiment in which nothing would happen otherwise. They
// are ordinary actions of the link, so a link without them keeps its meaning and its trace hash.

import { actionsOfLink } from "./actions";
import { settingOf, type LinkSettings } from "./link";
import type { ExperimentDescription } from "./protocol";

interface Opening {
  /** In the daemon's canonical form. */
  actions: (members: number) => string;
  /** The same in words. */
  text: string;
}

/** The actions name the members 0 to 2. */
export const kOpeningMembersLeast = 3;

const kOpenings: Record<string, Opening> = {
  detection: {
    actions: () => "3000:kill:1;8000:partition:2;8600:heal",
    text: "Member 1 dies after 3 seconds. After 8 seconds, member 2 is cut off for a moment, so that it seems dead.",
  },
  group: {
    actions: (members) => `4000:partition:0-${Math.floor(members / 3)};7000:rumor:0;12000:heal`,
    text: "After 4 seconds, the network splits. An event of member 0 reaches the other part when the network heals, after 12 seconds.",
  },
  story: {
    actions: () => "4000:kill:1;12000:restart:1",
    text: "Member 1 dies after 4 seconds, and starts again after 12 seconds.",
  },
  service: {
    actions: () => "5000:kill:1;12000:restart:1",
    text: "The service on member 1 crashes after 5 seconds, and starts again after 12 seconds.",
  },
};

/** Empty if the experiment needs none, or if the daemon would refuse them with these settings. */
function openingActions(experiment: ExperimentDescription, settings: LinkSettings): string {
  const numberOf = (name: string) => {
    const description = experiment.settings.find((each) => each.name === name);
    return description === undefined ? 0 : Number(settingOf(description, settings));
  };
  const actions = kOpenings[experiment.name]?.actions(numberOf("members")) ?? "";
  const last_ms = actionsOfLink(`actions=${actions}`).at(-1)?.at_ms ?? 0;
  return numberOf("members") >= kOpeningMembersLeast && last_ms < numberOf("duration_ms") ? actions : "";
}

/** The settings with the opening in place of their actions. */
export function withOpening(experiment: ExperimentDescription, settings: LinkSettings): LinkSettings {
  const opened: LinkSettings = { ...settings, actions: openingActions(experiment, settings) };
  if (opened.actions === "") delete opened.actions;
  return opened;
}

export function hasOnlyOpening(experiment: ExperimentDescription, settings: LinkSettings): boolean {
  return settings.actions === openingActions(experiment, settings);
}

/** What happens by itself in this run; empty if the link lacks the opening. */
export function openingText(experiment: ExperimentDescription, settings: LinkSettings): string {
  const given = (settings.actions ?? "").split(";");
  const isGiven = openingActions(experiment, settings).split(";").every((action) => action !== "" && given.includes(action));
  return isGiven ? kOpenings[experiment.name]?.text ?? "" : "";
}
