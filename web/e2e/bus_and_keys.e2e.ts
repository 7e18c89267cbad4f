// What an operator sees of events and keys: the attached programs, earlier values, and the overview.
import { get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import type { Clients, NewToken, StateEntry } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut } from "./support/browser.ts";
import { kPatienceMs, until, type Daemon } from "./support/daemons.ts";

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

test("a key without a history says which setting records it", async () => {
  await write("app/size", { value: "3" });
  const seen = await open("/state?prefix=app", ["/topology", "/history"]);
  await seen.page.getByRole("link", { name: "app/size" }).click();
  await seen.page.getByRole("alert").getByText("history_prefixes").waitFor();
  expect(await seen.page.getByLabel("Keys that start with").inputValue()).toBe("app");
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
