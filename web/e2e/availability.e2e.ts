// 500 services on real daemons, of which 72 are down. Each test needs those before it.
import { once } from "node:events";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import type { OverlayStatus } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut, type Seen } from "./support/browser.ts";
import { kPatienceMs, kSlowDeaths, until, type Daemon } from "./support/daemons.ts";

const kPath = "/v1/overlays/shop";
const kChecked = { checks: [{ type: "ttl", ttl_ms: 3_600_000 }] };

let alpha: Daemon;
let beta: Daemon;
let gamma: Daemon;
let seen: Seen;
let page: Page;

const put = (host: Daemon, id: string, body: object) => host.ask("PUT", `${kPath}/services/${id}`, body);
const report = (host: Daemon, id: string, status: string, output = "") => host.ask("POST", `${kPath}/services/${id}/report`, { status, output });
const show = (hash: string) => page.goto(`${bed.server.url}/ui/#/o/shop${hash}`);
const region = (name: string) => page.getByRole("region", { name, exact: true });
const row = (name: RegExp) => page.getByRole("row", { name });
const choose = (name: string, value: string) => page.getByRole("combobox", { name }).selectOption(value);

const bed = new Bed(async (daemons) => {
  const flagsOf = (zone: string) => ["--zone-label", "zone", "--zone-interval", "600ms", "--label", `zone=${zone}`, ...kSlowDeaths];
  alpha = await daemons.start("alpha", ["--overlay", "shop", ...flagsOf("ams")]);
  const { token } = await alpha.ask<{ token: string }>("POST", `${kPath}/invite`, {});
  [beta, gamma] = await Promise.all([daemons.start("beta", ["--join", token, ...flagsOf("ams")]),
    daemons.start("gamma", ["--join", token, ...flagsOf("fra")])]);
  await Promise.all([beta, gamma].map(async (host, first) => {
    for (let index = first; index < 499; index += 2) {
      await put(host, `app-${index}`, index % 7 === 0 ? kChecked : {});
      if (index % 7 !== 0) continue;
      await report(host, `app-${index}`, "passing");
      await report(host, `app-${index}`, "critical", "no connection to the database");
    }
  }));
  for (const host of [alpha, beta]) await put(host, "web", { weight: 10, metadata: { version: "1.4" } });
  await put(gamma, "web", { weight: 1, metadata: { version: "1.4.1" } });
  await until("72 of 500 services to be down", kPatienceMs, async () => {
    const { services } = await alpha.ask<OverlayStatus>("GET", `${kPath}/status`);
    return services.length === 500 && services.filter(({ state }) => state === "down").length === 72;
  });
}, async () => {
  seen = await openPage(bed.browser, bed.server.url, alpha.token, "#/o/shop");
  page = seen.page;
});

test("the overview shows ten problems, and the others on request @smoke", async () => {
  await page.getByRole("heading", { name: "72 problems" }).waitFor();
  await picture(page, "many-overview", 2_000, { fullPage: true });
  await page.getByRole("button", { name: "Show 62 more problems" }).click();
  await expect.poll(() => page.locator(".fault").count()).toBe(72);
});

test("services are filtered by state and zone, also after a reload", async () => {
  await page.getByRole("link", { name: "428 ok" }).click();
  await page.getByText("428 of 500 services").waitFor();
  await choose("State", "down");
  await page.getByText("72 of 500 services").waitFor();
  await choose("Zone", "fra");
  await page.getByText("36 of 500 services").waitFor();
  await page.reload();
  await page.getByText("36 of 500 services").waitFor();
  await row(/^app-105 /).getByRole("img", { name: /^1 outage, \d.*; 23 h \d+ min unknown$/ }).waitFor();
});

