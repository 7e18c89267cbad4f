// The static site in a browser, and a daemon whose page has lab.wasm. GRAPEVINE names that daemon.
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { comparedSettings, readLink, runLink } from "../../src/lab/link.ts";
import type { ActionName, Catalogue, ExperimentDescription } from "../../src/lab/protocol.ts";
import { Bed } from "../support/bed.ts";
import { closeClean, openPage } from "../support/browser.ts";
import { programPath } from "../support/daemons.ts";
import { killAndCut, kUnevenRuns, playBothToEnd } from "../support/lab.ts";
import type { PageServer } from "../support/page_server.ts";
import { kSite, serveSite, Visitor } from "./file_server.ts";

const kWeightMaxBytes = 1_500_000;
const kLinksPerExperiment = 4;
const kRumor = "experiment=rumor&members=50&seed=7";
/** In the order of their moments. Every experiment has at least three members. */
const kActions: [ActionName, string][] = [
  ["rumor", "900:rumor:1"], ["clog", "1100:clog:0:1:700"], ["kill", "1500:kill:2"], ["add", "2500:add:1"],
  ["partition", "3000:partition:0-1"], ["heal", "6000:heal"], ["restart", "7000:restart:2"],
];

const bed = new Bed((daemons) => daemons.start("site", ["--overlay", "demo"]));
let site: PageServer;
let visitor: Visitor;

beforeAll(async () => {
  site = await serveSite();
});
afterAll(() => site?.stop());
beforeEach(async () => {
  visitor = await Visitor.of(bed.browser, site.url);
});
afterEach(async () => {
  await visitor.context.close();
  expect(visitor.errors).toEqual([]);
});

async function hashOfProgram(link: string): Promise<string> {
  const { stdout } = await promisify(execFile)(programPath(), ["lab", "run", link, "--json"], { maxBuffer: 1 << 26 });
  return (JSON.parse(stdout) as { trace_hash: string }).trace_hash;
}

async function expectNoProblem(page: Page): Promise<void> {
  expect((await page.locator(".problem").allTextContents()).join(""), page.url()).toBe("");
}

/** Waits for `selector`, and fails at once if the page shows a problem. */
async function shown(page: Page, selector: string): Promise<void> {
  await page.locator(selector).or(page.locator(".problem", { hasText: /\w/ })).first().waitFor({ state: "attached" });
  await expectNoProblem(page);
}

async function playToEnd(page: Page): Promise<string | null> {
  await shown(page, ".lab-canvas[data-frame]");
  await page.locator(".lab-speed input").fill("3");
  await page.locator(".lab-play").click();
  await shown(page, ".lab-hash");
  return page.locator(".lab-hash").textContent();
}

/** Variants differ in the seed and in every choice. Every second one loses datagrams. */
function linkOf({ name, settings, actions }: ExperimentDescription, variant: number): string {
  const chosen: Record<string, number> = { seed: 11 + variant, loss: (variant % 2) * 0.05, duration_ms: 12_000 };
  const values = settings.map((setting) => {
    if (setting.choices !== undefined) return setting.choices[variant % setting.choices.length]!.value;
    if (setting.type === "boolean") return variant !== 1;
    return setting.name === "members" ? Math.min(Number(setting.default), 20) : chosen[setting.name] ?? setting.default;
  });
  const done = kActions.filter(([action]) => actions.includes(action)).map(([, text]) => text);
  return [`experiment=${name}`, ...settings.map((setting, index) => `${setting.name}=${values[index]}`),
    `actions=${done.join(";")}`].join("&");
}

test("the lab weighs at most 1.5 MB compressed", () => {
  const files = readdirSync(kSite, { recursive: true, encoding: "utf8" })
    .filter((name) => extname(name) !== "" && !name.startsWith("manual/"));
  const total = files.reduce((sum, name) => sum + gzipSync(readFileSync(join(kSite, name)), { level: 9 }).length, 0);
  console.log(`the lab weighs ${(total / 1_000).toFixed(1)} kB compressed, in ${files.length} files`);
  expect(files.map((name) => extname(name))).toContain(".wasm");
  expect(total).toBeLessThanOrEqual(kWeightMaxBytes);
});

test("its opening leads to the walk, and it has no page of a daemon", async () => {
  const page = await visitor.open("");
  await page.getByRole("main").getByRole("link", { name: "Learn gossip" }).click();
  await page.locator("main.walk").waitFor();
  expect(await page.locator(".places a").allTextContents()).toEqual(["Learn gossip", "Lab", "Manual"]);
  await page.goto(`${site.url}#/o/demo`);
  await page.getByRole("heading", { name: "No such page" }).waitFor();
});

