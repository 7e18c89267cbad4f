// One run and its socket. A RunStore keeps the answers; signals report changes to the page.
//
// At high speeds, several rounds would pass between two frames. Then the player requests single
// steps, each after the last one has arrived, so that the page shows every round.
//
// A lost connection ends the run in the daemon. The next start opens a new socket.

import { signal } from "@preact/signals";

import {
  readMessage, type Action, type Ended, type Frame, type LabMessage, type LabRequest, type Started,
} from "./protocol";
import { RunStore } from "./run_store";

/** Requests that wait until the socket is open. */
export const kRequestsWaitingMax = 32;
/** Charts and texts are drawn at most this often; the picture is drawn in every frame. */
const kChartsEveryMs = 120;

export const kSpeedLeast = 0.01;
export const kSpeedMost = 1_000;

/** The daemon sends frames at most this often while it plays. */
const kFrameEveryMs = 33;
/** The real speed of steps is measured over this time. */
const kSpeedEveryMs = 1_000;

const kNotOpened =
  "The daemon did not start the run. It plays only a few at a time: close another page with a run, and start again.";

export type Phase = "idle" | "connecting" | "paused" | "playing" | "seeking" | "ended" | "lost";

/** The used part of a WebSocket; tests have their own. */
export interface LabSocket {
  send(text: string): void;
  close(): void;
  onopen: ((event: never) => unknown) | null;
  onmessage: ((event: never) => unknown) | null;
  onclose: ((event: never) => unknown) | null;
}

export type OpenSocket = () => LabSocket;

/** A request whose answer is awaited. `settle` gets null if the request is refused or the run is gone. */
interface Awaited {
  request: LabRequest;
  settle: (answer: LabMessage | null) => void;
}

export class LabPlayer {
  readonly store = new RunStore();
  readonly phase = signal<Phase>("idle");
  readonly problem = signal("");
  /** The canonical link of the run with all actions; empty until the run has started. */
  readonly link = signal("");
  readonly speed = signal(1);
  readonly realSpeed = signal(1);
  /** Rises when charts and texts must be drawn again. */
  readonly drawn = signal(0);
  /** The number of invalid messages. */
  refused = 0;
  onFrame: (frame: Frame) => void = () => undefined;
  onStarted: (started: Started) => void = () => undefined;
  onEnded: (ended: Ended) => void = () => undefined;

