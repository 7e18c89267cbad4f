// The controls of one run, or of two that share a link. The link has one moment for each action,
// but each run has its own clock. So all runs stop for an action, and get it at the latest of their
// moments. If one run would refuse the action, no run gets it.
//
// That takes several requests, during which no run may move. Other commands wait in a queue.

import { signal, type ReadonlySignal } from "@preact/signals";

import type { LabPlayer } from "./player";
import type { Action } from "./protocol";

/** More than a person gives while a run is replayed. At the limit: the command is refused. */
export const kCommandsWaitingMax = 32;

type Command = () => void | Promise<void>;

export class Lockstep {
  /** Why the last command was refused. */
  readonly problem = signal("");
  /** Called after all runs have executed an action. */
  onActed: (action: Action) => void = () => undefined;

  /** Whether the runs will play when the current command is done. */
  private readonly resumes_ = signal(false);
  private waiting_: Command[] = [];
  private isBusy_ = false;

  /** `prepare_` is called before each command. */
  constructor(private readonly players_: ReadonlySignal<readonly LabPlayer[]>, private readonly prepare_: () => void) {}

  /** The run that is furthest ahead. The page shows its clock and its timeline. */
  get leader(): LabPlayer | undefined {
    const [first, second] = this.players_.value;
    return (second?.store.latestMs ?? 0) > (first?.store.latestMs ?? 0) ? second : first;
  }

  get isPlaying(): boolean {
    return this.resumes_.value || this.players_.value.some((player) => player.phase.value === "playing");
  }

  /** Pauses, or plays from the shown moment. */
  toggle(): void {
    if (this.isPlaying) return this.pause();
    this.enqueue(async () => {
      this.resumes_.value = true;
      await this.all((player) => player.rewindToShown());
      this.resume();
    });
  }

  pause(): void {
    this.resumes_.value = false;
    this.enqueue(() => this.each((player) => player.pause()));
  }

  step(): void {
    this.enqueue(() => {
      const store = this.leader?.store;
      if (store?.isAtEnd === false) this.showNow(store.cursor + 1);
      else this.each((player) => player.step());
    });
  }

  stepBack(): void {
    this.enqueue(() => this.showNow((this.leader?.store.cursor ?? 0) - 1));
  }

  /** Shows a stored frame of the leader, and the same moment of the other run. */
  show(index: number): void {
    this.enqueue(() => this.showNow(index));
  }

  showBeginning(): void {
    this.enqueue(() => this.each((player) => player.seek(0)));
  }

  /** Executes the action right after the shown moment. A run that refuses it reports why. */
  act(action: Action): void {
    this.enqueue(async () => {
      this.resumes_.value = this.isPlaying;
      this.each((player) => player.halt());
      if (await this.actOnAll(action)) this.onActed(action);
      this.resume();
    });
  }

  /** Drops all commands. Call it when the runs start again or end. */
  clear(): void {
    this.waiting_ = [];
    this.resumes_.value = false;
    this.problem.value = "";
  }

  private async actOnAll(action: Action): Promise<boolean> {
    if (!await this.all((player) => player.rewindToShown())) return false;
    const moments = await Promise.all(this.players_.value.map((player) => player.check(action)));
    if (!moments.every((moment) => moment !== null)) return false;
    const atMs = Math.max(...moments);
    return await this.all(async (player) => await player.check(action, atMs) !== null) &&
      this.all((player) => player.act(action, atMs));
  }

  private showNow(index: number): void {
    const { leader } = this;
    const frame = leader?.store.frameAt(index);
    if (frame === undefined || frame === null) return;
    this.each((player) => player.showAt(frame.at_ms));
    // Several frames can have the same moment.
    leader?.show(index);
  }

  private resume(): void {
    if (this.resumes_.value && this.players_.value.every((player) => player.hasRun)) this.each((player) => player.play());
    this.resumes_.value = false;
  }

  private each(command: (player: LabPlayer) => void): void {
    this.players_.value.forEach(command);
  }

  private async all(request: (player: LabPlayer) => Promise<boolean>): Promise<boolean> {
    return (await Promise.all(this.players_.value.map(request))).every((isDone) => isDone);
  }

  private enqueue(command: Command): void {
    this.prepare_();
    const isFull = this.waiting_.length >= kCommandsWaitingMax;
    this.problem.value = isFull ? "Too many commands wait for the run. Repeat the last one when the run has loaded." : "";
    if (isFull) return;
    this.waiting_.push(command);
    if (!this.isBusy_) void this.drain();
  }

  private async drain(): Promise<void> {
    this.isBusy_ = true;
    try {
      for (let next = this.waiting_.shift(); next !== undefined; next = this.waiting_.shift()) await next();
    } finally {
      this.isBusy_ = false;
    }
  }
}
