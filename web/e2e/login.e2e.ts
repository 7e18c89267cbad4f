// Logins in several tabs, and a daemon that is silent for a time.
import type { Page } from "playwright-core";
import { afterAll, expect, test } from "vitest";
import { Bed } from "./support/bed.ts";
import { closeClean, isTimed, openPage, picture } from "./support/browser.ts";
import { proxyOf, type PageServer } from "./support/page_server.ts";

const kMarkedWithinMs = 5_000;

/** It follows the daemon to its new port after a restart. */
let proxy: PageServer;
const bed = new Bed((daemons) => daemons.group(["alpha"]), async () => {
  proxy = await proxyOf(() => bed.daemon.url);
});
afterAll(() => proxy?.stop());

async function link(): Promise<string> {
  const { path } = await bed.daemon.ask<{ path: string }>("POST", "/v1/logins", {});
  return path.slice(path.indexOf("#"));
}

const heading = (page: Page, name: string) => page.getByRole("heading", { name, level: 1 }).waitFor();
const storedText = (page: Page) => page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]));

test("without a token nothing is shown but a form, and a pasted token is not stored @smoke", async () => {
  const seen = await openPage(bed.browser, bed.server.url, "", "#/o/demo");
  await seen.page.getByRole("button", { name: "Log in" }).waitFor();
  expect(await seen.page.textContent("body")).not.toMatch(/alpha|demo/);
  await picture(seen.page, "login");
  await seen.page.getByLabel("Token").fill(bed.daemon.token);
  await seen.page.getByRole("button", { name: "Log in" }).click();
  await heading(seen.page, "All is well in demo");
  expect(seen.page.url() + await storedText(seen.page)).not.toContain(bed.daemon.token);
  await closeClean(seen);
});

test("a link works in an open tab and keeps its target; all tabs log in and out together", async () => {
  const seen = await openPage(bed.browser, bed.server.url, "", "#/o/demo/members?status=alive", {}, ["/redeem"]);
  const { page } = seen;
  const other = await page.context().newPage();
  await other.goto(`${bed.server.url}/ui/`);
  await other.getByLabel("Token").waitFor();
  const first = await link();
  await page.goto(`${bed.server.url}/ui/${first}`);
  await heading(page, "Members");
  expect(page.url()).toBe(`${bed.server.url}/ui/#/o/demo/members?status=alive`);
  // This tab named no page, and there is one overlay.
  await heading(other, "All is well in demo");

  await page.goto(`${bed.server.url}/ui/${first}&to=/o/demo/state?prefix=a.b`);
  await page.getByText("The login link was already used").waitFor();
  await heading(page, "Key-value store");
  expect(await page.getByLabel("Keys that start with").inputValue()).toBe("a.b");

  const { token } = await page.evaluate(() => JSON.parse(localStorage.getItem("grapevine.token")!) as { token: string });
  const asked = () => fetch(`${bed.daemon.url}/v1/overlays`, { headers: { Authorization: `Bearer ${token}` } });
  expect((await asked()).status).toBe(200);
  await other.getByRole("button", { name: "Log out" }).click();
  await page.getByLabel("Token").waitFor();
  await other.getByLabel("Token").waitFor();
  expect((await asked()).status).toBe(401);
  expect(await storedText(page)).not.toContain(token);
  await seen.close();
});

test("a frozen daemon greys the page, which says since when and recovers by itself", async () => {
  const seen = await openPage(bed.browser, bed.server.url, bed.daemon.token, "#/o/demo");
  const { page } = seen;
  const filter = () => page.locator("main").evaluate((main) => getComputedStyle(main).filter);
  await heading(page, "All is well in demo");
  const frozen_ms = Date.now();
  bed.daemon.signal("SIGSTOP");
  await page.getByText(/The daemon has not answered since \d+ \w+, \d\d:\d\d:\d\d \w+/).waitFor();
  console.log(`a frozen daemon was marked after ${Date.now() - frozen_ms} ms`);
  if (isTimed) expect(Date.now() - frozen_ms).toBeLessThan(kMarkedWithinMs);
  await heading(page, "Last known: All is well");
  expect([await filter(), await page.title()]).toEqual(["grayscale(1)", "(?) Overview – demo – Grapevine"]);
  await picture(page, "silent");
  bed.daemon.signal("SIGCONT");
  await page.getByText("The daemon has not answered").waitFor({ state: "detached" });
  expect(await filter()).toBe("none");
  await closeClean(seen);
});

test("the login survives a restart, and the history marks the time without a daemon", async () => {
  const seen = await openPage(bed.browser, proxy.url, "", await link());
  const { page } = seen;
  await heading(page, "All is well in demo");
  // On a busy machine, the hang of the test before is long enough to be marked too.
  const absences = page.getByRole("region", { name: "History" }).locator("li[data-event=stopped]");
  const earlier = await absences.count();
  await bed.daemon.restart(() => page.getByText("The daemon has not answered").waitFor());
  await page.getByText("The daemon has not answered").waitFor({ state: "detached" });
  await absences.nth(earlier).waitFor();
  await bed.daemon.ask("PUT", "/v1/overlays/demo/services/job", {});
  await page.getByRole("region", { name: "Services" }).getByText("1 of 1").waitFor();
  await expect.poll(() => page.locator(".banner").count()).toBe(0);
  await picture(page, "restarted");
  await seen.close();
});
