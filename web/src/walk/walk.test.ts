import { afterEach, expect, test, vi } from "vitest";
import source from "../../../examples/rumor/main.cpp?raw";
import { FakeLabSocket } from "../lab/fake_lab";
import type { LabSocket } from "../lab/player";
import { PacketKind } from "../lab/protocol";
import { arrowsOf, kArrowsMax } from "./arrows";
import { kExampleExplanations } from "./build_words";
import { doubtsOf, type Chapter } from "./chapter";
import { kChapters } from "./chapters/all";
import { is, isClaim, say, that, wordsOf } from "./claims";
import { Lesson } from "./lesson";
import { members, rounds } from "./measures";
import { record, type Run } from "./recording";
import { stepsOf } from "./source_text";

/** Words that say how many. Those about a run belong into a claim. */
const kAmount = /\d|\b(two|three|four|five|six|seven|eight|nine|ten|half|twice|all|none|nobody|everybody|never)\b/i;
/** More words push the picture from the screen of a phone. */
const kWordsMax = 50;

const plan = { link: "experiment=rumor&members=200&k=20" };
const kChapter: Chapter = {
  ...kChapters[0]!,
  roundMs: 100,
  steps: [
    { run: plan, stop: 1, says: say`${is("200", members)}`, question: { asks: say`${is("3", rounds)}?`, choices: ["no", that("yes", () => false)] } },
    { run: plan, stop: 4, says: say`${is("4.0", rounds)} ${is("2,000", members)}` },
  ],
};

const open = () => new FakeLabSocket();
const recorded = (last: number): Promise<Run> => record(open, plan, last, new AbortController().signal);

afterEach(() => vi.useRealTimers());

test.each(kChapters)("each step of $title has a claim, and no amount outside of claims", ({ steps }) => {
  for (const { says, question } of steps) {
    const text = says.map(wordsOf).join("");
    expect(says.some(isClaim), text).toBe(true);
    expect(text.split(" ").length, text).toBeLessThanOrEqual(kWordsMax);
    expect([...says, ...question?.asks ?? []].filter((part) => !isClaim(part) && kAmount.test(part))).toEqual([]);
  }
});

test.each(kChapters)("$title asks for predictions that the next step checks, and has sources", ({ steps, playground, sources }) => {
  const questions = steps.flatMap((step) => step.question ?? []);
  expect(questions.length).toBeGreaterThan(1);
  expect(steps.at(-1)?.question).toBeUndefined();
  for (const { choices } of questions) expect(choices.filter(isClaim)).toHaveLength(1);
  expect(playground.tries.filter((each) => !each.endsWith("?"))).toEqual([]);
  expect(sources.length).toBeGreaterThan(0);
});

test("a step doubts the false claims of its words and of the question before it", async () => {
  expect(doubtsOf(kChapter, 0)(await recorded(1))).toEqual([]);
  expect(doubtsOf(kChapter, 1)(await recorded(4))).toEqual(["“2,000” is 200", "“3” is 4", "“yes” is not true"]);
});

test("the next step plays at its speed, stays at its stop, and is told only there", async () => {
  const lesson = new Lesson(kChapter, open);
  await lesson.goTo(0, "plays");
  vi.useFakeTimers();
  const state = () => [lesson.told.value, lesson.round.value, lesson.isPlaying.value];
  expect(state()).toEqual([0, 1, false]);
  await lesson.goTo(1, "plays");
  vi.advanceTimersByTime(290);
  expect(state()).toEqual([0, 4, true]);
  vi.advanceTimersByTime(20);
  expect(state()).toEqual([1, 4, false]);
  expect(vi.getTimerCount()).toBe(0);
  await lesson.goTo(0, "plays");
  expect(state()).toEqual([0, 1, false]);
});

test("a run that is refused is reported, and recorded at the next attempt", async () => {
  let isBusy = true;
  const refused = (): LabSocket => {
    const socket: LabSocket = { send: vi.fn(), close: vi.fn(), onopen: null, onmessage: null, onclose: null };
    queueMicrotask(() => socket.onclose?.(undefined as never));
    return socket;
  };
  const lesson = new Lesson(kChapter, () => (isBusy ? refused() : open()));
  await lesson.goTo(1, "jumps");
  expect([lesson.told.value, lesson.take.value]).toEqual([1, null]);
  expect(lesson.problem.value).toContain("did not start the run");
  isBusy = false;
  await lesson.goTo(1, "jumps");
  expect([lesson.problem.value, lesson.round.value]).toEqual(["", 4]);
});

test("a round with too many messages has no arrows", async () => {
  const run = await recorded(1);
  const sending = (count: number): Run =>
    ({ ...run, now: { ...run.now, sent: Array.from({ length: count }, (_, to) => [0, to + 1, PacketKind.probe]) } });
  expect(arrowsOf(sending(kArrowsMax))).toHaveLength(kArrowsMax);
  expect(arrowsOf(sending(kArrowsMax + 1))).toEqual([]);
});

test("the steps of a source contain all its lines", () => {
  const source = "#include <a>\n\nint one;\nint two;\n\nint main() {\n}\n";
  const explanations = [{ anchor: "int one", words: "first" }, { anchor: "main", words: "last" }];
  const steps = stepsOf(source, explanations);
  expect(steps.map((step) => [step.line, step.words])).toEqual([[1, ""], [3, "first"], [6, "last"]]);
  expect(steps.flatMap((step) => step.lines).join("\n") + "\n").toBe(source);
});

test("the explanations of the example program match its lines, in order", () => {
  expect(kExampleExplanations.filter((each) => !source.includes(each.anchor))).toEqual([]);
  const steps = stepsOf(source, kExampleExplanations);
  expect(steps.map((step) => step.words).filter((words) => words !== ""))
    .toEqual(kExampleExplanations.map((each) => each.words));
  expect(steps.flatMap((step) => step.lines).join("\n") + "\n").toBe(source);
  expect(source.split("\n").length).toBeLessThanOrEqual(151);
});
