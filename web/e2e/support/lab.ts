// What a user does on the page of the lab.
import type { BrowserContextOptions, Page } from "playwright-core";
import { afterEach } from "vitest";
import type { Bed } from "./bed.ts";
import { closeClean, openPage, type Seen } from "./browser.ts";

export const kRumor = "experiment=rumor&members=300&seed=7&k=2&algorithm=push";

/** Functions that open a link and wait for its first frame. The pages are closed after each test. */
export function labPages(bed: Bed) {
  const open: Seen[] = [];
  afterEach(async () => {
    for (const each of open.splice(0)) await closeClean(each);
  });
  const labWith = async (link: string, options: BrowserContextOptions): Promise<Page> => {
    const seen = await openPage(bed.browser, bed.server.url, bed.daemon.token, `#/lab?${link}`, options);
    open.push(seen);
    await seen.page.locator(".lab-canvas[data-frame]:not([data-frame='0']), .lab-bars").first().waitFor();
    return seen.page;
  };
  return { labWith, lab: (link: string, width = 1440, height = 1000) => labWith(link, { viewport: { width, height } }) };
}

export async function address(page: Page): Promise<string> {
  return decodeURIComponent(await page.evaluate(() => location.hash));
}

export async function unfold(page: Page, title: string): Promise<void> {
  const fold = page.locator(".lab-fold", { has: page.getByText(title, { exact: true }) });
  if (await fold.getAttribute("open") === null) await fold.getByText(title, { exact: true }).click();
  await fold.locator("input, button").first().waitFor();
}

export async function setSpeed(page: Page, power: number): Promise<void> {
  await page.locator(".lab-speed input").fill(String(power));
}

/** Plays at full speed. Returns the hash of the first run. */
export async function playToEnd(page: Page): Promise<string> {
  await setSpeed(page, 3);
  await page.locator(".lab-play").click();
  await page.locator(".lab-hash").first().waitFor();
  await page.waitForFunction(() =>
    [...document.querySelectorAll<HTMLElement>(".lab-canvas")].every((each) => each.dataset["packets"] === "0"));
  return (await page.locator(".lab-hash").first().textContent()) ?? "";
}

/** Plays two runs at full speed. Returns their hashes. */
export async function playBothToEnd(page: Page): Promise<string[]> {
  await setSpeed(page, 3);
  await page.getByRole("button", { name: "▶ Play" }).click();
  await page.locator(".lab-hash").nth(1).waitFor();
  return page.locator(".lab-hash").allTextContents();
}

/** Two runs whose clocks never agree, because their steps differ in length. */
export const kUnevenRuns = "experiment=group&members=8&seed=3&duration_ms=20000&compare=interval_ms:330";

/** Kills a member of kUnevenRuns after a step, and cuts while they play. Returns the link, with both runs paused. */
export async function killAndCut(page: Page): Promise<string> {
  await unfold(page, "Interfere");
  await page.getByRole("button", { name: "Step ▸" }).click();
  await page.locator('.lab-canvas[data-frame="2"]').nth(1).waitFor();
  await page.getByRole("button", { name: "Kill", exact: true }).click();
  await page.waitForURL(/kill:0/);
  await setSpeed(page, -1);
  await page.getByRole("button", { name: "▶ Play" }).click();
  await page.getByRole("button", { name: "Cut off" }).click();
  await page.waitForURL(/partition/);
  await page.getByRole("button", { name: "Pause" }).click();
  return page.evaluate(() => location.hash.replace("#/lab?", ""));
}
