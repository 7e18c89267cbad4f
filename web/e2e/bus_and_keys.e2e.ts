// What an operator sees of events and keys: the attached programs, earlier values, and the overview.
import { get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import type { Clients, KeyVersion, NewToken, StateEntry } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut } from "./support/browser.ts";
import { kPatienceMs, until, type Daemon } from "./support/daemons.ts";
import { pageOf } from "./support/page_server.ts";

const kDemo = "/v1/overlays/demo";
const kPhone = { width: 360, height: 740 };

let alpha: Daemon;
let beta: Daemon;
const bed = new Bed(async (daemons) => {
  [alpha, beta] = await daemons.group(["alpha", "beta"]) as [Daemon, Daemon];
});

const open = (hash: string, refusals?: string[], token = alpha.token) =>
  openPage(bed.browser, bed.server.url, token, `#/o/demo${hash}`, {}, refusals);
const pathOf = (key: string) => `${kDemo}/state/${encodeURIComponent(key)}`;

/** Writes on beta, and waits until alpha has that value. */
async function write(key: string, body: { value: string } | { value_base64: string }): Promise<void> {
  await beta.ask("PUT", pathOf(key), body);
  await expect.poll(() => alpha.ask<StateEntry>("GET", pathOf(key)), { timeout: kPatienceMs }).toMatchObject(body);
}

