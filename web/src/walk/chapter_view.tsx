// A chapter: one step with its words, picture and question, and the rest folded away below it.

import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { Fold } from "../common/fold";
import { go } from "../common/router";
import { canPlay, openLab } from "../lab/catalogue";
import { isByClock } from "../lab/charts";
import { Chart } from "../lab/charts_view";
import { doubtsOf, type Chapter, type Question } from "./chapter";
import { isClaim, wordsOf, type Words } from "./claims";
import { Lesson, type Take } from "./lesson";
import { PlaygroundView } from "./playground";
import { upTo } from "./recording";
import { StepPicture } from "./step_picture";

export interface Place {
  href: string;
  title: string;
}

const kLogIn = "Log in to see the run of this chapter: run “grapevine ui” on the host of this daemon.";

function Said({ words }: { words: Words }) {
  const text = words.map(wordsOf).join("").replace(/ ([%=])/g, "\u00a0$1");
  return <>{text.split("*").map((part, index) => (index % 2 === 0 ? part : <b>{part}</b>))}</>;
}

function Verdict({ question, answer }: { question: Question | undefined; answer: number | undefined }) {
  const choice = answer === undefined ? undefined : question?.choices[answer];
  if (choice === undefined) return null;
  return (
    <p class="walk-verdict" data-right={isClaim(choice)}>
      {isClaim(choice) ? `✓ As you predicted: ${choice.words}.`
        : `✗ You predicted “${choice}”. The run says: ${question?.choices.find(isClaim)?.words}.`}
    </p>
  );
}

function Prediction({ question, answer, onAnswer }: {
  question: Question | undefined; answer: number | undefined; onAnswer: (answer: number) => void;
}) {
  return (
    <div class="walk-question" aria-live="polite">
      {question !== undefined && (
        <div role="group" aria-labelledby="walk-asks">
          <p id="walk-asks"><b>Predict.</b> <Said words={question.asks} /></p>
          <div class="row">
            {question.choices.map((choice, index) => (
              <button key={wordsOf(choice)} type="button" aria-pressed={index === answer} onClick={() => onAnswer(index)}>
                {wordsOf(choice)}
              </button>
            ))}
          </div>
        </div>
      )}
    </div>
  );
}

/** Nothing here is a live region: a screen reader hears the steps and never the clock. */
function Film({ lesson, take, chapter }: { lesson: Lesson; take: Take; chapter: Chapter }) {
  const round = lesson.round.value;
  const run = upTo(take.runs[0], round);
  const { experiment, interval_ms } = run.started.settings;
  const moment = isByClock(String(experiment)) ? `${((round * Number(interval_ms)) / 1000).toFixed(1)} s` : `round ${round}`;
  return (
    <>
      <StepPicture run={run} before={lesson.isInFlight.value ? upTo(run, round - 1) : null} manner={take.step}
        numbers={chapter.numbers} />
      <div class="walk-clock" hidden={take.stop === take.first}>
        <button type="button" onClick={() => lesson.toggle()}>
          {lesson.isPlaying.value ? "Pause" : round < take.stop ? "Play" : "Replay"}
        </button>
        <input type="range" aria-label="Moment of the run" aria-valuetext={moment} min={take.first} max={take.stop}
          value={round} onInput={(event) => lesson.show(Number(event.currentTarget.value))} />
        <span class="quiet">{moment}</span>
      </div>
    </>
  );
}

function StepChart({ lesson, take }: { lesson: Lesson; take: Take }) {
  const round = lesson.round.value - (lesson.isInFlight.value ? 1 : 0);
  const model = take.step.chart?.(take.runs.map((run) => upTo(run, round)), take.stop);
  return model === undefined ? null : <Chart model={model} />;
}