  private socket_: LabSocket | null = null;
  private isOpen_ = false;
  private waiting_: LabRequest[] = [];
  private awaited_: Awaited | null = null;
  /** True from the request of a rewind until its frame. Earlier messages are about the dropped frames. */
  private isRewinding_ = false;
  private playsWhenStarted_ = false;
  private isLastRequestPlay_ = false;
  private isStepping_ = false;
  private stepTimer_: ReturnType<typeof setTimeout> | undefined;
  private stepAskedAt_ = 0;
  private steps_ = 0;
  private stepsSince_ = 0;
  private drawTimer_: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly open_: OpenSocket) {}

  /** False after a refused start and after a lost connection. */
  get hasRun(): boolean {
    return this.phase.value !== "idle" && this.phase.value !== "lost";
  }

  /** The old run is gone at once, also if the new one is refused. */
  start(link: string): void {
    this.playsWhenStarted_ = false;
    this.problem.value = "";
    // The answer to an earlier request would be taken for the answer to this one.
    if (this.phase.value === "connecting" || this.awaited_ !== null) this.close();
    this.pause();
    this.store.clear();
    this.link.value = "";
    this.redraw();
    if (this.socket_ === null) this.connect();
    this.phase.value = "connecting";
    this.send({ type: "start", link });
  }

  /** Plays on from the last frame. */
  play(): void {
    if (this.phase.value === "connecting") return this.playWhenStarted(this.speed.value);
    if (this.phase.value === "ended" || !this.hasRun) return;
    this.phase.value = "playing";
    this.drive();
  }

  /** Applies only to the start that is under way. `play` needs the interval, which its answer has. */
  playWhenStarted(speed: number): void {
    this.setSpeed(speed);
    this.playsWhenStarted_ = true;
  }

  /** Plays at the highest speed of the daemon, without a frame for every round. */
  race(): void {
    this.phase.value = "playing";
    this.stopStepping();
    this.send({ type: "play", speed: kSpeedMost });
  }

  pause(): void {
    if (this.phase.value !== "playing") return;
    this.phase.value = "paused";
    // A running step ends without a request.
    if (this.isStepping_) this.stopStepping();
    else this.send({ type: "pause" });
  }

  /** Like `pause`, but also stops a step that is under way. */
  halt(): void {
    if (this.phase.value === "ended" || !this.hasRun) return;
    if (this.phase.value === "playing") this.phase.value = "paused";
    this.playsWhenStarted_ = false;
    this.stopStepping();
    this.send({ type: "pause" });
  }

  /** Plays one interval after the last frame. */
  step(): void {
    if (this.phase.value === "ended" || !this.hasRun) return;
    if (this.phase.value !== "connecting") this.phase.value = "paused";
    this.stopStepping();
    this.send({ type: "step" });
  }

  /** If an earlier frame is shown, drops the later ones and takes the run back to it. False: that has failed. */
  async rewindToShown(): Promise<boolean> {
    if (!this.hasRun || this.store.isAtEnd) return this.hasRun;
    this.store.dropAfterShown();
    this.problem.value = "";
    this.phase.value = "seeking";
    this.isRewinding_ = true;
    this.redraw();
    return await this.ask({ type: "seek", at_ms: this.store.latestMs }) !== null;
  }

  /** The moment that the action would get: `atMs`, or the next possible one. Null: the run refuses it. */
  async check(action: Action, atMs?: number): Promise<number | null> {
    const answer = await this.ask({ type: "act", ...action, ...(atMs === undefined ? {} : { at_ms: atMs }), dry_run: true });
    return answer?.type === "acted" ? answer.at_ms : null;
  }

  /** Executes the action at a moment that has not passed, and pauses there. False: the run refuses it. */
  async act(action: Action, atMs: number): Promise<boolean> {
    return await this.ask({ type: "act", ...action, at_ms: atMs }) !== null;
  }

  setSpeed(speed: number): void {
    this.speed.value = Math.max(kSpeedLeast, Math.min(kSpeedMost, speed));
    if (this.phase.value === "playing") this.drive();
  }

  /** Shows a stored frame. The run itself does not change. */
  show(index: number): void {
    this.store.moveTo(index);
    this.redraw();
  }

  /** Shows the stored frame of a moment, or the first stored frame if the moment is earlier. */
  showAt(atMs: number): void {
    this.pause();
    this.show(Math.max(0, this.store.indexAt(atMs)));
  }

  /**
   * Goes to a moment. If it is no longer stored, the daemon plays the run again from the beginning.
   */
  seek(atMs: number): void {
    const index = this.store.indexAt(atMs);
    if (index >= 0) {
      this.pause();
      this.show(index);
      return;
    }
    this.runAgainTo(atMs);
  }

  /** Runs from the beginning to a moment, with one frame for all of it. */
  runAgainTo(atMs: number): void {
    this.phase.value = "seeking";
    if (this.store.started !== null) this.store.begin(this.store.started);
    this.send({ type: "seek", at_ms: Math.max(0, Math.round(atMs)) });
  }

  close(): void {
    this.stopStepping();
    this.settle(null);
    clearTimeout(this.drawTimer_);
    this.drawTimer_ = undefined;
    this.waiting_ = [];
    if (this.socket_ === null) return;
    this.socket_.onopen = null;
    this.socket_.onclose = null;
    this.socket_.onmessage = null;
    this.socket_.close();
    this.socket_ = null;
  }

  private roundMs(): number {
    return (this.store.started?.interval_ms ?? 0) / this.speed.value;
  }

  /** Plays continuously at low speeds, in steps at high speeds. */
  private drive(): void {
    if (this.roundMs() >= kFrameEveryMs) {
      this.stopStepping();
      this.send({ type: "play", speed: this.speed.value });
      return;
    }
    if (this.isStepping_) return;
    this.isStepping_ = true;
    this.steps_ = 0;
    this.stepsSince_ = Date.now();
    this.askStep();
  }

  private askStep(): void {
    this.stepAskedAt_ = Date.now();
    this.send({ type: "step" });
  }

  /** Requests the next step when it is due. */
  private stepOn(): void {
    this.steps_ += 1;
    const now = Date.now();
    const elapsed = now - this.stepsSince_;
    if (elapsed >= kSpeedEveryMs) {
      this.realSpeed.value = (this.steps_ * (this.store.started?.interval_ms ?? 0)) / elapsed;
      this.steps_ = 0;
      this.stepsSince_ = now;
    }
    const wait = this.roundMs() - (now - this.stepAskedAt_);
    if (wait < 1) this.askStep();
    else this.stepTimer_ = setTimeout(() => this.askStep(), wait);
  }

  private stopStepping(): void {
    this.isStepping_ = false;
    clearTimeout(this.stepTimer_);
  }

  private connect(): void {
    const socket = this.open_();
    this.socket_ = socket;
    this.isOpen_ = false;
    socket.onopen = () => {
      this.isOpen_ = true;
      const waiting = this.waiting_;
      this.waiting_ = [];
      for (const request of waiting) socket.send(JSON.stringify(request));
    };
    socket.onmessage = (event: { data: unknown }) => {
      this.receive(typeof event.data === "string" ? event.data : "");
    };
    socket.onclose = (event: { reason?: string } | undefined) => {
      this.stopStepping();
      this.settle(null);
      this.socket_ = null;
      const wasOpen = this.isOpen_;
      this.isOpen_ = false;
      this.waiting_ = [];
      this.phase.value = "lost";
      const reason = event?.reason ?? "";
      if (reason === "" && this.problem.value !== "") return;
      // Browsers do not report why a socket was refused. kNotOpened is the only known reason.
      this.problem.value = !wasOpen ? kNotOpened
        : reason === "" ? "The connection to the daemon is lost. Start the run again to continue."
          : `The daemon closed the run: ${reason}`;
    };
  }

  private send(request: LabRequest): void {
    if (this.socket_ === null) return;
    this.isLastRequestPlay_ = request.type === "play";
    if (this.isOpen_) this.socket_.send(JSON.stringify(request));
    else if (this.waiting_.length < kRequestsWaitingMax) this.waiting_.push(request);
  }

  /** One request at a time. */
  private ask(request: LabRequest): Promise<LabMessage | null> {
    if (!this.hasRun || this.socket_ === null) return Promise.resolve(null);
    return new Promise((settle) => {
      this.awaited_ = { request, settle };
      this.send(request);
    });
  }

  private settle(answer: LabMessage | null): void {
    this.awaited_?.settle(answer);
    this.awaited_ = null;
    this.isRewinding_ = false;
  }

  /** A rewind and an action are done when the run stands still. For a dry run, that answers an earlier request. */
  private settleArrival(message: LabMessage): void {
    if (!this.awaitsDryRun) this.settle(message);
  }

  private get awaitsDryRun(): boolean {
    return this.awaited_?.request.type === "act" && this.awaited_.request.dry_run === true;
  }

  private receive(text: string): void {
    const message = readMessage(text);
    if (message === null) this.refused += 1;
    else if (!this.isOutdated(message)) this.take(message);
  }

  /** Whether the daemon sent the message before it replaced the run by a start or a rewind. */
  private isOutdated(message: LabMessage): boolean {
    if (message.type === "started" || message.type === "error" || message.type === "closed") return false;
    if (this.isRewinding_) return message.type !== "frame" || message.number !== 1;
    return this.store.started === null;
  }

  private take(message: LabMessage): void {
    switch (message.type) {
      case "started":
        this.store.begin(message);
        this.link.value = message.link;
        this.phase.value = "paused";
        if (this.playsWhenStarted_) this.play();
        this.playsWhenStarted_ = false;
        this.onStarted(message);
        this.redraw();
        return;
      case "frame":
        this.keep(message);
        if (this.phase.value === "seeking") this.phase.value = "paused";
        this.onFrame(message);
        this.redrawSoon();
        return;
      case "acted":
        this.problem.value = "";
        if (this.awaitsDryRun) return this.settle(message);
        this.link.value = message.link;
        // An action can continue a run that has ended.
        if (this.phase.value === "ended") {
          this.store.ended = null;
          this.phase.value = "paused";
          this.redraw();
        }
        return;
      case "paused":
        if (this.isStepping_ && this.phase.value === "playing") {
          this.stepOn();
          return;
        }
        if (this.phase.value !== "ended") this.phase.value = "paused";
        this.redraw();
        return this.settleArrival(message);
      case "playing":
        // A "paused" that was sent before the request to play has arrived first.
        if (this.phase.value === "paused" && this.isLastRequestPlay_) this.phase.value = "playing";
        this.realSpeed.value = message.real_speed;
        return;
      case "ended":
        this.stopStepping();
        this.store.ended = message;
        this.link.value = message.link === "" ? this.link.value : message.link;
        this.phase.value = "ended";
        this.onEnded(message);
        this.redraw();
        return this.settleArrival(message);
      case "heartbeat":
        return;
      case "closed":
        this.problem.value = `The daemon ended this run: ${message.reason}`;
        return;
      case "error":
        this.problem.value = message.problem;
        if (this.phase.value === "connecting") this.phase.value = "idle";
        return this.settle(null);
    }
  }

  private keep(frame: Frame): void {
    const { store } = this;
    const behind = store.frameCount - 1 - store.cursor;
    // The store already has the messages and notes that the replay of a rewind repeats.
    store.apply(this.isRewinding_ ? { ...frame, sent: [], notes: [], notes_left_out: 0 } : frame);
    this.isRewinding_ = false;
    // A frame that was on its way when the reader went back does not replace the shown one.
    if (behind > 0) store.moveTo(Math.max(0, store.frameCount - 2 - behind));
  }

  private redraw(): void {
    this.drawn.value += 1;
  }

  private redrawSoon(): void {
    this.drawTimer_ ??= setTimeout(() => {
      this.drawTimer_ = undefined;
      this.redraw();
    }, kChartsEveryMs);
  }
}

