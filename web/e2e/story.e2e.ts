// Every step of the stories in a browser, with the runs of a real daemon: what each member lists,
// which messages are drawn, and that it can be seen, heard and used with a keyboard.

import type { BrowserContextOptions, Page } from "playwright-core";
import { expect, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut, type Seen } from "./support/browser.ts";
import { tabTo } from "./support/keyboard.ts";

const bed = new Bed((daemons) => daemons.start("story", ["--overlay", "demo"]));

/** The messages of a step, and the list of each member. */
type Shown = [messages: string[], lists: string[]];

const kWhole = ["Seed’s list: A alive, B alive", "A’s list: Seed alive, B alive", "B’s list: Seed alive, A alive"];
const kUnnoticed = ["Seed: no power", ...kWhole.slice(1)];
const kNoticed = ["Seed: no power", "A’s list: Seed dead, B alive", "B’s list: Seed dead, A alive"];

const kStory: Shown[] = [
  [[], ["Seed’s list: nobody"]],
  [["A to Seed: Hello?", "Seed to A: Who are you?"], ["Seed’s list: nobody", "A’s list: nobody"]],
  [["A to Seed: I am A", "Seed to A: I am Seed"], ["Seed’s list: A alive", "A’s list: Seed alive"]],
  [["B to Seed: Hello?, I am B"], ["Seed’s list: A alive, B alive", "A’s list: Seed alive", "B’s list: nobody"]],
  [["Seed to B: Meet Seed and A", "Seed to A: Meet B"], kWhole],
  [["Seed to A: Still there?", "B to Seed: Still there?", "A to B: Still there?"], kWhole],
  [[], kUnnoticed],
  [["A to Seed: Still there? (no answer)", "B to Seed: Still there? ×3 (no answer)"], kUnnoticed],
  [["B to A: Try Seed for me", "B to Seed: Still there? (no answer)", "A to Seed: Still there? (no answer)"], kUnnoticed],
  [["A to B: Seed is silent", "B to A: Seed is dead"], kNoticed],
  [["A to B: Still there?", "B to A: Yes"], kNoticed],
  [["C to Seed: Hello? ×5 (no answer)"], [...kNoticed, "C’s list: nobody"]],
];

/** For Ada, Ben, Cleo, Dev and Eve: T for telling, Q for quiet, with the source; or - for unaware. */
function rumor(text: string): string[] {
  return text.split(" ").map((word, member) => {
    const state = word === "-" ? "unaware" : word.startsWith("T") ? "telling" : "quiet";
    const source = word === "-" ? "no rumor" : word.length === 1 ? "began it" : `from ${word.slice(2)}`;
    return `${["Ada", "Ben", "Cleo", "Dev", "Eve"][member]}: ${state}, ${source}`;
  });
}
const say = (label: string, ...pairs: string[]) => pairs.map((pair) => `${pair}: ${label}`);

const kFive: Shown[] = [
  [[], rumor("T - - - -")],
  [say("The rumor", "Ada to Dev"), rumor("T - - T:Ada -")],
  [say("That’s new!", "Dev to Ada"), rumor("T - - T:Ada -")],
  [say("The rumor", "Ada to Eve", "Dev to Ben"), rumor("T T:Dev - T:Ada T:Ada")],
  [say("The rumor", "Ada to Ben", "Ben to Cleo", "Eve to Ben"), rumor("T T:Dev T:Ben T:Ada T:Ada")],
  [[...say("I knew that", "Ben to Ada", "Ben to Eve"), "Cleo to Ben: That’s new!"], rumor("Q Q:Dev T:Ben T:Ada Q:Ada")],
  [say("I knew that", "Ada to Cleo", "Eve to Dev"), rumor("Q Q:Dev Q:Ben Q:Ada Q:Ada")],
  [say("The rumor", "Ada to Dev", "Ada to Ben", "Dev to Eve"), rumor("T T:Ada - T:Ada T:Dev")],
  [say("I knew that", "Eve to Ada", "Ada to Eve", "Eve to Ben", "Ben to Dev"), rumor("Q Q:Ada - Q:Ada Q:Dev")],
];

const kWorking = "Web 1 works, Web 2 works, Web 3 works";
const kWithoutTwo = "Web 1 works, Web 2 down, Web 3 works";
const kWithoutThree = "Web 1 works, Web 2 works, Web 3 down";
const all = (list: string) => ["Client", "Web 1", "Web 2", "Web 3"].map((name) => `${name}’s list: ${list}`);
const crashed = (list: string) => all(list).map((each) => each.replace("Web 2’s list", "Web 2: crashed. Its list"));
const powerless = (list: string) => [...all(list).slice(0, 3), "Web 3: no power"];
const kFromTwo = ["Web 2 to Client", "Web 2 to Web 1", "Web 2 to Web 3"];

const kService: Shown[] = [
  [[], all("empty")],
  [[1, 2, 3].map((web) => `Web ${web} to Client: Web ${web} works`), all(kWorking)],
  [say("4 requests", "Client to Web 3", "Client to Web 1", "Client to Web 2"), all(kWorking)],
  [[], crashed(kWorking)],
  [say("Web 2 is down", ...kFromTwo), crashed(kWithoutTwo)],
  [say("6 requests", "Client to Web 1", "Client to Web 3"), crashed(kWithoutTwo)],
  [say("Web 2 works", ...kFromTwo), all(kWorking)],
  [[], powerless(kWorking)],
  [[...say("1 request", "Client to Web 1", "Client to Web 2"), "Client to Web 3: 1 request fails (no answer)"], powerless(kWorking)],
  [say("Web 3 is dead", "Web 1 to Web 2", "Web 2 to Client", "Client to Web 1"), powerless(kWithoutThree)],
  [say("6 requests", "Client to Web 2", "Client to Web 1"), powerless(kWithoutThree)],
];

