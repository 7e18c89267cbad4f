// The opening of the static site and its manual, in a browser that may ask no other host.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { startBrowser } from "../support/browser.ts";
import type { PageServer } from "../support/page_server.ts";
import { kSite, serveSite, Visitor } from "./file_server.ts";

const kManual = join(kSite, "manual");
const kDocs = join(kSite, "..", "..", "docs");

let browser: Browser;
let site: PageServer;
let visitor: Visitor;

beforeAll(async () => {
  [browser, site] = await Promise.all([startBrowser(), serveSite()]);
});
afterAll(async () => {
  await browser?.close();
  site?.stop();
});
beforeEach(async () => {
  visitor = await Visitor.of(browser, site.url);
});
afterEach(async () => {
  await visitor.context.close();
  expect(visitor.errors).toEqual([]);
});

const filesIn = (folder: string, ending: string) =>
  readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(ending));

test("the opening leads to the manual, and the manual back", async () => {
  const page = await visitor.open("");
  await page.getByRole("link", { name: "Read the manual" }).click();
  const navigation = page.locator(".md-nav--primary");
  await navigation.locator("label.md-nav__link", { hasText: "Reference" }).click();
  await navigation.getByRole("navigation", { name: "Reference" }).getByRole("link", { name: "Limits", exact: true }).click();
  await page.getByRole("cell", { name: "overlays of a daemon" }).waitFor();
  await page.getByRole("link", { name: "the walk and the lab" }).click();
  await page.getByRole("heading", { name: "Why gossip matters" }).waitFor();
});

test.each([["exit codes", "reference/cli.html"], ["ring_pause", "reference/configuration.html"]])(
  "a search for %s leads to %s", async (words, file) => {
    const page = await visitor.open("manual/docs/internals/events.html");
    await page.getByText("Type to start searching").waitFor({ state: "attached" });
    await page.getByRole("textbox", { name: "Search" }).fill(words);
    // The theme searches when a key is released.
    await page.keyboard.press("End");
    await page.locator(`.md-search-result a[href*="${file}"]`).first().click();
    await page.waitForURL((url) => url.pathname.endsWith(file));
    await page.locator(".md-content").getByText(words).first().waitFor();
  });

test("every page of docs is in the manual", () => {
  const pages = filesIn(kDocs, ".md").map((name) => name.replace("README.md", "index.md").replace(/md$/, "html"));
  expect(pages.filter((name) => !existsSync(join(kManual, "docs", name)))).toEqual([]);
});

test("every link leads to a file of the site, and to its heading", () => {
  // The theme's page for errors has absolute links, and nothing leads to it.
  const pages = new Map(filesIn(kManual, ".html").filter((name) => name !== "404.html")
    .map((name) => [join(kManual, name), readFileSync(join(kManual, name), "utf8")]));
  const links = [...pages].flatMap(([file, text]) => [...text.matchAll(/<\w+ [^>]*?(?:href|src)="(?!\w+:)([^"]+)"/g)]
    .map((match) => ({ file, link: match[1]! })));
  expect(links.length).toBeGreaterThan(pages.size);
  expect(links.filter(({ file, link }) => {
    const url = new URL(link, pathToFileURL(file));
    const target = fileURLToPath(url);
    return url.hash === "" ? !existsSync(target) : !pages.get(target)?.includes(`id="${decodeURIComponent(url.hash.slice(1))}"`);
  })).toEqual([]);
});
