// A headless Chromium, and pages that record their errors.
import { existsSync, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { chromium, type Browser, type BrowserContextOptions, type Page } from "playwright-core";
import { expect } from "vitest";
import { kPatienceMs } from "./daemons.ts";

export const kScreenshots = join(dirname(fileURLToPath(import.meta.url)), "..", "..", "build", "screenshots");

/** The first draws no windows, which saves processor time. */
const kBrowsers = ["/usr/bin/chromium-headless-shell", "/usr/bin/chromium"];
const kFlags = [
  "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
  "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
];

export function startBrowser(): Promise<Browser> {
  const executablePath = process.env["CHROMIUM"] ?? kBrowsers.find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error("there is no Chromium: install it, or name it in CHROMIUM");
  return chromium.launch({ executablePath, args: kFlags, headless: true });
}

export interface Seen {
  page: Page;
  /** Console errors, exceptions, refused requests of other hosts. */
  errors: string[];
  close(): Promise<void>;
}

/** The daemon may refuse these requests. The browser writes every refusal to the console. */
const kRefusals = ["/topology"];

/** Opens a page that is logged in, unless `token` is empty. */
export async function openPage(browser: Browser, url: string, token: string, hash: string,
                               options: BrowserContextOptions = {}, refusals = kRefusals): Promise<Seen> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(kPatienceMs);
  const errors: string[] = [];
  page.on("console", (message) => {
    if (message.type() !== "error" && message.type() !== "warning") return;
    const { url: source } = message.location();
    if (!refusals.some((part) => source.endsWith(part))) errors.push(`${message.text()} ${source}`);
  });
  page.on("pageerror", (error) => errors.push(String(error)));
  page.on("request", (request) => {
    const target = request.url();
    if (!target.startsWith(url) && !target.startsWith("data:")) errors.push(`asked another host: ${target}`);
  });
  if (token !== "") {
    const session = JSON.stringify({ token, scopes: ["read", "publish", "admin"] });
    await page.addInitScript((text) => localStorage.setItem("grapevine.token", text), session);
  }
  await page.goto(`${url}/ui/${hash}`);
  return { page, errors, close: () => context.close() };
}

/** Closes the page, which must have had no errors but those that match `allowed`. */
export async function closeClean(seen: Seen, allowed?: RegExp): Promise<void> {
  await seen.close();
  expect(seen.errors.filter((error) => !allowed?.test(error)), "errors on the console of the page").toEqual([]);
}

/** Elements that are too wide. */
export function sticksOut(page: Page, width: number): Promise<string[]> {
  return page.evaluate((limit) => document.documentElement.scrollWidth <= limit ? []
    : [...document.querySelectorAll("main *, header *")]
      .filter((element) => element.getBoundingClientRect().right > limit)
      .map((element) => `${element.tagName} ${element.className.toString()}`).slice(0, 12), width);
}

/** Saves a screenshot in build/screenshots, in `npm run bench` only, after animations had `afterMs`. */
export async function picture(page: Page, name: string, afterMs = 0, options: { fullPage?: boolean } = {}): Promise<void> {
  if (!isTimed) return;
  await page.waitForTimeout(afterMs);
  mkdirSync(kScreenshots, { recursive: true });
  await page.screenshot({ path: join(kScreenshots, `${name}.png`), ...options });
}

/** Whether times are judged: `npm run bench`, on a machine that does nothing else. */
export const isTimed = process.env.GRAPEVINE_TIMED === "1";
