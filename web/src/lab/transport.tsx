// The controls of a run: play, pause, steps, speed, and the timeline of the stored frames.

import type { Bench } from "./bench";
import { kSpeedLeast, kSpeedMost, type LabPlayer } from "./player";

/** Powers of ten of the speed slider. */
const kSpeedSliderLeast = Math.log10(kSpeedLeast);
const kSpeedSliderMost = Math.log10(kSpeedMost);
/** The real speed is shown if it is lower than this share of the chosen one. */
const kSlowShare = 0.85;

function speedWords(speed: number): string {
  if (speed >= 10) return `${Math.round(speed)}×`;
  return `${Number(speed.toPrecision(2))}×`;
}

function timeWords(player: LabPlayer): string {
  const shown = player.store.shown;
  if (shown === null) return "at the beginning";
  return `round ${shown.round}, ${(shown.at_ms / 1000).toFixed(2)} s`;
}

function phaseWords(player: LabPlayer): string {
  switch (player.phase.value) {
    case "idle": return "not started";
    case "connecting": return "starting …";
    case "seeking": return "loading this moment …";
    case "lost": return "connection lost";
    case "playing": return "playing";
    case "paused": case "ended":
      return player.store.isAtEnd ? player.phase.value : `${player.phase.value}, an earlier moment is shown`;
  }
}

function Timeline({ bench, player }: { bench: Bench; player: LabPlayer }) {
  const { store } = player;
  void player.drawn.value;
  const last = Math.max(0, store.frameCount - 1);
  return (
    <label class="lab-timeline">
      <span class="visually-hidden">Moment of the run</span>
      <input
        type="range" min={0} max={last} step={1} value={Math.max(0, store.cursor)}
        disabled={store.frameCount < 2 || player.phase.value === "seeking"} aria-valuetext={timeWords(player)}
        onInput={(event) => bench.controls.show(Number(event.currentTarget.value))}
      />
    </label>
  );
}

function SpeedSlider({ bench, player }: { bench: Bench; player: LabPlayer }) {
  const speed = player.speed.value;
  const isSlow = player.phase.value === "playing" && player.realSpeed.value < speed * kSlowShare;
  return (
    <label class="lab-speed">
      Speed <output class="number">{speedWords(speed)}</output>
      <input
        type="range" min={kSpeedSliderLeast} max={kSpeedSliderMost} step={0.1}
        value={Math.log10(speed)} aria-valuetext={speedWords(speed)}
        onInput={(event) => {
          const chosen = 10 ** Number(event.currentTarget.value);
          bench.each((each) => each.setSpeed(chosen));
        }}
      />
      {isSlow && <span class="quiet">real speed {speedWords(player.realSpeed.value)}</span>}
    </label>
  );
}

export function Transport({ bench }: { bench: Bench }) {
  const { controls, players: { value: players } } = bench;
  for (const each of players) void each.drawn.value;
  const player = controls.leader;
  if (player === undefined) return null;
  const isOver = players.every((each) => each.phase.value === "ended" && each.store.isAtEnd);
  const isReady = players.every((each) => each.hasRun && each.phase.value !== "connecting");
  return (
    <div class="lab-transport card" role="group" aria-label="Controls of the run">
      <div class="row">
        <button type="button" onClick={() => bench.startAgain()} title="Start the same run again">
          ⟲ Start again
        </button>
        <button type="button" onClick={() => controls.showBeginning()} disabled={player.store.frameCount === 0}
          aria-label="To the beginning" title="To the beginning of this run">|◂</button>
        <button type="button" onClick={() => controls.stepBack()} disabled={player.store.cursor <= 0}
          title="One frame back">◂ Back</button>
        <button type="button" class="primary lab-play" onClick={() => controls.toggle()}
          disabled={!isReady || isOver}>
          {controls.isPlaying ? "❚❚ Pause" : "▶ Play"}
        </button>
        <button type="button" onClick={() => controls.step()}
          disabled={isOver || (!isReady && player.store.isAtEnd)}
          title="One interval forward">Step ▸</button>
        <SpeedSlider bench={bench} player={player} />
      </div>
      <div class="row">
        <Timeline bench={bench} player={player} />
        {/* A screen reader hears the phase. It would read the clock without end. */}
        <span class="lab-moment">{timeWords(player)} · <span role="status">{phaseWords(player)}</span></span>
      </div>
      {players.map(({ problem }, index) => (
        <p key={index} class="problem" role="alert">
          {problem.value !== "" && players.length > 1 ? `${bench.runName(index)}: ${problem.value}` : problem.value}
        </p>
      ))}
      {controls.problem.value !== "" && <p class="problem" role="alert">{controls.problem.value}</p>}
      {/* A link that was refused has no run, and its wrong part may be in no field of the form. */}
      {players.some((each) => each.problem.value !== "" && each.phase.value === "idle") && (
        <p><button type="button" onClick={() => bench.setExperiment(bench.experimentName)}>Begin with a valid run</button></p>
      )}
    </div>
  );
}
