// One run, or two to compare, with their settings and the chosen tool. The lab and the chapters of
// the walk show parts of it.
//
// A change of a setting starts the runs again, paused. Actions apply to both runs at the same
// moment, so that these differ only in settings.

import { computed, signal } from "@preact/signals";

import { actionWords } from "./actions";
import { kLayouts, type LayoutName } from "./layout";
import {
  comparedSettings, experimentOf, moveToExperiment, pageLink, readLink, runLink, settingOf, settingProblem,
  type LabLink, type LinkSettings,
} from "./link";
import { Lockstep } from "./lockstep";
import { hasOnlyOpening, withOpening } from "./opening";
import type { ActionName, Catalogue, ExperimentDescription } from "./protocol";
import { LabPlayer, type OpenSocket } from "./player";

export type Tool = "select" | "rumor" | "kill" | "restart" | "partition" | "clog";

/** How long a link stays clogged; long enough to see it in most runs. */
export const kClogMs = 5_000;
/** Delay after a change of a setting, so that several changes start one run. */
const kRestartDelayMs = 250;
/** A round of 200 ms then lasts a second, so that the eye can follow it. */
const kSlowSpeed = 0.2;
/** These experiments would be over in a few seconds. */
const kSlowExperiments = ["rumor", "average"];

export class Bench {
  readonly link = signal<LabLink>({ settings: {}, compare: null });
  readonly players = signal<LabPlayer[]>([]);
  readonly controls = new Lockstep(this.players, () => this.startIfDue());
  readonly tool = signal<Tool>("select");
  readonly selected = signal(-1);
  readonly layout = signal<LayoutName>("circle");
  /** The member where a clogged link begins, chosen with the keyboard; -1: none. */
  readonly clogFrom = signal(-1);
  /** The last result, for screen readers. */
  readonly said = signal("");
  /** Why the last setting was refused. */
  readonly problem = signal("");
  /** The complete link of this page: the part after `#/lab?`. */
  readonly address = signal("");
  onAddress: (address: string) => void = () => undefined;

  readonly experiment = computed<ExperimentDescription | undefined>(() =>
    experimentOf(this.catalogue, this.link.value.settings),
  );

  private restartTimer_: ReturnType<typeof setTimeout> | undefined;

  constructor(readonly catalogue: Catalogue, private readonly open_: OpenSocket) {
    this.controls.onActed = (action) => { this.said.value = actionWords(action); };
  }

  get first(): LabPlayer | undefined {
    return this.players.value[0];
  }

  get experimentName(): string {
    return this.experiment.value?.name ?? "";
  }

  /** Empty if there is only one run. */
  runName(index: number): string {
    if (this.players.value.length < 2) return "";
    return index === 0 ? "First run" : "Second run";
  }

  /** Larger runs are shown as bars. */
  get isDrawn(): boolean {
    return (this.first?.store.memberCount ?? 0) <= this.catalogue.drawn_max;
  }

  allows(action: ActionName): boolean {
    return this.experiment.value?.actions.includes(action) ?? false;
  }

  /** An empty link means the first experiment with its defaults. */
  openLink(text: string): void {
    const link = readLink(text);
    const experiment = experimentOf(this.catalogue, link.settings);
    if (experiment !== undefined) link.settings = { experiment: experiment.name, ...link.settings };
    this.link.value = link;
    this.problem.value = "";
    this.selected.value = -1;
    this.startAgain();
  }

  /** Starts all runs again, paused. */
  startAgain(): void {
    clearTimeout(this.restartTimer_);
    this.restartTimer_ = undefined;
    this.controls.clear();
    const link = this.link.value;
    const wanted = link.compare === null ? 1 : 2;
    const players = this.players.value.slice(0, wanted);
    for (const surplus of this.players.value.slice(wanted)) surplus.close();
    while (players.length < wanted) players.push(this.newPlayer(players.length));
    this.players.value = players;
    players[0]?.start(runLink(link.settings));
    players[1]?.start(runLink(comparedSettings(link)));
  }

