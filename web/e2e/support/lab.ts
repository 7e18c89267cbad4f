// What a user does on the page of the lab.
import type { Page } from "playwright-core";

export async function unfold(page: Page, title: string): Promise<void> {
  const fold = page.locator(".lab-fold", { has: page.getByText(title, { exact: true }) });
  if (await fold.getAttribute("open") === null) await fold.getByText(title, { exact: true }).click();
  await fold.locator("input, button").first().waitFor();
}

export async function setSpeed(page: Page, power: number): Promise<void> {
  await page.locator(".lab-speed input").fill(String(power));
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
