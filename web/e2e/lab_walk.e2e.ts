// The chapters of the walk in a browser with a real daemon: every claim of every step, the layout on
// two screens, the keyboard, and what a screen reader hears.

import type { BrowserContextOptions, Page } from "playwright-core";
import { expect, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut, type Seen } from "./support/browser.ts";
import { tabTo, unreached } from "./support/keyboard.ts";

const kChapters = [1, 2, 3, 4, 5, 6, 7];
const kLaptop = { width: 1280, height: 720 };
const kPhone = { width: 390, height: 740 };

const bed = new Bed((daemons) => daemons.start("walk", ["--overlay", "demo"]));

/** Without motion, each step shows its stop at once. */
function walk(address: string, options: BrowserContextOptions = {}, token = bed.daemon.token): Promise<Seen> {
  return openPage(bed.browser, bed.server.url, token, `#/walk/${address}`, { viewport: kLaptop, reducedMotion: "reduce", ...options });
}

function stopOf(page: Page, step: number): Promise<unknown> {
  return page.waitForFunction((selector) => document.querySelector(selector), `.walk-step[data-stopped-at="${step}"]`);
}

/** The parts that are not completely on the first screen, or that lie over each other. */
function misplaced(page: Page, selectors: string[]): Promise<string[]> {
  return page.evaluate((all) => {
    const boxes = all.flatMap((name) =>
      [...document.querySelectorAll(name)].map((each) => ({ name, box: each.getBoundingClientRect() })));
    const isOutside = (box: DOMRect) => box.top < 0 || box.bottom > innerHeight || box.right > innerWidth;
    const overlap = (a: DOMRect, b: DOMRect) =>
      a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    return boxes.filter(({ box }) => isOutside(box) || boxes.some((other) => overlap(box, other.box)))
      .map(({ name }) => name);
  }, selectors);
}

for (const chapter of kChapters) {
  test(`all that chapter ${chapter} claims is true of its runs, and every step fits on the screen`, async () => {
    const seen = await walk(String(chapter));
    const { page } = seen;
    await stopOf(page, 1);
    const count = Number(/of (\d+)/.exec(await page.locator(".walk-turn").innerText())?.[1]);
    expect(count).toBeGreaterThan(1);
    for (let step = 1; step <= count; step += 1) {
      await stopOf(page, step);
      expect.soft(await page.locator(".walk-picture .problem").textContent(), `see #/walk/${chapter}/${step}`).toBe("");
      expect(await misplaced(page, [".walk-step > *"]), `step ${step} on a laptop`).toEqual([]);
      await picture(page, `walk-${chapter}-${step}`);
      // An answer adds its verdict to the next step, which must fit too.
      const answers = page.locator(".walk-question button");
      if (await answers.count() > 0) await answers.first().press("Enter");
      else if (step < count) await page.keyboard.press("ArrowRight");
    }
    await page.setViewportSize(kPhone);
    for (let step = count; step >= 1; step -= 1) {
      await stopOf(page, step);
      expect(await misplaced(page, [".walk-words", ".walk-members"]), `step ${step} on a phone`).toEqual([]);
      expect(await sticksOut(page, kPhone.width)).toEqual([]);
      await picture(page, `walk-${chapter}-${step}-phone`);
      if (step > 1) await page.keyboard.press("ArrowLeft");
    }
    await closeClean(seen);
  });
}

