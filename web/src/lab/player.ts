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

export class LabPlayer {
  readonly store = new RunStore();
  readonly phase = signal<Phase>("idle");
  readonly problem = signal("");
  /** The canonical link of the run with all actions; empty before the first start. */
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
  private playsWhenStarted_ = false;
  private isStepping_ = false;
  private stepTimer_: ReturnType<typeof setTimeout> | undefined;
  private stepAskedAt_ = 0;
  private steps_ = 0;
  private stepsSince_ = 0;
  private drawTimer_: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly open_: OpenSocket) {}

  start(link: string): void {
    this.playsWhenStarted_ = false;
    this.problem.value = "";
    // The answer to an earlier start would be taken for the answer to this one.
    if (this.phase.value === "connecting") this.close();
    if (this.socket_ === null) this.connect();
    this.phase.value = "connecting";
    this.send({ type: "start", link });
  }

  play(): void {
    this.store.moveTo(this.store.frameCount - 1);
    if (this.phase.value === "ended" || this.phase.value === "lost") return;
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

  step(): void {
    // Before the last frame, show the next stored frame.
    if (!this.store.isAtEnd) return this.show(this.store.cursor + 1);
    if (this.phase.value === "ended" || this.phase.value === "lost") return;
    this.phase.value = "paused";
    this.send({ type: "step" });
  }

  stepBack(): void {
    this.pause();
    this.show(this.store.cursor - 1);
  }

  act(action: Action): void {
    this.store.moveTo(this.store.frameCount - 1);
    this.send({ type: "act", ...action });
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
    if (this.isOpen_) this.socket_.send(JSON.stringify(request));
    else if (this.waiting_.length < kRequestsWaitingMax) this.waiting_.push(request);
  }

  private receive(text: string): void {
    const message = readMessage(text);
    if (message === null) this.refused += 1;
    else this.take(message);
  }

  private take(message: LabMessage): void {
    switch (message.type) {
      case "started":
        this.stopStepping();
        this.store.begin(message);
        this.link.value = message.link;
        if (this.phase.value !== "playing") this.phase.value = "paused";
        if (this.playsWhenStarted_) this.play();
        this.playsWhenStarted_ = false;
        this.onStarted(message);
        this.redraw();
        return;
      case "frame":
        this.store.apply(message);
        if (this.phase.value === "seeking") this.phase.value = "paused";
        this.onFrame(message);
        this.redrawSoon();
        return;
      case "acted":
        this.problem.value = "";
        this.link.value = message.link;
        // An action can continue a run that has ended.
        if (this.phase.value === "ended") {
          this.store.ended = null;
          this.phase.value = "paused";
        }
        return;
      case "paused":
        if (this.isStepping_ && this.phase.value === "playing") {
          this.stepOn();
          return;
        }
        if (this.phase.value !== "ended" && this.phase.value !== "connecting") this.phase.value = "paused";
        this.redraw();
        return;
      case "playing":
        // A "paused" that was sent before the request to play has arrived first.
        if (this.phase.value === "paused" && !this.isStepping_) this.phase.value = "playing";
        this.realSpeed.value = message.real_speed;
        return;
      case "ended":
        this.stopStepping();
        this.store.ended = message;
        this.link.value = message.link === "" ? this.link.value : message.link;
        this.phase.value = "ended";
        this.onEnded(message);
        this.redraw();
        return;
      case "heartbeat":
        return;
      case "closed":
        this.problem.value = `The daemon ended this run: ${message.reason}`;
        return;
      case "error":
        this.problem.value = message.problem;
        if (this.phase.value === "connecting") this.phase.value = "idle";
        return;
    }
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
