// An operator is woken at night. The tests tell one story, so each needs those before it.
import type { Locator, Page } from "playwright-core";
import { afterAll, expect, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut, type Seen } from "./support/browser.ts";
import { tabTo } from "./support/keyboard.ts";
import { Outage } from "./support/outage.ts";

const kScreen = { viewport: { width: 1280, height: 720 }, timezoneId: "Europe/Amsterdam" };
const kMoment = /since \d+ \w+, \d\d:\d\d:\d\d CES?T/;
/** The headline of each fault, and where the page behind it says the cause. */
const kCauses: [RegExp, () => Locator][] = [
  [/^db-1 is dead/, () => region("History").getByRole("link", { name: "db-1 died" })],
  [/^payments crashed/, () => region("Instances").getByText("ended with signal 9").first()],
  [/^web fails/, () => page.getByLabel("Last output of http").getByText("the pool is exhausted")],
  [/^search is flapping/, () => region("Instances").getByText("the index is locked").locator("visible=true").first()],
  [/^template_failing on lb-2/, () => region("Problems").getByText("bind() to port 443 failed")],
];

const outage = new Outage();
let seen: Seen;
let page: Page;
const bed = new Bed((daemons) => outage.start(daemons), async () => {
  seen = await openPage(bed.browser, bed.server.url, bed.daemon.token, "#/o/shop", kScreen);
  page = seen.page;
  // A fault is the cause of a reconfiguration only if the first file was written before it.
  await region("History").getByRole("link", { name: "lb-1 reconfigured nginx" }).first().waitFor();
});
afterAll(() => outage.stop());

const region = (name: string) => page.getByRole("region", { name, exact: true });
const fault = (name: RegExp) => region("Problems").getByRole("listitem", { name });
const icon = () => page.locator("link[rel=icon]").getAttribute("href").then((href) => decodeURIComponent(href ?? ""));

async function show(hash: string, ready: Locator): Promise<void> {
  await page.goto(`${bed.server.url}/ui/#/o/shop${hash}`);
  await ready.first().waitFor();
}

test("while all is well, the page says so and warns of nothing @smoke", async () => {
  await page.getByRole("heading", { name: "All is well in shop" }).waitFor();
  await page.getByText("25 of 25").waitFor();
  // Seven members have just joined. A busy machine can leave real warnings in the history.
  expect(await page.locator("main > div > :not(.history) :is(.tone-warning, .tone-error)").count()).toBe(0);
  expect(await page.title()).toBe("Overview – shop – Grapevine");
  await picture(page, "well");
});

test("the first screen names all five faults with their start, and the drain apart", async () => {
  await outage.break();
  await page.getByRole("heading", { name: "5 problems in shop" }).waitFor();
  await fault(/^db-1 is dead/).getByText("db has no available instance").waitFor();
  const drain = region("Drained on purpose").getByRole("listitem").filter({ hasText: "api on app-1" });
  await drain.getByText("new kernel, back at noon").waitFor();
  await picture(page, "outage", 3_000);
  for (const item of [...kCauses.map(([name]) => fault(name)), drain]) {
    const box = await item.getByText(kMoment).boundingBox();
    expect(box!.y + box!.height).toBeLessThan(kScreen.viewport.height);
  }
  expect(await fault(/^db-1 is dead/).locator(".cure code").allTextContents()).toEqual(["grapevine history db-1", "grapevine retire --host db-1"]);
  expect(await region("Problems").textContent()).not.toContain("kernel");
  await expect.poll(() => page.title()).toBe("(5) Overview – shop – Grapevine");
  expect(await icon()).toContain(">5</text>");
});

test("each cause is one click away, and the keyboard reaches it", async () => {
  for (const [index, [name, cause]] of kCauses.entries()) {
    const link = fault(name).getByRole("heading").getByRole("link");
    await link.waitFor();
    await tabTo(link);
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "5 problems" }).waitFor({ state: "detached" });
    await cause().waitFor();
    await picture(page, `cause-${index}`, 1_000);
    await page.goBack();
  }
});

test("the history has the night with its causes, and its filters are in the address", async () => {
  const history = region("History");
  await history.getByLabel("Kind").selectOption("reconfiguration");
  await history.getByRole("listitem").filter({ hasText: /lb-1 reconfigured nginx.* because web on web-2/ }).first().waitFor();
  await history.getByLabel("Kind").selectOption("instance");
  await history.getByLabel("Of").fill("search");
  await expect.poll(() => page.url()).toMatch(/#\/o\/shop\?kind=instance&name=search$/);
  await page.reload();
  await history.getByRole("listitem").filter({ hasText: "the index is locked" }).first().waitFor();
  expect(await history.getByRole("listitem").filter({ hasNotText: "search" }).count()).toBe(0);
  expect(await history.getByRole("heading", { level: 3 }).first().textContent()).toMatch(/\d+ \w+ \d{4}, CES?T/);
});

test("the dead keep their zone", async () => {
  await show("/members?zone=ams&status=dead", page.getByRole("row", { name: /db-1.*dead.*ams/ }));
  await page.getByText("1 of 8 members").waitFor();
});

test("axe-core finds nothing in either theme", async () => {
  const pages: [string, Locator][] = [
    ["", region("History").getByRole("listitem")],
    ["/services/web", page.getByLabel("Last output of http")],
    ["/members/db-1", region("History").getByRole("listitem")],
  ];
  for (const [hash, ready] of pages) {
    await show(hash, ready);
    for (const colorScheme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
      await picture(page, `outage${hash.replaceAll("/", "-")}-${colorScheme}`, 500, { fullPage: true });
      expect(await violations(page), `${hash} in ${colorScheme}`).toEqual([]);
    }
  }
});

test("at 390 pixels the faults fit, and keys and topics of 24 characters are readable", async () => {
  const [key, topic] = ["config/payments/max-load", "deploy.payments.complete"];
  await bed.daemon.ask("PUT", `/v1/overlays/shop/state/${encodeURIComponent(key)}`, { value: "250" });
  await bed.daemon.ask("POST", "/v1/overlays/shop/events", { topic, payload: "version 12", trace: true });
  await page.setViewportSize({ width: 390, height: 844 });
  await show("", fault(/^db-1 is dead/));
  await expect.poll(() => sticksOut(page, 390)).toEqual([]);
  await picture(page, "outage-small", 1_000, { fullPage: true });
  for (const [hash, name] of [["/state?prefix=config", key], ["/events?topic=deploy.>", topic]] as const) {
    const cell = page.getByRole("gridcell", { name, exact: true });
    await show(hash, cell);
    await expect.poll(() => cell.evaluate((each) => each.scrollWidth - each.clientWidth), { message: name }).toBe(0);
    await picture(page, `small-${hash.slice(1, 6)}`);
  }
  await page.setViewportSize(kScreen.viewport);
});

test("a crash can be dismissed, and a fault that goes on cannot", async () => {
  await show("", fault(/^payments crashed/));
  expect(await fault(/^web fails/).getByRole("button", { name: "Dismiss" }).count()).toBe(0);
  await fault(/^payments crashed/).getByRole("button", { name: "Dismiss …" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Dismiss" }).click();
  await page.getByRole("heading", { name: "4 problems in shop" }).waitFor();
  await expect.poll(() => page.title()).toMatch(/^\(4\)/);
  await closeClean(seen);
});
