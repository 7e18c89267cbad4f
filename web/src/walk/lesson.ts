// The course of a chapter on the page: which step is open, and which round of its run is shown.
//
// A move to the next step plays the run up to its stop. Until then the question of the step before
// stays, so that the reader watches with it in view. Every other move shows the stop at once.

import { batch, signal } from "@preact/signals";

import type { OpenSocket } from "../lab/player";
import { plansOf, type Chapter, type Manner, type Step } from "./chapter";
import { record, upTo, type Run, type RunPlan } from "./recording";

/** The share of a round in which its messages fly. In the rest, their effect is seen. */
export const kFlightShare = 0.55;

/** A step with its runs, which end at its stop. */
export interface Take {
  index: number;
  step: Step & Manner;
  runs: [Run, ...Run[]];
  first: number;
  /** The round from which the step plays. */
  start: number;
  stop: number;
}

export class Lesson {
  /** The open step once its run has stopped; until then the step before. */
  readonly told = signal(0);
  /** Null while the runs are recorded, and if nothing can play. */
  readonly take = signal<Take | null>(null);
  readonly round = signal(0);
  /** Whether the messages of the round are still on their way. */
  readonly isInFlight = signal(false);
  readonly isPlaying = signal(false);
  readonly problem = signal("");

  private index_ = -1;
  private timer_: ReturnType<typeof setTimeout> | undefined;
  private readonly recordings_ = new Map<RunPlan, Promise<Run>>();
  /** Runs are recorded one after another, because a daemon plays only a few at a time. */
  private queue_: Promise<unknown> = Promise.resolve();
  private readonly closer_ = new AbortController();

  /** Without `open_` there are only the words. */
  constructor(private readonly chapter_: Chapter, private readonly open_: OpenSocket | null) {}

  async goTo(index: number, motion: "plays" | "jumps"): Promise<void> {
    const isPlayed = motion === "plays" && index === this.index_ + 1 && this.take.value !== null;
    this.pause();
    this.problem.value = "";
    this.told.value = isPlayed ? this.index_ : index;
    this.index_ = index;
    if (!isPlayed) this.take.value = null;
    const step = this.chapter_.steps[index];
    if (step === undefined || this.open_ === null) return;
    try {
      const take = await this.takeOf(this.open_, index, step);
      if (this.index_ !== index || this.closer_.signal.aborted) return;
      batch(() => {
        this.take.value = take;
        if (isPlayed && this.told.value !== index) this.playFrom(take.start);
        else this.show(take.stop);
      });
    } catch (error) {
      if (this.index_ !== index) return;
      this.problem.value = error instanceof Error ? error.message : String(error);
      this.take.value = null;
      this.told.value = index;
    }
  }

  /** Pauses at a round. At the last round of the step, its text is shown. */
  show(round: number): void {
    this.pause();
    this.round.value = round;
    const take = this.take.value;
    if (take?.index === this.index_ && round >= take.stop) this.told.value = take.index;
  }

  skipToStop(): void {
    this.told.value = this.index_;
    this.show(this.take.value?.stop ?? 0);
  }

  /** Pauses, continues, or plays the step again. */
  toggle(): void {
    const take = this.take.value;
    if (take === null || this.isPlaying.value) return this.pause();
    this.playFrom(this.round.value < take.stop ? this.round.value : take.start);
  }

  close(): void {
    this.pause();
    this.closer_.abort();
  }

  private pause(): void {
    clearTimeout(this.timer_);
    this.isPlaying.value = false;
    this.isInFlight.value = false;
  }

  private playFrom(round: number): void {
    const take = this.take.value;
    if (take === null || round >= take.stop) return this.show(round);
    const { roundMs } = take.step;
    this.round.value = round;
    this.isPlaying.value = true;
    this.isInFlight.value = false;
    this.timer_ = setTimeout(() => batch(() => {
      this.round.value = round + 1;
      this.isInFlight.value = true;
      this.timer_ = setTimeout(() => batch(() => this.playFrom(round + 1)), roundMs * kFlightShare);
    }), roundMs * (1 - kFlightShare));
  }

  private async takeOf(open: OpenSocket, index: number, step: Step): Promise<Take> {
    const recorded = await Promise.all(plansOf(step).map((plan) => this.recordingOf(open, plan)));
    const runs = recorded.map((run) => upTo(run, step.stop)) as Take["runs"];
    const first = step.run.from ?? 0;
    const stop = Math.max(...runs.map((run) => run.now.round));
    const before = this.chapter_.steps[index - 1];
    const start = before?.run === step.run ? Math.min(before.stop, stop) : first;
    return { index, step: { ...this.chapter_, ...step }, runs, first, start, stop };
  }

  private recordingOf(open: OpenSocket, plan: RunPlan): Promise<Run> {
    const known = this.recordings_.get(plan);
    if (known !== undefined) return known;
    const last = Math.max(...this.chapter_.steps.filter((step) => plansOf(step).includes(plan)).map((step) => step.stop));
    const recording = this.queue_.then(() => record(open, plan, last, this.closer_.signal));
    this.recordings_.set(plan, recording);
    // The step that waits for it reports the failure. The next attempt records again.
    this.queue_ = recording.catch(() => this.recordings_.delete(plan));
    return recording;
  }
}
