import { expect, test } from "vitest";
import { kBuildSteps, runOf, sourceOf } from "./build_steps";
import { changesOf, differenceOf, linesOf, type Line } from "./difference";

const kSigns = { same: "", added: "+", removed: "-" };

function short(lines: Line[]): string {
  return lines.map((line) => (line.change === "skipped" ? "…" : kSigns[line.change] + line.text)).join(" ");
}

function file(letters: string): string {
  return [...letters].map((letter) => `${letter}\n`).join("");
}

test.each([
  ["abc", "abc", "a b c"], ["", "ab", "+a +b"], ["ab", "", "-a -b"], ["abc", "axc", "a -b +x c"],
  ["abcd", "bcda", "-a b c d +a"], ["abab", "aab", "a -b a b"], ["ab", "xyab", "+x +y a b"],
])("the difference of %j and %j is %j", (older, newer, expected) => {
  expect(short(differenceOf(file(older), file(newer)))).toBe(expected);
});

test("the changes have two lines on each side", () => {
  expect(short(changesOf(differenceOf(file("abcdefghijkl"), file("abcXdefghYijkl"))))).toBe("… b c +X d e … g h +Y i j …");
});

test("the difference of each step contains both files", () => {
  const without = (change: string, lines: Line[]) =>
    lines.flatMap((line) => (line.change === change || line.change === "skipped" ? [] : [line.text]));
  for (const language of ["py", "rs"] as const) {
    const sources = kBuildSteps.map((step) => sourceOf(step, language));
    sources.slice(1).forEach((source, index) => {
      const lines = differenceOf(sources[index]!, source);
      expect(without("added", lines)).toEqual(linesOf(sources[index]!));
      expect(without("removed", lines)).toEqual(linesOf(source));
    });
  }
});

test("a command has the settings of its step", () => {
  expect(runOf(kBuildSteps[0]!, "py").commands).toEqual(["python3 step1_push.py"]);
  expect(runOf(kBuildSteps[1]!, "rs").commands).toEqual(["rustc step2_fanout.rs", "FANOUT=3 ./step2_fanout"]);
});

test("what the steps say about their output is true", () => {
  const counts = kBuildSteps.map((step) =>
    [...runOf(step, "py").output.matchAll(/^round .* (\d+)$/gm)].map((found) => Number(found[1])));
  const allKnow = counts.map((each) => each.indexOf(100) + 1);
  const results = kBuildSteps.map((step) => step.result);
  expect(counts[0]?.slice(0, 3)).toEqual([2, 4, 8]);
  for (const index of [0, 1, 3]) expect(results[index]).toContain(`after ${allKnow[index]} rounds`);
  expect(results[2]).toContain(`when ${counts[2]?.at(-1)} of 100`);
  expect(counts[4]?.slice(0, counts[2]?.length)).toEqual(counts[2]);
  expect(results[4]).toContain(`ends at ${counts[2]?.at(-1)},`);
  expect(results[4]).toContain(`in round ${allKnow[4]} `);
});