test("links of all experiments, with actions, end with the hash of grapevine lab run", async () => {
  const { experiments } = await bed.daemon.ask<Catalogue>("GET", "/v1/lab");
  const links = experiments.flatMap((each) =>
    Array.from({ length: kLinksPerExperiment }, (_, variant) => linkOf(each, variant)));
  const hashes = new Set<string>();
  for (const link of links) {
    const page = await visitor.open(`#/lab?${link}`);
    const [played, expected] = await Promise.all([playToEnd(page), hashOfProgram(link)]);
    expect(played, link).toBe(expected);
    hashes.add(expected);
    await page.close();
  }
  console.log(`${links.length} links of ${experiments.length} experiments have the hash of the program`);
  expect(hashes.size).toBeGreaterThanOrEqual(20);
}, 900_000);

test("what a user does is in the link, and a refused action is explained", async () => {
  const page = await visitor.open(`#/lab?${kRumor}`);
  await shown(page, ".lab-canvas[data-frame]");
  await page.getByText("Interfere", { exact: true }).click();
  const kill = async (member: string) => {
    await page.getByLabel("Member", { exact: true }).fill(member);
    await page.getByRole("button", { name: "Kill", exact: true }).click();
  };
  await kill("50");
  await page.getByText("there is no member 50 (members are 0 to 49)").waitFor();
  await kill("3");
  await page.waitForFunction(() => location.hash.includes("kill"));
  expect(await playToEnd(page)).toBe(await hashOfProgram(`${kRumor}&actions=0:kill:3`));
});

test("two compared runs with a kill and a cut have the hashes of their link, for a reader and in the program", async () => {
  const page = await visitor.open(`#/lab?${kUnevenRuns}`);
  const link = await killAndCut(page);
  const hashes = await playBothToEnd(page);
  expect(await playBothToEnd(await visitor.open(`#/lab?${link}`))).toEqual(hashes);
  const runs = [readLink(link).settings, comparedSettings(readLink(link))];
  expect(await Promise.all(runs.map((settings) => hashOfProgram(runLink(settings))))).toEqual(hashes);
});

test("ten tabs play at once", async () => {
  const tabs: Page[] = [];
  // An hour at the normal speed: none of them ends.
  const link = "experiment=group&members=5&duration_ms=3600000";
  while (tabs.length < 10) {
    const page = await visitor.open(`#/lab?${link}`);
    await shown(page, ".lab-canvas[data-frame]");
    await page.locator(".lab-play").click();
    tabs.push(page);
  }
  for (const page of tabs) {
    const frame = async () => Number(await page.locator(".lab-canvas").getAttribute("data-frame"));
    const before = await frame();
    await expect.poll(frame).toBeGreaterThan(before);
    await expectNoProblem(page);
  }
}, 900_000);

test("every step of every story and chapter plays", async () => {
  const page = await visitor.open("#/walk");
  const chapters = page.getByRole("navigation", { name: "Chapters" }).locator("a");
  await chapters.first().waitFor({ state: "attached" });
  const addresses = await chapters.evaluateAll((links) => links.map((link) => link.getAttribute("href")!));
  const withoutRun: string[] = [];
  for (const address of addresses) {
    const chapter = await visitor.open(address);
    await chapter.locator("main h1").waitFor();
    const counter = (await chapter.locator(".walk-words, .story-text").allTextContents()).join();
    const steps = Number(/Step 1 of (\d+)/.exec(counter)?.[1] ?? 0);
    for (let step = 1; step <= steps; step += 1) {
      await shown(chapter, `.walk-step[data-stopped-at="${step}"], .story[data-step="${step}"] .story-stage svg`);
      if (step < steps) await chapter.keyboard.press("ArrowRight");
    }
    if (steps === 0) withoutRun.push(address);
    await chapter.close();
  }
  console.log(`${addresses.length - withoutRun.length} parts of the walk have played`);
  expect(withoutRun).toEqual(["#/walk/build", "#/walk/library"]);
}, 900_000);

test.each(["lab-*.wasm", "worker-*.js"])("a failed download of %s is reported with its cure", async (file) => {
  await visitor.context.route(`**/${file}`, (route) => route.fulfill({ status: 503 }));
  const page = await visitor.open("#/lab");
  await page.getByText(/The simulator could not be loaded: .*load this page again/).waitFor();
  // The browser writes the failed request to its console.
  visitor.errors.length = 0;
});

test("the page of a daemon with lab.wasm plays without a login", async () => {
  const seen = await openPage(bed.browser, bed.daemon.url, "", `#/lab?${kRumor}`);
  expect(await playToEnd(seen.page)).toBe(await hashOfProgram(kRumor));
  await closeClean(seen);
});

test("without WebAssembly, that page plays on the daemon's stream", async () => {
  const seen = await openPage(bed.browser, bed.daemon.url, bed.daemon.token, `#/lab?${kRumor}`);
  await seen.page.addInitScript("delete window.WebAssembly");
  const stream = seen.page.waitForEvent("websocket");
  await seen.page.reload();
  expect((await stream).url()).toContain("/v1/lab/stream");
  expect(await playToEnd(seen.page)).toBe(await hashOfProgram(kRumor));
  await closeClean(seen);
});