/** The arrow keys turn the steps, unless a control has its own use for them. */
function useArrowKeys(back: () => void, next: () => void): void {
  useLayoutEffect(() => {
    const turn = (event: KeyboardEvent): void => {
      const isTaken = event.target instanceof Element && event.target.closest("input, select, details") !== null;
      if (isTaken || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
      if (event.key === "ArrowLeft") back();
      if (event.key === "ArrowRight") next();
    };
    document.addEventListener("keydown", turn);
    return () => document.removeEventListener("keydown", turn);
  });
}

function useLesson(chapter: Chapter, index: number): Lesson {
  const lesson = useMemo(() => new Lesson(chapter, canPlay.value ? openLab : null), [chapter, canPlay.value]);
  useEffect(() => () => lesson.close(), [lesson]);
  useLayoutEffect(() => {
    void lesson.goTo(index, matchMedia("(prefers-reduced-motion: reduce)").matches ? "jumps" : "plays");
    window.scrollTo(0, 0);
  }, [lesson, index]);
  return lesson;
}

interface ChapterProperties {
  chapter: Chapter;
  here: Place;
  /** The open step, from 0. */
  index: number;
  /** The addresses of the steps before and after the chapter. */
  before: string;
  after: string;
}

function Steps({ chapter, here, index, before, after }: ChapterProperties) {
  const lesson = useLesson(chapter, index);
  const [answers, setAnswers] = useState<Record<number, number>>({});
  const nextButton = useRef<HTMLButtonElement>(null);
  const { steps } = chapter;
  const [told, take] = [lesson.told.value, lesson.take.value];
  const isTold = told === index;
  const isLast = index === steps.length - 1;
  const question = steps[told]?.question;
  // Words that answer a question wait until the run has stopped.
  const said = question === undefined ? index : told;
  const back = () => go(index === 0 ? before : `${here.href}/${index}`);
  const next = () => (!isTold ? lesson.skipToStop() : go(isLast ? after : `${here.href}/${index + 2}`));
  useArrowKeys(back, next);
  const answer = (choice: number): void => {
    if (!isTold) return;
    setAnswers({ ...answers, [told]: choice });
    // The answers go away with their step.
    nextButton.current?.focus({ preventScroll: true });
    next();
  };
  const doubts = useMemo(() => (take === null ? [] : doubtsOf(chapter, take.index)(...take.runs)), [take]);
  return (
    <div class="walk-step" data-stopped-at={isTold && take?.index === index ? index + 1 : 0}>
      <div class="walk-words" aria-live="polite" aria-atomic="true">
        <p class="visually-hidden">Step {said + 1} of {steps.length}.</p>
        <Verdict question={steps[said - 1]?.question} answer={answers[said - 1]} />
        <p class={said === index ? "" : "quiet"}><Said words={steps[said]?.says ?? []} /></p>
      </div>
      <div class="walk-picture card">
        {take !== null ? <Film lesson={lesson} take={take} chapter={chapter} />
          : lesson.problem.value === "" && <p class="quiet">{canPlay.value ? "Loading the run …" : kLogIn}</p>}
        <p class="problem" role="alert">
          {doubts.length > 0 ? `This program runs differently than the text says: ${doubts.join("; ")}.` : lesson.problem.value || null}
        </p>
        {lesson.problem.value !== "" && <button type="button" onClick={() => void lesson.goTo(index, "jumps")}>Start again</button>}
      </div>
      {take !== null && <StepChart lesson={lesson} take={take} />}
      <Prediction question={question} answer={answers[told]} onAnswer={answer} />
      <div class="walk-turn">
        <button type="button" aria-disabled={index === 0 && before === here.href} onClick={back}>Back</button>
        <span class="quiet">{index + 1} of {steps.length}</span>
        <button type="button" ref={nextButton} class={isTold && question === undefined ? "primary" : ""} onClick={next}>
          {!isTold ? "Skip ahead" : isLast ? "Next chapter" : question === undefined ? "Next" : "Just show me"}
        </button>
      </div>
    </div>
  );
}

export function ChapterView(properties: ChapterProperties) {
  const { chapter, here, index } = properties;
  const { Theory } = chapter;
  return (
    <article class="walk-chapter">
      <h1>{here.title}</h1>
      <Steps {...properties} />
      <Fold class="walk-fold" title="Try it yourself">
        <p><a href={`#/lab?${chapter.steps[index]?.run.link}`}>Open the run of this step in the lab</a>, or try the run below.</p>
        {canPlay.value ? <PlaygroundView playground={chapter.playground} /> : <p>{kLogIn}</p>}
      </Fold>
      <Fold class="walk-fold" title="The theory"><div class="walk-text"><Theory /></div></Fold>
      <Fold class="walk-fold" title="Sources">
        <ul class="walk-text">{chapter.sources.map((each) => <li key={each.title}>{each.title}: {each.where}.</li>)}</ul>
      </Fold>
    </article>
  );
}
