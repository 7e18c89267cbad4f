// Accessibility: keyboard, names for screen readers, small screens, dark colours. And the size of
// the page.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Page, Request } from "playwright-core";
import { expect, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut } from "./support/browser.ts";
import { unreached } from "./support/keyboard.ts";
import { kDist } from "./support/page_server.ts";

const kWeightMaxBytes = 500_000;
const kLongName = "service-with-the-longest-name-that-daemons-accept-".padEnd(63, "x");
const kPages = ["", "/members", "/services", "/events", "/state", "/aggregates", "/queries", "/sql", "/gossip",
  "/members/beta", `/services/${kLongName}`];

let followed: string;
const bed = new Bed((daemons) => daemons.group(["alpha", "beta"]), async () => {
  await bed.daemon.ask("PUT", "/v1/overlays/demo/state/app%2Fcolor", { value: "green" });
  await bed.daemon.ask("PUT", "/v1/overlays/demo/aggregates/members", { function: "count" });
  for (const daemon of bed.daemons.all) {
    const path = `/v1/overlays/demo/services/${kLongName}`;
    await daemon.ask("PUT", path, { tags: ["t".repeat(128)], checks: [{ type: "ttl" }] });
    await daemon.ask("POST", `${path}/report`, { status: "warning", output: "o".repeat(500) });
  }
  const event = await bed.daemon.ask<{ publisher: string; epoch: number; sequence: number }>(
    "POST", "/v1/overlays/demo/events", { topic: "a.b", payload: "c", trace: true });
  followed = `${event.publisher}/${event.epoch}/${event.sequence}`;
});

const open = (options = {}) => openPage(bed.browser, bed.server.url, bed.daemon.token, "#/o/demo/gossip", options);

/** Opens a page of the overlay in the same document, and waits for its first requests. */
async function goTo(page: Page, part: string): Promise<void> {
  const requests: Request[] = [];
  // The daemon holds a request for the status until something changes.
  const note = (request: Request) => /[?&]wait_ms=|\/health$/.test(request.url()) || requests.push(request);
  page.on("request", note);
  await page.evaluate((hash) => {
    location.hash = hash;
  }, `#/o/demo${part}`);
  await page.locator("main h1").waitFor();
  await expect.poll(async () => {
    // Effects start their requests after a frame, and answers are drawn in the next one.
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    const started = requests.splice(0);
    await Promise.all(started.map((request) => request.response()));
    return started.length + await page.getByText(/^(Loading|Asking all members) …$/).count();
  }).toBe(0);
  page.off("request", note);
}

test("every control is reached by Tab, and axe-core finds nothing", async () => {
  const seen = await open();
  for (const part of [...kPages, "/events?follow=" + followed]) {
    await goTo(seen.page, part);
    await expect.poll(() => unreached(seen.page), { message: `of demo${part}` }).toEqual([]);
    expect(await violations(seen.page), `of demo${part}`).toEqual([]);
  }
  await closeClean(seen);
});

test("the graph is walked through and opened with keys @smoke", async () => {
  const seen = await open();
  const { page } = seen;
  await page.getByText("2 alive").waitFor();
  await page.locator(".graph canvas").focus();
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("+");
  await page.keyboard.press("0");
  await page.getByText("Press Enter to open its page").waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Facts" }).waitFor();
  await closeClean(seen);
});

test("the wheel scrolls the page over the graph, and zooms with Ctrl", async () => {
  const seen = await open({ viewport: { width: 1280, height: 500 } });
  const { page } = seen;
  const canvas = page.locator(".graph canvas");
  const scale = () => canvas.evaluate((element) => (element as unknown as { __zoom: { k: number } }).__zoom.k);
  await page.getByText("2 alive").waitFor();
  await canvas.hover();
  const [before, top] = [await scale(), await page.evaluate(() => scrollY)];
  await page.mouse.wheel(0, -60);
  await expect.poll(() => page.evaluate(() => scrollY)).toBeLessThan(top);
  expect(await scale()).toBe(before);
  await page.keyboard.down("Control");
  await page.mouse.wheel(0, -60);
  await expect.poll(scale).toBeGreaterThan(before);
  await closeClean(seen);
});

test("a dialog keeps the focus, and gives it back when it is closed", async () => {
  const seen = await open();
  const { page } = seen;
  const button = page.getByRole("button", { name: "Set record …" });
  await button.focus();
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").waitFor();
  for (let press = 0; press < 12; press += 1) {
    await page.keyboard.press("Tab");
    const where = await page.evaluate(() => {
      const active = document.activeElement;
      return active === document.body || active?.closest("dialog") !== null;
    });
    expect(where).toBe(true);
  }
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await expect.poll(() => button.evaluate((element) => element === document.activeElement)).toBe(true);
  await closeClean(seen);
});

test("every page fits a screen of 360 pixels", async () => {
  const seen = await open({
    viewport: { width: 360, height: 740 }, hasTouch: true,
  });
  for (const part of [...kPages, "/events?follow=" + followed]) {
    await goTo(seen.page, part);
    await expect.poll(() => sticksOut(seen.page, 360), { message: `of demo${part}` }).toEqual([]);
    if (part === "" || part === "/events") await picture(seen.page, `small${part.replace("/", "-")}`);
  }
  await closeClean(seen);
});

test("a phone shows the links to the walk, the lab and the manual without scrolling", async () => {
  const seen = await open({ viewport: { width: 360, height: 740 } });
  const link = (name: string) => seen.page.getByRole("link", { name, exact: true });
  for (const name of ["Learn gossip", "Lab", "Manual"]) {
    const box = (await link(name).boundingBox())!;
    expect(box.x + box.width, name).toBeLessThanOrEqual(360);
  }
  await link("Manual").click();
  await seen.page.getByText("/usr/share/doc/grapevine/docs/README.md").waitFor();
  expect(await sticksOut(seen.page, 360)).toEqual([]);
  expect(await violations(seen.page)).toEqual([]);
  await closeClean(seen);
});

test("dark colours follow the system, and the reader can choose others", async () => {
  const seen = await open({ colorScheme: "dark" });
  const background = () => seen.page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor);
  await seen.page.getByText("2 alive").waitFor();
  const dark = await background();
  await picture(seen.page, "overview-dark", 2_500);
  await seen.page.getByLabel("Colours").selectOption("light");
  await expect.poll(background).not.toBe(dark);
  await seen.page.reload();
  await expect.poll(background).not.toBe(dark);
  await closeClean(seen);
});

function filesIn(folder: string): string[] {
  return readdirSync(folder).flatMap((name) => {
    const path = join(folder, name);
    return statSync(path).isDirectory() ? filesIn(path) : [path];
  });
}

test("the whole page weighs less than 500 kB compressed", () => {
  const sizes = filesIn(kDist).map((path) => gzipSync(readFileSync(path), { level: 9 }).length);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  console.log(`the page weighs ${(total / 1_000).toFixed(1)} kB compressed, in ${sizes.length} files`);
  expect(total).toBeLessThan(kWeightMaxBytes);
});

test("nothing is inline that the policy forbids", () => {
  const html = readFileSync(join(kDist, "index.html"), "utf8");
  expect(html).not.toMatch(/<script(?![^>]*\ssrc=)/);
  expect(html).not.toMatch(/<style|\sstyle=|\son[a-z]+=/);
});
