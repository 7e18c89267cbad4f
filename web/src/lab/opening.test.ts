import { expect, test } from "vitest";
import { hasOnlyOpening, kOpeningMembersLeast, openingText, withOpening } from "./opening";
import type { ExperimentDescription } from "./protocol";

function experiment(name: string): ExperimentDescription {
  const setting = (title: string, usual: number) => ({ name: title, title, type: "integer" as const, default: usual, about: "" });
  return { name, title: name, about: "", actions: [], settings: [setting("members", 50), setting("duration_ms", 60_000)] };
}

test("an opening fits the number of members, and is left out where the daemon would refuse it", () => {
  const group = experiment("group");
  expect(withOpening(group, {}).actions).toContain("partition:0-16;");
  expect(withOpening(group, { members: String(kOpeningMembersLeast) }).actions).toContain("partition:0-1;");
  expect(withOpening(group, { members: String(kOpeningMembersLeast - 1), actions: "1:heal" })).toEqual({ members: "2" });
  expect(withOpening(group, { duration_ms: "12000" })).toEqual({ duration_ms: "12000" });
  expect(withOpening(experiment("rumor"), { seed: "2" })).toEqual({ seed: "2" });
});

test("the page describes an opening only while the link has it", () => {
  const detection = experiment("detection");
  const opened = withOpening(detection, {});
  const more = { actions: `${opened.actions ?? ""};20000:kill:7` };
  expect([opened, more, {}].map((settings) => hasOnlyOpening(detection, settings))).toEqual([true, false, false]);
  expect(openingText(detection, more)).toContain("Member 1 dies");
  expect(openingText(detection, { actions: "3000:kill:1" })).toBe("");
  expect(openingText(detection, {})).toBe("");
});