const kWide = { width: 1280, height: 720 };
const kNarrow = { width: 390, height: 844 };

function open(address: string, options: BrowserContextOptions = {}): Promise<Seen> {
  return openPage(bed.browser, bed.server.url, bed.daemon.token, address, { viewport: kWide, reducedMotion: "reduce", ...options });
}

function atStep(page: Page, number: number): Promise<void> {
  return page.locator(`.story[data-step="${number}"] .story-picture`).waitFor();
}

async function shown(page: Page): Promise<Shown> {
  const items = (name: string) => page.locator(`[aria-live] [aria-label="${name}"] li`).allTextContents();
  return [await items("Messages"), await items("What each member knows")];
}

/** Parts that are not on the screen or cover each other, and texts that are wider than their boxes. */
function faults(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const boxes = (selector: string) => [...document.querySelectorAll(selector)]
      .map((element) => ({ element, box: element.getBoundingClientRect(), name: element.parentElement?.textContent }));
    const outside = boxes(".story-text, .story-stage, .story-controls")
      .filter(({ box }) => box.top < 0 || box.bottom > innerHeight).map(({ element }) => `outside: ${element.className}`);
    const parts = boxes(".story-label rect, .story-card, .story-member:not(.story-before *) .story-disc");
    const covered = parts.flatMap(({ box: one, name }, index) => parts.slice(0, index)
      .filter(({ box: other }) => one.left < other.right && other.left < one.right &&
        one.top < other.bottom && other.top < one.bottom)
      .map((other) => `${name} covers ${other.name}`));
    const tooWide = boxes(".story-label text, .story-list text")
      .filter(({ element, box }) => box.right > element.closest(".story-label, .story-list")!.querySelector("rect")!.getBoundingClientRect().right)
      .map(({ element }) => `too wide: ${element.textContent}`);
    return [...outside, ...covered, ...tooWide];
  });
}

for (const [name, steps] of Object.entries({ story: kStory, five: kFive, service: kService })) {
  test(`each step of ${name} shows the messages and lists of its run, and fits the screen`, async () => {
    const seen = await open(`#/walk/${name}`);
    const { page } = seen;
    for (const [viewport, colorScheme] of [[kWide, "light"], [kNarrow, "dark"]] as const) {
      await page.setViewportSize(viewport);
      await page.emulateMedia({ colorScheme });
      await page.locator(`[data-theme="${colorScheme}"] .story-picture[viewBox^="0 0 ${viewport === kWide ? 1000 : 360} "]`).waitFor();
      // Forwards on the wide screen, and back on the narrow one.
      const numbers = steps.map((_, index) => (viewport === kWide ? index + 1 : steps.length - index));
      for (const number of numbers) {
        if (number !== numbers[0]) await page.keyboard.press(viewport === kWide ? "ArrowRight" : "ArrowLeft");
        await atStep(page, number);
        const where = `#/walk/${name}/${number} at ${viewport.width}`;
        expect(await shown(page), where).toEqual(steps[number - 1]);
        expect(await page.locator(".story-label").count(), where).toBe(steps[number - 1]![0].length);
        expect([...await faults(page), ...await sticksOut(page, viewport.width)], where).toEqual([]);
        await picture(page, `${name}-${viewport.width}-${number}`);
      }
      expect(await violations(page)).toEqual([]);
    }
    expect(await page.locator(".story-steps li").count()).toBe(steps.length);
    await closeClean(seen);
  });
}

test("a step has its own link, and Next keeps the focus up to the next story @smoke", async () => {
  const seen = await open("#/walk/story/11");
  const { page } = seen;
  await atStep(page, 11);
  await tabTo(page.getByRole("button", { name: "Back" }));
  await page.keyboard.press("Enter");
  await atStep(page, 10);
  expect(page.url()).toMatch(/#\/walk\/story\/10$/);
  await tabTo(page.getByRole("button", { name: "Next" }));
  for (const number of [11, 12]) {
    await page.keyboard.press("Enter");
    await atStep(page, number);
  }
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "One rumor among five" }).waitFor();
  await page.evaluate(() => (location.hash = "#/walk/story/13"));
  await page.getByRole("heading", { name: "No such step" }).waitFor();
  await closeClean(seen);
});

test("a step moves unless motion is reduced, and a screen reader hears nothing of that", async () => {
  const seen = await open("#/walk/story/3", { reducedMotion: "no-preference" });
  const { page } = seen;
  await atStep(page, 3);
  const heard = () => page.locator(".story [aria-live]").textContent();
  const before = await heard();
  expect(before).toMatch(/^Step 3 of 12\. The two introduce themselves/);
  const animation = () => page.locator(".story-line").first().evaluate((line) => getComputedStyle(line).animationName);
  expect(await animation()).toBe("story-draw");
  await page.getByRole("button", { name: "Replay" }).click();
  await page.waitForFunction(() => document.getAnimations().length === 0);
  expect(await heard()).toBe(before);
  await page.emulateMedia({ reducedMotion: "reduce" });
  expect(await animation()).toBe("none");
  await closeClean(seen);
});