test("the overview counts events and keys, and leads from a changed flag to its earlier values @smoke", async () => {
  const seen = await open("");
  const { page } = seen;
  await page.getByRole("link", { name: "0 keys" }).waitFor();
  await write("flags/banner", { value_base64: "/wA=" });
  await write("flags/banner", { value: "x".repeat(5_000) });
  await write("flags/banner", { value: "off" });
  await page.getByRole("link", { name: "1 key", exact: true }).waitFor();
  await until("a rate above zero", kPatienceMs, async () => {
    await beta.ask("POST", `${kDemo}/events`, { topic: "tick", payload: "" });
    return Number(await page.locator(".figures a[href$='/events'] strong").textContent()) > 0;
  });
  await page.locator(".timeline").getByText("Keys", { exact: true }).waitFor();
  await page.getByRole("link", { name: "flags/banner was set to 'off' on beta" }).click();

  const card = page.getByRole("region", { name: "History of flags/banner" });
  await card.getByText("only the beginning").waitFor();
  expect(await card.getByRole("cell", { name: "beta" }).count()).toBe(3);
  expect(await violations(page)).toEqual([]);
  await picture(page, "key-history");
  await page.setViewportSize(kPhone);
  await expect.poll(() => sticksOut(page, kPhone.width)).toEqual([]);
  // Neither the current value nor the cut one has this button.
  await card.getByRole("button", { name: "Put back" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Put back" }).click();
  await card.getByRole("cell", { name: "alpha" }).waitFor();
  expect(await alpha.ask<StateEntry>("GET", pathOf("flags/banner"))).toMatchObject({ value_base64: "/wA=" });
  await closeClean(seen);
});

test("the page of a service shows no keys, even one of its name", async () => {
  await alpha.ask("PUT", `${kDemo}/services/beta`, {});
  await write("flags/shop", { value: "on" });
  const seen = await open("/services/beta");
  const history = seen.page.getByRole("region", { name: "History" });
  await history.getByRole("link").first().waitFor();
  expect(await history.textContent()).not.toMatch(/flags\/|Keys/);
  await closeClean(seen);
});

test("only a key with a history is a link", async () => {
  await write("flag-size", { value: "3" });
  await write("flags/size", { value: "3" });
  const seen = await open("/state?prefix=flag");
  const { page } = seen;
  await page.getByRole("link", { name: "flags/size" }).click();
  await page.getByRole("region", { name: "History of flags/size" }).waitFor();
  await page.getByRole("gridcell", { name: "flag-size", exact: true }).waitFor();
  expect(await page.getByRole("link", { name: "flag-size" }).count()).toBe(0);
  expect(await page.getByLabel("Keys that start with").inputValue()).toBe("flag");
  await closeClean(seen);
});

test("the address of a key without a history says which setting records it", async () => {
  const seen = await open("/state?key=app/size", ["/topology", "/history"]);
  await seen.page.getByRole("alert").getByText("history_prefixes").waitFor();
  await closeClean(seen);
});

test("a history marks its gaps, and Put back warns of a gap after its value", async () => {
  await write("flags/gaps", { value: "d" });
  const versions = ["d", "c", "b", "a"].map((value, index): KeyVersion => ({
    at_ms: 9_000 - index * 1_000, type: "value", value, is_deleted: false, is_cut: false,
    is_after_gap: value === "c" || value === "a",
  }));
  const seen = await open("/state");
  const { page } = seen;
  await page.route("**/state/*/history", (route) =>
    route.fulfill({ json: { key: "flags/gaps", versions } }));
  await page.goto(`${bed.server.url}/ui/#/o/demo/state?key=flags/gaps`);
  const buttons = page.getByLabel("The last values").getByRole("button");
  await buttons.first().waitFor();
  expect(await page.locator(".key-history td:nth-child(3)").allTextContents())
    .toEqual(["d", "c", " values may be missing here", "b", "a", " older values are missing"]);
  expect(await violations(page)).toEqual([]);
  for (const [index, isBehindGap] of [false, true, true].entries()) {
    await buttons.nth(index).click();
    expect((await page.getByRole("dialog").textContent())?.includes("has a gap")).toBe(isBehindGap);
    await picture(page, "key-history-gap");
    await page.getByRole("button", { name: "Cancel" }).click();
  }
  await closeClean(seen);
});

test("the page Events names a program that loses events, and knows itself", async () => {
  const seen = await open("/events?topic=other");
  const card = seen.page.getByRole("region", { name: "Programs on this daemon" });
  await card.getByText("(dashboard)").waitFor();
  const { token } = await alpha.ask<NewToken>("POST", "/v1/tokens", { name: "stuck", scopes: ["read"] });
  // Nothing reads the answer.
  const headers = { Authorization: `Bearer ${token}`, Accept: "text/event-stream" };
  const stuck = get(`${alpha.url}${kDemo}/events?topic=orders.*`, { headers }, (answer) => answer.pause());
  onTestFinished(() => void stuck.destroy());
  const row = card.getByRole("row", { name: "token stuck" });
  await row.getByRole("cell", { name: "orders.*" }).waitFor();
  const payload = "x".repeat(60_000);
  await until("a loss", kPatienceMs, async () => {
    for (let count = 0; count < 100; count += 1) await alpha.ask("POST", `${kDemo}/events`, { topic: "orders.new", payload });
    return (await alpha.ask<Clients>("GET", `${kDemo}/clients`)).clients.some((client) => client.missed_events > 0);
  });
  await row.getByRole("cell", { name: /\d events?$/ }).waitFor();
  await row.getByRole("cell", { name: /\d items, / }).waitFor();
  expect(await violations(seen.page)).toEqual([]);
  await picture(seen.page, "clients", 0, { fullPage: true });
  await closeClean(seen);
});

test("a reader is told who sees the programs", async () => {
  const { token } = await alpha.ask<NewToken>("POST", "/v1/tokens", { name: "reader", scopes: ["read"] });
  const seen = await open("/events?topic=other", ["/topology", "/clients"], token);
  await seen.page.getByText("An administrator sees here").waitFor();
  await closeClean(seen);
});

test("the history of a daemon that was down has a gap", async () => {
  await write("flags/missed", { value: "seen" });
  await beta.restart(async () => {
    await expect.poll(() => alpha.ask("GET", kDemo)).toMatchObject({ members_alive: 1 });
    await alpha.ask("PUT", pathOf("flags/missed"), { value: "unseen" });
    await alpha.ask("PUT", pathOf("flags/missed"), { value: "last" });
  });
  const server = await pageOf(beta.url);
  onTestFinished(() => server.stop());
  const hash = "#/o/demo/state?key=flags/missed";
  const seen = await openPage(bed.browser, server.url, beta.token, hash);
  await expect.poll(() => seen.page.locator(".key-history td:nth-child(3)").allTextContents())
    .toEqual(["last", " values may be missing here", "seen"]);
  await closeClean(seen);
});