/**
 * Starts a run and lets `steer` control it until it has a result. Rejects if the run is refused, if
 * the connection is lost, or if `signal` is aborted.
 */
export function steerRun<T>(open: OpenSocket, link: string, signal: AbortSignal | undefined,
                            steer: (player: LabPlayer, done: (result: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const player = new LabPlayer(open);
    const finish = (): void => {
      unsubscribe();
      signal?.removeEventListener("abort", stop);
      player.close();
    };
    const fail = (reason: string): void => {
      finish();
      reject(new Error(reason));
    };
    const stop = (): void => fail("stopped");
    const unsubscribe = player.problem.subscribe((problem) => {
      // `finish` ends this subscription, which is not possible while the signal changes.
      if (problem !== "") queueMicrotask(() => fail(problem));
    });
    signal?.addEventListener("abort", stop, { once: true });
    steer(player, (result) => {
      finish();
      resolve(result);
    });
    player.start(link);
  });
}

/** Plays a run to its end at full speed. */
export function runToEnd(open: OpenSocket, link: string, signal?: AbortSignal):
  Promise<{ started: Started; ended: Ended; store: RunStore }> {
  return steerRun(open, link, signal, (player, done) => {
    player.onStarted = (started) => {
      player.onEnded = (ended) => done({ started, ended, store: player.store });
      player.race();
    };
  });
}
