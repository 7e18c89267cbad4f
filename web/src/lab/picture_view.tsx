// The picture of one run on a canvas, and actions in it by mouse, finger or keyboard.

import { effect } from "@preact/signals";
import { useEffect, useId, useRef } from "preact/hooks";

import { themeVersion } from "../common/theme";
import { nearest } from "../drawing/places";
import { kClogMs, type Bench } from "./bench";
import { keyAction } from "./keys";
import { membersBeyond } from "./layout";
import { Packets, drawPicture, kFlightMs } from "./picture";
import type { LabPlayer } from "./player";
import { SceneMaker } from "./scene";

/** Pixels of the canvas; CSS scales it. */
const kPixels = 900;
/** The largest distance of a click from a member, as a share of the picture. */
const kReach = 0.035;
/** Shorter lines cut nothing. */
const kLineLeast = 0.05;
/** In slow motion, packets are visible at most this long. */
const kFlightMsMax = 2_500;

type Point = [number, number];

/** Draws while packets move, and after changes. */
class Painter {
  private readonly scenes: SceneMaker;
  private readonly packets = new Packets();
  private drag: { from: Point; to: Point } | null = null;
  private request_ = 0;
  private lastShown_ = -1;

  constructor(private readonly bench: Bench, private readonly player: LabPlayer,
              private readonly canvas: HTMLCanvasElement) {
    this.scenes = new SceneMaker(player);
  }

  wake(): void {
    if (this.request_ === 0) this.request_ = requestAnimationFrame((now) => this.paint(now));
  }

  stop(): void {
    cancelAnimationFrame(this.request_);
  }

  press(event: PointerEvent): void {
    const from = this.pointOf(event);
    this.drag = { from, to: from };
    this.canvas.setPointerCapture(event.pointerId);
  }

  move(event: PointerEvent): void {
    if (this.drag === null) return;
    this.drag.to = this.pointOf(event);
    this.wake();
  }

  release(event: PointerEvent): void {
    if (this.drag !== null && event.type !== "pointercancel") this.act(this.drag.from, this.pointOf(event));
    this.drag = null;
    this.wake();
  }

  key(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (keyAction(this.bench, this.player, this.places, event.key)) event.preventDefault();
  }

  private get places() {
    return this.scenes.places(this.bench.layout.value);
  }

  private pointOf(event: PointerEvent): Point {
    const box = this.canvas.getBoundingClientRect();
    return [(event.clientX - box.left) / box.width, (event.clientY - box.top) / box.height];
  }

  /** Uses the chosen tool after a click or a drag. */
  private act(from: Point, to: Point): void {
    const { bench, places } = this;
    const tool = bench.tool.value;
    if (tool === "partition") {
      const members = membersBeyond(places, from, to);
      const isLine = Math.hypot(to[0] - from[0], to[1] - from[1]) > kLineLeast;
      if (isLine && members.length > 0) bench.controls.act({ do: "partition", members });
      return;
    }
    const member = nearest(places, ...to, kReach);
    if (member < 0) return;
    if (tool === "clog") {
      const first = nearest(places, ...from, kReach);
      if (first >= 0 && first !== member) bench.controls.act({ do: "clog", from: first, to: member, for_ms: kClogMs });
      return;
    }
    bench.selected.value = member;
    if (tool !== "select") bench.controls.act({ do: tool, member });
  }

  /** Packets are visible as long as in the run, but at least kFlightMs. */
  private flight(): number {
    const latency = Number(this.player.store.started?.settings.latency_ms ?? 0);
    return Math.max(kFlightMs, Math.min(kFlightMsMax, latency / this.player.speed.value));
  }

  private paint(now: number): void {
    this.request_ = 0;
    const context = this.canvas.getContext("2d");
    if (context === null) return;
    const { shown } = this.player.store;
    if (shown !== null && shown.number !== this.lastShown_) {
      this.lastShown_ = shown.number;
      this.packets.launch(shown.sent, now, this.flight());
    }
    this.packets.settle(now);
    const { bench, drag, packets } = this;
    const scene = this.scenes.scene(bench.layout.value, undefined, packets.all, bench.selected.value,
      drag === null ? null : [...drag.from, ...drag.to]);
    drawPicture(context, kPixels, scene, now);
    // For tests.
    this.canvas.dataset["frame"] = String(shown?.number ?? 0);
    this.canvas.dataset["packets"] = String(packets.all.length);
    if (packets.all.length > 0) this.wake();
  }
}

export function PictureView({ bench, player, name }: { bench: Bench; player: LabPlayer; name: string }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const painter = useRef<Painter | null>(null);
  const id = useId();
  useEffect(() => {
    if (canvas.current === null) return;
    const made = new Painter(bench, player, canvas.current);
    painter.current = made;
    const unsubscribe = effect(() => {
      void [player.drawn.value, player.link.value, bench.layout.value, bench.selected.value, themeVersion.value];
      made.wake();
    });
    player.onFrame = () => made.wake();
    return () => {
      player.onFrame = () => undefined;
      unsubscribe();
      made.stop();
    };
  }, [bench, player]);
  const release = (event: PointerEvent) => painter.current?.release(event);
  return (
    <>
      <canvas
        ref={canvas} width={kPixels} height={kPixels} class={`lab-canvas tool-${bench.tool.value}`}
        tabIndex={0} role="application" aria-label={`${name}: members of the run`} aria-describedby={id}
        onPointerDown={(event) => painter.current?.press(event)} onPointerUp={release} onPointerCancel={release}
        onPointerMove={(event) => painter.current?.move(event)} onKeyDown={(event) => painter.current?.key(event)}
      />
      <p id={id} class="visually-hidden">
        Arrow keys choose a member. Enter uses the chosen tool. Space plays and pauses, full stop goes one step
        forward, comma one step back. R starts a rumor, K kills, B restarts, C on two members clogs the link
        between them, H heals, L changes the layout.
      </p>
    </>
  );
}
