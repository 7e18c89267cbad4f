import { expect, test } from "vitest";
import { actionsOfLink, actionWords, cutOffAt, readMembers } from "./actions";
import { kFakeCatalogue } from "./fake_lab";
import {
  comparedSettings, experimentOf, kLinkCharactersMax, moveToExperiment, otherValue, pageLink, readLink, runLink,
  settingOf, settingProblem,
} from "./link";

const kLink = "experiment=rumor&members=1000&seed=7&k=2&actions=1200:kill:3;2400:partition:0-9,12;3600:heal";

test("reading and writing a link does not change it", () => {
  expect(runLink(readLink(kLink).settings)).toBe(kLink);
  expect(pageLink(readLink(kLink))).toBe(kLink);
});

test("the daemon does not get the differences of the second run", () => {
  const link = readLink(`${kLink}&compare=k:4,feedback:false`);
  expect(link.compare).toEqual({ k: "4", feedback: "false" });
  expect(runLink(link.settings)).toBe(kLink);
  expect(readLink(pageLink(link))).toEqual(link);
});

test("the second run has the seed and the actions of the first", () => {
  const settings = comparedSettings(readLink(`${kLink}&compare=k:4`));
  expect(settings).toMatchObject({ seed: "7", k: "4", actions: readLink(kLink).settings.actions });
});

test("a second run without differences is still a second run", () => {
  expect(readLink("seed=7&compare=").compare).toEqual({});
  expect(readLink("seed=7").compare).toBeNull();
});

test("a link above the limit counts as empty", () => {
  const longest = `seed=${"7".repeat(kLinkCharactersMax - 5)}`;
  expect(readLink(longest).settings.seed).toBeDefined();
  expect(readLink(`${longest}7`).settings).toEqual({});
});

test("an unknown experiment shows the first one", () => {
  expect(experimentOf(kFakeCatalogue, { experiment: "nothing" })?.name).toBe("rumor");
});

test("a missing or invalid setting has its default", () => {
  const of = (name: string) => kFakeCatalogue.experiments[0]!.settings.find((setting) => setting.name === name)!;
  expect(settingOf(of("members"), {})).toBe(200);
  expect(settingOf(of("members"), { members: "50" })).toBe(50);
  expect(settingOf(of("members"), { members: "many" })).toBe(200);
  expect(settingOf(of("feedback"), { feedback: "false" })).toBe(false);
});

test("invalid values are refused with a reason before the daemon gets them", () => {
  const rumor = kFakeCatalogue.experiments[0]!;
  const of = (name: string) => rumor.settings.find((setting) => setting.name === name)!;
  expect(settingProblem(of("members"), "10000")).toBe("");
  expect(settingProblem(of("members"), "10001")).toContain("from 2 to 10000");
  expect(settingProblem(of("members"), "2.5")).toContain("whole number");
  expect(settingProblem(of("loss"), "0.25")).toBe("");
  expect(settingProblem(of("loss"), "")).toContain("not a number");
  expect(settingProblem(of("algorithm"), "shout")).toContain("choices");
});

test("another experiment keeps only the seed", () => {
  const average = kFakeCatalogue.experiments[1]!;
  expect(moveToExperiment(average, { members: "77", seed: "9", k: "3", actions: "0:kill:1" }))
    .toEqual({ experiment: "average", seed: "9" });
});

test("the value for a second run is valid, and differs from that of the first", () => {
  const other = (name: string, first: string) =>
    otherValue(kFakeCatalogue.experiments[0]!.settings.find((setting) => setting.name === name)!, { [name]: first });
  expect([other("algorithm", "push"), other("algorithm", "pull"), other("feedback", "false")]).toEqual(["pull", "push", "true"]);
  expect([other("k", "4"), other("k", "20"), other("loss", "0"), other("loss", "0.9")]).toEqual(["8", "2", "0.1", "0"]);
});

test("a partition has ranges and single members", () => {
  expect(readMembers("0-3,7,x,9-")).toEqual([0, 1, 2, 3, 7]);
});

test("a partition lasts until it is healed", () => {
  const actions = actionsOfLink(kLink);
  expect(actions.map((action) => action.do)).toEqual(["kill", "partition", "heal"]);
  expect(cutOffAt(actions, 2399).size).toBe(0);
  expect(cutOffAt(actions, 2400).size).toBe(11);
  expect(cutOffAt(actions, 3599).has(12)).toBe(true);
  expect(cutOffAt(actions, 3600).size).toBe(0);
});

test("every action has a text", () => {
  expect(actionsOfLink(kLink).map(actionWords)).toEqual([
    "member 3 is killed", "11 members cut off", "all partitions are healed",
  ]);
});
