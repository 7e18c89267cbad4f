// Links of the lab: `experiment=rumor&members=200&seed=7&k=2&actions=1200:kill:3`. The daemon
// defines their meaning and sends back the canonical form. The page changes single settings. Only
// the page uses `compare`; the daemon never gets it.

import type { Catalogue, ExperimentDescription, SettingDescription, SettingValue } from "./protocol";

/** Longer links are ignored. Links made on the page are much shorter. */
export const kLinkCharactersMax = 20_000;

export type LinkSettings = Record<string, string>;

export interface LabLink {
  /** Settings of the run in the given order, with `actions`. */
  settings: LinkSettings;
  /** Settings that differ in the second run; null: there is only one run. */
  compare: LinkSettings | null;
}

/** Reads the part after `#/lab?`. A link that is too long counts as empty. */
export function readLink(text: string): LabLink {
  const link: LabLink = { settings: {}, compare: null };
  if (text.length > kLinkCharactersMax) return link;
  for (const [name, value] of new URLSearchParams(text)) {
    if (name === "compare") link.compare = readCompare(value);
    else link.settings[name] = value;
  }
  return link;
}

/** Reads `k:4,feedback:false`. An empty text is a second run without differences. */
function readCompare(text: string): LinkSettings {
  const settings: LinkSettings = {};
  for (const part of text.split(",")) {
    const colon = part.indexOf(":");
    if (colon > 0) settings[part.slice(0, colon)] = part.slice(colon + 1);
  }
  return settings;
}

function encode(text: string): string {
  // A query may contain colons, commas and semicolons. Unescaped they are easier to read.
  return encodeURIComponent(text).replace(/%3A/g, ":").replace(/%3B/g, ";").replace(/%2C/g, ",");
}

/** The part of the link for the daemon. */
export function runLink(settings: LinkSettings): string {
  return Object.entries(settings).map(([name, value]) => `${encode(name)}=${encode(value)}`).join("&");
}

/** The part after `#/lab?`. */
export function pageLink(link: LabLink): string {
  const run = runLink(link.settings);
  if (link.compare === null) return run;
  const pairs = Object.entries(link.compare).map(([name, value]) => `${name}:${value}`);
  return `${run}&compare=${encode(pairs.join(","))}`;
}

/** The settings of the second run. */
export function comparedSettings(link: LabLink): LinkSettings {
  return { ...link.settings, ...(link.compare ?? {}) };
}

/** The experiment of a link; the first one if it is not known. */
export function experimentOf({ experiments }: Catalogue, settings: LinkSettings): ExperimentDescription | undefined {
  return experiments.find((experiment) => experiment.name === settings.experiment) ?? experiments[0];
}

/** The value of a setting in a link, or its default. */
export function settingOf(description: SettingDescription, settings: LinkSettings): SettingValue {
  const text = settings[description.name];
  if (text === undefined) return description.default;
  if (description.type === "boolean") return text === "true" || text === "1";
  if (description.type === "choice") return text;
  const number = Number(text);
  return Number.isFinite(number) && text !== "" ? number : description.default;
}

/** The settings for another experiment. Only the seed stays: each experiment has defaults that suit it. */
export function moveToExperiment(experiment: ExperimentDescription, settings: LinkSettings): LinkSettings {
  const { seed = "" } = settings;
  const isValid = experiment.settings.some((each) => each.name === "seed" && settingProblem(each, seed) === "");
  return isValid ? { experiment: experiment.name, seed } : { experiment: experiment.name };
}

/** A valid value for the second run that differs from the one in `settings`. */
export function otherValue(description: SettingDescription, settings: LinkSettings): string {
  const { type, choices = [] } = description;
  const first = settingOf(description, settings);
  const candidates = type === "boolean" ? [first !== true]
    : type === "choice" ? choices.map((choice) => choice.value)
      : [Number(first) * 2, description.default, type === "integer" ? 1 : 0.1, description.min ?? 0];
  return String(candidates.find((each) => each !== first && settingProblem(description, String(each)) === "") ?? first);
}

/** The settings in which the second run differs from the first. */
export function differencesOf({ settings: descriptions }: ExperimentDescription, link: LabLink): SettingDescription[] {
  return descriptions.filter((each) => settingOf(each, comparedSettings(link)) !== settingOf(each, link.settings));
}

/** Why a text is not a valid value of a setting; empty if it is valid. */
export function settingProblem({ type, title, choices = [], min = -Infinity, max = Infinity }: SettingDescription,
                               text: string): string {
  if (type === "boolean") return "";
  if (type === "choice") {
    return choices.some((choice) => choice.value === text) ? "" : `${title}: not one of the choices`;
  }
  const number = Number(text);
  if (text.trim() === "" || !Number.isFinite(number)) return `${title}: not a number`;
  if (type === "integer" && !Number.isInteger(number)) return `${title}: not a whole number`;
  return number >= min && number <= max ? "" : `${title}: from ${min} to ${max}`;
}