test("a prediction by keyboard plays the run to its stop, and a screen reader hears only the next step @smoke", async () => {
  const seen = await walk("5/6", { reducedMotion: "no-preference" });
  const { page } = seen;
  await stopOf(page, 6);
  await page.locator(".lab-legend").getByText("suspect 2").waitFor();
  const heard = await page.evaluateHandle(() => {
    const texts: string[] = [];
    for (const region of document.querySelectorAll("[aria-live], [role=status], [role=alert], output")) {
      new MutationObserver(() => texts.push(region.textContent))
        .observe(region, { subtree: true, childList: true, characterData: true });
    }
    return texts;
  });
  await tabTo(page.getByRole("button", { name: "They are cleared" }));
  await page.keyboard.press("Enter");
  await stopOf(page, 7);
  expect(await heard.jsonValue()).toEqual([
    expect.stringMatching(/^Step 7 of 9\.✓ As you predicted: They are cleared\.Each suspect/),
    expect.stringMatching(/^Predict\. And if/),
  ]);
  await page.locator(".lab-legend").getByText("alive 12").waitFor();
  expect(await page.locator(":focus").textContent()).toBe("Just show me");

  await page.getByRole("button", { name: "It stays a suspect" }).click();
  await page.waitForURL("**/#/walk/5/8");
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.goBack();
  await stopOf(page, 7);
  await page.goForward();
  await page.getByText("✗ You predicted “It stays a suspect”. The run says: It is declared dead.").waitFor();
  await page.getByLabel("Moment of the run").press("Home");
  await page.locator(".lab-legend").getByText("alive 12").waitFor();
  await closeClean(seen);
});

test("axe-core finds nothing in a step, light and dark, and Tab reaches all that is folded away", async () => {
  const seen = await walk("4/4", { colorScheme: "dark" });
  const { page } = seen;
  await stopOf(page, 4);
  expect(await violations(page)).toEqual([]);
  await picture(page, "walk-dark");
  await page.getByRole("button", { name: "10 times as many" }).click();
  await stopOf(page, 5);
  await page.emulateMedia({ colorScheme: "light" });
  for (const fold of await page.locator(".walk-fold > summary").all()) await fold.press("Enter");
  await page.locator(".lab-canvas[data-frame]").waitFor();
  await page.getByRole("button", { name: "Step ▸" }).click();
  await page.getByText("round 1, 1.00 s").waitFor();
  expect(await violations(page)).toEqual([]);
  expect(await unreached(page)).toEqual([]);
  await picture(page, "walk-unfolded", 0, { fullPage: true });
  await closeClean(seen);
});

test("the walk begins with what gossip is, and the stories follow", async () => {
  const seen = await walk("");
  const { page } = seen;
  await page.getByRole("heading", { name: "1. What gossip is" }).waitFor();
  expect((await page.locator(".walk-contents a").allTextContents()).slice(0, 4))
    .toEqual(["1. What gossip is", "How a group finds itself", "One rumor among five", "2. Rumor mongering"]);
  await closeClean(seen);
});

test("Back from a first step leads to the last step of the part before", async () => {
  const seen = await walk("", {}, "");
  const { page } = seen;
  for (const [from, to] of [["3", "2. Rumor mongering"], ["2", "One rumor among five"], ["story", "1. What gossip is"]] as const) {
    await page.goto(`${bed.server.url}/ui/#/walk/${from}`);
    await page.locator(`.walk-contents [aria-current][href="#/walk/${from}"]`).waitFor({ state: "attached" });
    await page.getByRole("button", { name: "Back" }).click();
    await page.getByRole("heading", { name: to }).waitFor();
    expect(await page.locator(".walk-words, .story-text").textContent()).toMatch(/^Step (\d+) of \1\./);
  }
  await closeClean(seen);
});

test("the words of a chapter can be read without a login, lead to the next chapter, and wrong addresses lead back", async () => {
  const seen = await walk("2", {}, "");
  const { page } = seen;
  await page.getByRole("heading", { name: "2. Rumor mongering" }).waitFor();
  await page.getByRole("button", { name: "Next", exact: true }).click();
  await page.getByText("Will the talk end?").waitFor();
  await page.goto(`${bed.server.url}/ui/#/walk/2/6`);
  await page.getByRole("button", { name: "Next chapter" }).press("Enter");
  await page.locator("main:focus").getByRole("heading", { name: "3. Residue and feedback" }).waitFor();
  await page.goto(`${bed.server.url}/ui/#/walk/2/7`);
  await page.getByText("2. Rumor mongering has steps 1 to 6.").waitFor();
  await page.goto(`${bed.server.url}/ui/#/walk/8`);
  await page.getByRole("link", { name: "Begin with the first chapter" }).waitFor();
  await closeClean(seen);
});