test("an outage that is over keeps its length and its place in the history", async () => {
  await show("/services/app-105?last=15m&kind=outage");
  await region("Availability").getByText(/from .* until now/).waitFor();
  await report(gamma, "app-105", "passing");
  await region("Availability").getByRole("listitem").filter({ hasText: /\d+ (s|min) from .* until \d/ }).waitFor();
  await region("History").getByRole("link", { name: "app-105 is up again" }).waitFor();
  await picture(page, "many-outage");
  await show("/services?last=15m");
  await picture(page, "many-services", 2_000);
});

test("a service shows which version runs where, and with which weight", async () => {
  await show("/services/web");
  const instances = () => page.locator(".instance > .wrap:has(strong)").allTextContents();
  await page.getByRole("button", { name: "version=1.4 × 2" }).click();
  await expect.poll(instances).toEqual([expect.stringMatching(/alpha in ams.*weight 10 +version=1.4$/), expect.stringContaining("beta")]);
  await picture(page, "many-versions");
  expect(await violations(page)).toEqual([]);
  await page.getByRole("button", { pressed: true, name: "version" }).click();
  await choose("Zone", "fra");
  await expect.poll(instances).toEqual([expect.stringMatching(/gamma in fra.*weight 1 +version=1.4.1$/)]);
  await page.setViewportSize({ width: 390, height: 844 });
  await expect.poll(() => sticksOut(page, 390)).toEqual([]);
  await page.setViewportSize({ width: 1280, height: 860 });
});

test("a host is not green while a service on it has crashed", async () => {
  const program = alpha.run("service", "run", "job", "--", "sh", "-c", "echo $$; exec sleep 600");
  const [id] = await once(program.stdout!, "data") as [Buffer];
  await show("/services/job");
  await page.getByText("1 of 1 available").waitFor();
  await show("/members");
  await row(/^alpha/).locator(".status.tone-well").waitFor();
  process.kill(Number(id.toString()), "SIGKILL");
  await row(/^alpha/).getByText("alive, has problems").waitFor();
  await picture(page, "many-members");
  await alpha.ask("DELETE", `${kPath}/services/job`);
  await choose("Status", "troubled");
  await page.getByText("2 of 3 members").waitFor();
});

test("a host is not green either if its problem has no room to name it", async () => {
  for (let index = 0; index <= 20; index += 1) {
    const host = index < 20 ? beta : alpha;
    await put(host, `pool-${index}`, { name: "pool", ...kChecked });
    await report(host, `pool-${index}`, "warning");
  }
  await until("a problem of 21 instances", kPatienceMs, async () =>
    (await alpha.ask<OverlayStatus>("GET", `${kPath}/status`)).problems.some(({ count }) => count === 21));
  await page.reload();
  await row(/^alpha/).getByText("alive, has problems").waitFor();
  await show("/services?state=warning");
  await row(/^pool warning 21 of 21.*21 with a warning/).waitFor();
});

test("U+202E is shown by its number, and reverses nothing", async () => {
  await put(alpha, "odd", { ...kChecked, metadata: { file: "a\u202egnp.exe" } });
  await report(alpha, "odd", "warning", "slow \u202edisk");
  await show("/services/odd");
  await page.getByText("file=a<U+202E>gnp.exe").waitFor();
  await region("Problems").getByText("the checks of odd warn on alpha").waitFor();
  await page.getByLabel("Last output of").waitFor();
  expect(await page.locator("main").textContent()).not.toContain("\u202e");
});

test("a service that is expected stays down when its last instance is gone", async () => {
  await once(alpha.run("service", "register", "db", "--needs", "2"), "exit");
  await show("/services?search=db");
  await row(/^db .*needs 2/).waitFor();
  await alpha.ask("DELETE", `${kPath}/services/db`);
  await row(/^db down no instance.*expected, needs 2/).getByRole("link").click();
  await page.getByText("It is still expected.").waitFor();
  await region("Availability").getByText("until now").waitFor();
  await picture(page, "many-expected");
});

test("the services of a dead host stay in its zone", async () => {
  gamma.kill();
  await show("/services?zone=fra&state=down");
  await page.getByText(/^249 of \d+ services/).waitFor();
  await closeClean(seen);
});
