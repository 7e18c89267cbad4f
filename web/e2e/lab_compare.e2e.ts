// Two runs of the lab beside each other, in a browser with a real daemon.

import { expect, test } from "vitest";
import { Bed } from "./support/bed.ts";
import { picture } from "./support/browser.ts";
import { address, killAndCut, kRumor, kUnevenRuns, labPages, playBothToEnd, playToEnd, unfold } from "./support/lab.ts";

const bed = new Bed((daemons) => daemons.start("compare", ["--overlay", "demo"]));
const { lab } = labPages(bed);

test("they have the same seed and differ in one setting @smoke", async () => {
  const page = await lab(`${kRumor}&compare=k:4`);
  await expect.poll(() => page.locator(".lab-canvas").count()).toBe(2);
  await playToEnd(page);
  await page.locator(".lab-hash").nth(1).waitFor();
  const hashes = await page.locator(".lab-hash").allTextContents();
  expect(hashes[0]).not.toBe(hashes[1]);
  await picture(page, "lab-compare");
});

test("a kill and a cut have one moment in both, so a reader of the link gets the same hashes", async () => {
  const page = await lab(kUnevenRuns);
  const link = await killAndCut(page);
  expect(await playBothToEnd(page)).toEqual(await playBothToEnd(await lab(link)));
});

test("an action after both have ended by themselves is replayed too", async () => {
  const page = await lab(`${kRumor}&compare=k:4`);
  await playBothToEnd(page);
  await unfold(page, "Interfere");
  await page.getByRole("button", { name: "Start a rumor" }).click();
  await page.waitForURL(/rumor:0/);
  const link = (await address(page)).replace("#/lab?", "");
  expect(await playBothToEnd(page)).toEqual(await playBothToEnd(await lab(link)));
});

test("an action that one of them refuses happens in neither", async () => {
  const page = await lab(`${kRumor}&compare=members:20`);
  await unfold(page, "Interfere");
  for (const member of ["25", "3"]) {
    await page.getByLabel("Member", { exact: true }).fill(member);
    await page.getByRole("button", { name: "Kill", exact: true }).click();
    if (member === "25") await page.getByText(/there is no member 25/).waitFor();
  }
  await page.waitForURL(/kill:3/);
  expect(await address(page)).toContain("actions=0:kill:3&");
});

test("each chart of two detectors names both runs, and its texts do not overlap", async () => {
  const page = await lab("experiment=detection&members=16&duration_ms=20000&actions=3000:kill:1;8000:partition:2-5;14000:heal" +
    "&compare=detector:heartbeat");
  await playBothToEnd(page);
  await picture(page, "lab-detectors");
  const charts = await page.locator(".plot").all();
  expect(charts.length).toBe(3);
  for (const chart of charts) {
    expect.soft(await chart.textContent()).toMatch(/first run.*second run/);
    expect.soft(await chart.evaluate((svg) => {
      const whole = svg.getBoundingClientRect();
      const texts = [...svg.querySelectorAll("text")].map((each) => ({ words: each.textContent, box: each.getBoundingClientRect() }));
      const overlap = (a: DOMRect, b: DOMRect) =>
        a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
      return texts.filter(({ box }) => box.right > whole.right || box.bottom > whole.bottom ||
        texts.some((other) => overlap(box, other.box))).map(({ words }) => words);
    })).toEqual([]);
  }
});

test("pull is not compared with pull", async () => {
  const page = await lab("experiment=rumor&members=20&algorithm=pull");
  await unfold(page, "Settings");
  await page.getByLabel("A second run beside it").check();
  expect(await page.getByText("Second run: ").first().textContent()).toBe("Second run: Algorithm push");
  await page.getByRole("combobox", { name: "Algorithm" }).first().selectOption("push");
  await page.waitForURL(/algorithm=push&.*compare=algorithm:pull/);
});

test("their files have different names", async () => {
  const page = await lab(`${kRumor}&compare=k:4`);
  await unfold(page, "Share and save");
  const names: string[] = [];
  for (const index of [0, 1]) {
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "CSV" }).nth(index).click()]);
    names.push(download.suggestedFilename());
  }
  expect(names).toEqual(["grapevine-rumor-seed7-first-run.csv", "grapevine-rumor-seed7-second-run.csv"]);
});

test("the link has the second run as soon as it is chosen", async () => {
  const page = await lab(kRumor);
  await unfold(page, "Settings");
  await page.getByLabel("A second run beside it").check();
  await page.waitForURL(/compare=algorithm:pull/);
});

test("two runs without a difference are the same run", async () => {
  const page = await lab(`${kRumor}&compare=`);
  await playToEnd(page);
  await page.locator(".lab-hash").nth(1).waitFor();
  const hashes = await page.locator(".lab-hash").allTextContents();
  expect(hashes[0]).toBe(hashes[1]);
});
