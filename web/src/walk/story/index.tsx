// A story: one or two sentences at a time, and a picture of that moment of a real run.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";

import { go } from "../../common/router";
import { asMessage } from "../../daemon/client";
import { canPlay, openLab } from "../../lab/catalogue";
import { stageOf } from "./geometry";
import { Picture } from "./picture";
import { sceneOf, sentencesOf, type Scene } from "./scene";
import type { Run, Script } from "./script";
import { kScripts } from "./scripts";
import "./story.css";
import { record, type Tape } from "./tape";

export const kStories: readonly { name: "story" | "five" | "service"; title: string; steps: readonly unknown[] }[] = kScripts;

interface Next {
  href: string;
  title: string;
}

/** The same link gives the same run, so each run of the scripts is recorded once. */
const tapes = new Map<Run, Tape>();

/** One run after the other, because a daemon plays only a few at a time. */
async function recordAll(script: Script): Promise<void> {
  for (const { run } of script.steps) {
    if (!tapes.has(run)) tapes.set(run, run.tapeOf(await record(openLab, run.link, run.from_ms)));
  }
}

/** Why the runs are not there, and a function that tries again. */
function useRecording(script: Script): [string, () => void] {
  const [state, setState] = useState({ problem: "" });
  const start = () => {
    setState({ problem: "" });
    recordAll(script).then(() => setState({ problem: "" }), (error) => setState({ problem: asMessage(error) }));
  };
  useEffect(() => {
    if (canPlay.value) start();
  }, [script, canPlay.value]);
  return [state.problem, start];
}

/** Also in story.css. */
const kNarrow = "(max-width: 44rem)";

function useIsNarrow(): boolean {
  const [isNarrow, setIsNarrow] = useState(matchMedia(kNarrow).matches);
  useEffect(() => {
    const query = matchMedia(kNarrow);
    query.onchange = () => setIsNarrow(query.matches);
    return () => (query.onchange = null);
  }, []);
  return isNarrow;
}

function addressOf(script: Script, number: number): string {
  return `#/walk/${script.name}/${number}`;
}

/** A step, and what lies before and after its story. */
interface Position {
  script: Script;
  number: number;
  before: string;
  next: Next;
}

function goBack({ script, number, before }: Position): void {
  go(number === 1 ? before : addressOf(script, number - 1));
}

function goOn({ script, number, next }: Position): void {
  go(number === script.steps.length ? next.href : addressOf(script, number + 1));
}

function useArrowKeys(position: Position): void {
  useLayoutEffect(() => {
    const press = (event: KeyboardEvent) => {
      const isTaken = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey ||
        (event.target instanceof Element && event.target.closest("input, select, textarea, dialog") !== null);
      if (isTaken || (event.key !== "ArrowRight" && event.key !== "ArrowLeft")) return;
      event.preventDefault();
      if (event.key === "ArrowRight") goOn(position);
      else goBack(position);
    };
    window.addEventListener("keydown", press);
    return () => window.removeEventListener("keydown", press);
  }, [position]);
}

function Controls({ position, onReplay }: { position: Position; onReplay: () => void }) {
  const { script, number, next } = position;
  const isLast = number === script.steps.length;
  return (
    <nav class="story-controls" aria-label="Steps">
      <button type="button" onClick={() => goBack(position)}>
        <span aria-hidden="true">← </span>Back
      </button>
      <button type="button" class="story-replay" onClick={onReplay}>Replay</button>
      <ol class="story-steps">
        {script.steps.map((_, index) => (
          <li key={index}>
            <a href={addressOf(script, index + 1)} aria-label={`Step ${index + 1}`} class={index < number ? "story-seen" : ""}
              tabIndex={-1} {...(index + 1 === number ? { "aria-current": "step" as const } : {})} />
          </li>
        ))}
      </ol>
      <button type="button" class="primary story-next" onClick={() => goOn(position)}>
        {isLast ? `Next: ${next.title}` : "Next"}<span aria-hidden="true"> →</span>
      </button>
    </nav>
  );
}

function InWords({ script, scene }: { script: Script; scene: Scene }) {
  const { messages, lists } = sentencesOf(script, scene);
  const items = (sentences: string[]) => sentences.map((each) => <li key={each}>{each}</li>);
  return (
    <div class="visually-hidden">
      {messages.length > 0 && <ol aria-label="Messages">{items(messages)}</ol>}
      <ul aria-label="What each member knows">{items(lists)}</ul>
    </div>
  );
}

function Missing({ problem, onRetry }: { problem: string; onRetry: () => void }) {
  return (
    <div class="story-missing" role="status">
      <p>
        {canPlay.value ? problem || "Running the protocol …"
          : "Log in to see the run of this story: run “grapevine ui” on the host of this daemon."}
      </p>
      {problem !== "" && <button type="button" onClick={onRetry}>Try again</button>}
    </div>
  );
}

function Steps(position: Position) {
  const { script, number } = position;
  const step = script.steps[number - 1]!;
  const [problem, retry] = useRecording(script);
  const [plays, setPlays] = useState(0);
  const stage = stageOf(script, useIsNarrow());
  useArrowKeys(position);
  const tape = tapes.get(step.run);
  const scene = tape === undefined ? null : sceneOf(script, step, tape);
  return (
    <article class="story" data-step={number}>
      <div class="story-title">
        <h1>{script.title}</h1>
        <span class="quiet" aria-hidden="true">{number} / {script.steps.length}</span>
      </div>
      <div class="story-told" aria-live="polite" aria-atomic="true">
        <p class="story-text"><span class="visually-hidden">Step {number} of {script.steps.length}. </span>{step.text}</p>
        {scene !== null && <InWords script={script} scene={scene} />}
      </div>
      <div class="story-stage">
        {scene === null ? <Missing problem={problem} onRetry={retry} />
          : <Picture play={`${number} ${plays}`} stage={stage} scene={scene} />}
      </div>
      <Controls position={position} onReplay={() => setPlays(plays + 1)} />
      <p class="story-source quiet">
        Every list and arrow comes from Grapevine’s own code, in a simulated network. A step draws only the messages
        that it is about. <a href={`#/lab?${step.run.link}`}>See it as dots in the lab</a>.
      </p>
    </article>
  );
}

/** `step` counts from 1; empty means the first. */
export function Story({ name, step, before, next }: { name: string; step: string; before: string; next: Next }) {
  const script = kScripts.find((each) => each.name === name) ?? kScripts[0]!;
  const number = step === "" ? 1 : Number(step);
  if (script.steps[number - 1] === undefined) {
    const first = <a href={addressOf(script, 1)}>{script.title}</a>;
    return <><h1>No such step</h1><p>{first} has steps 1 to {script.steps.length}.</p></>;
  }
  return <Steps key={script.name} script={script} number={number} before={before} next={next} />;
}