  /** False: the value is refused, and `problem` says why. */
  setSetting(name: string, text: string): boolean {
    const [experiment, before] = [this.experiment.value, this.link.value.settings];
    let settings = { ...before, [name]: text };
    // The old opening may name a member or a moment that the new run does not have.
    if (experiment !== undefined && hasOnlyOpening(experiment, before)) settings = withOpening(experiment, settings);
    let { compare } = this.link.value;
    const description = experiment?.settings.find((setting) => setting.name === name);
    // If the first run takes the value of the second, the two swap, so that they still differ.
    if (description !== undefined && compare?.[name] === text) {
      compare = { ...compare, [name]: String(settingOf(description, before)) };
    }
    return this.changeLink({ settings, compare }, name, text);
  }

  /** A setting of the second run; null: the same as in the first one. */
  setCompared(name: string, text: string | null): boolean {
    const compare = { ...(this.link.value.compare ?? {}) };
    if (text === null) delete compare[name];
    else compare[name] = text;
    return this.changeLink({ ...this.link.value, compare }, name, text);
  }

  setComparing(compare: LinkSettings | null): void {
    this.link.value = { ...this.link.value, compare };
    this.startAgain();
  }

  setExperiment(name: string): void {
    const experiment = this.catalogue.experiments.find((each) => each.name === name);
    if (experiment === undefined) return;
    const settings = withOpening(experiment, moveToExperiment(experiment, this.link.value.settings));
    this.link.value = { settings, compare: null };
    this.problem.value = "";
    this.selected.value = -1;
    this.tool.value = "select";
    // A speed that suits a rumor is too slow for a minute of failure detection.
    this.each((player) => player.setSpeed(1));
    this.startAgain();
  }

  /** Plays the run that is starting, unless the reader's system asks for reduced motion. */
  playUnasked(): void {
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    this.first?.playWhenStarted(kSlowExperiments.includes(this.experimentName) ? kSlowSpeed : 1);
  }

  forgetActions(): void {
    const settings = { ...this.link.value.settings };
    delete settings.actions;
    this.link.value = { ...this.link.value, settings };
    this.startAgain();
  }

  /** Does the same with all runs. */
  each(action: (player: LabPlayer) => void): void {
    this.players.value.forEach(action);
  }

  nextLayout(): void {
    const names = Object.keys(kLayouts) as LayoutName[];
    this.layout.value = names[(names.indexOf(this.layout.value) + 1) % names.length] ?? "circle";
  }

  dispose(): void {
    clearTimeout(this.restartTimer_);
    this.controls.clear();
    this.each((player) => player.close());
    this.players.value = [];
  }

  /** A command right after a change of a setting is meant for the new run. */
  private startIfDue(): void {
    if (this.restartTimer_ !== undefined) this.startAgain();
  }

  private changeLink(link: LabLink, name: string, text: string | null): boolean {
    const description = this.experiment.value?.settings.find((setting) => setting.name === name);
    this.problem.value = description === undefined || text === null ? "" : settingProblem(description, text);
    if (this.problem.value !== "") return false;
    this.link.value = link;
    clearTimeout(this.restartTimer_);
    this.restartTimer_ = setTimeout(() => this.startAgain(), kRestartDelayMs);
    return true;
  }

  private newPlayer(index: number): LabPlayer {
    const player = new LabPlayer(this.open_);
    player.speed.value = this.first?.speed.value ?? 1;
    if (index === 0) player.link.subscribe((link) => this.followLink(link));
    return player;
  }

  /** The daemon sends back its canonical link, with all actions. Until then there is no run to share. */
  private followLink(link: string): void {
    if (link === "") {
      this.address.value = "";
      return;
    }
    this.link.value = { settings: readLink(link).settings, compare: this.link.value.compare };
    this.address.value = pageLink(this.link.value);
    this.onAddress(this.address.value);
  }
}
