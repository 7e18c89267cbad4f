// "Build your own" and "Embed it in C++" in a browser.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BrowserContextOptions } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut, type Seen } from "./support/browser.ts";
import { tabTo, unreached } from "./support/keyboard.ts";

const kSteps = ["step1_push", "step2_fanout", "step3_interest", "step4_pull", "step5_repair"];
const kLaptop = { viewport: { width: 1280, height: 720 } };
const kPhone = { viewport: { width: 390, height: 844 }, colorScheme: "dark" as const };

const bed = new Bed((daemons) => daemons.start("build", ["--overlay", "demo"]));

function walk(part: string, options: BrowserContextOptions = kLaptop): Promise<Seen> {
  return openPage(bed.browser, bed.server.url, bed.daemon.token, `#/walk/${part}`, options);
}

function example(name: string): string {
  return readFileSync(new URL(`../../examples/gossip/${name}`, import.meta.url), "utf8");
}

test("each downloaded step prints what the page shows, with the command of the page", async () => {
  const folder = mkdtempSync(join(tmpdir(), "gossip-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const seen = await walk("build");
  const { page } = seen;
  for (const [index, name] of kSteps.entries()) {
    await page.getByRole("heading", { name: `Step ${index + 1}:` }).waitFor();
    const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download" }).click()]);
    expect(file.suggestedFilename()).toBe(`${name}.py`);
    await file.saveAs(join(folder, `${name}.py`));
    const command = await page.locator(".own-run kbd").innerText();
    const output = execFileSync("sh", ["-c", command], { cwd: folder, encoding: "utf8" });
    expect(output).toBe(`${await page.locator(".own-run samp").textContent()}\n`);
    await page.locator(".own-neighbours a").last().click();
  }
  await page.getByRole("heading", { name: "Embed it in C++" }).waitFor();
  await page.getByText("#include").first().waitFor();
  await closeClean(seen);
});

test("by keyboard: the language holds for the next step, which shows its changes and copies the whole file @smoke", async () => {
  const seen = await walk("build/3", { ...kLaptop, permissions: ["clipboard-read", "clipboard-write"] });
  const { page } = seen;
  await tabTo(page.getByLabel("Python"));
  await page.keyboard.press("ArrowRight");
  await tabTo(page.getByRole("link", { name: "Pull →" }));
  await page.keyboard.press("Enter");
  await page.locator("h2:focus", { hasText: "Step 4: Pull" }).waitFor();
  expect(await page.locator(".own-added").allTextContents()).toContainEqual(expect.stringContaining('("news?", _)'));
  expect(await page.locator(".own-listing").textContent()).not.toContain("fn main");
  await tabTo(page.getByLabel("Whole file"));
  await page.keyboard.press("Space");
  await page.getByText("fn main").waitFor();
  await tabTo(page.getByRole("button", { name: "Copy the file" }));
  await page.keyboard.press("Enter");
  await page.getByText("Copied.").waitFor();
  expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(example("step4_pull.rs"));
  expect(await unreached(page)).toEqual([]);
  await page.getByRole("link", { name: "Watch it in the lab" }).click();
  await page.locator(".lab-canvas[data-frame]").first().waitFor();
  expect(page.url()).toContain("algorithm=push-pull");
  await closeClean(seen);
});

test.each([["laptop", kLaptop], ["phone", kPhone]])("on a %s nothing sticks out, and axe-core finds nothing", async (name, screen) => {
  const seen = await walk("build", screen);
  const { page } = seen;
  if (name === "phone") await page.getByLabel("Rust").check();
  for (const heading of [...kSteps.map((_, index) => `Step ${index + 1}:`), "Embed it in C++"]) {
    await page.getByRole("heading", { name: heading }).waitFor();
    await picture(page, `build-${name}-${heading.replace(/\W/g, "")}`, 0, { fullPage: name === "phone" });
    expect(await sticksOut(page, screen.viewport.width), heading).toEqual([]);
    expect(await violations(page), heading).toEqual([]);
    if (heading.startsWith("Step")) await page.locator(".own-neighbours a").last().click();
  }
  await closeClean(seen);
});

test("a step that does not exist says so", async () => {
  const seen = await walk("build/6");
  await seen.page.getByText("There is no such step.").waitFor();
  await closeClean(seen);
});
