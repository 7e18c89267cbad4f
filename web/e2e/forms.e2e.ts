// The forms for events, queries, SQL and aggregates act once, and show only true results.
import { expect, onTestFinished, test } from "vitest";
import type { EventPage } from "../src/daemon/openapi.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage } from "./support/browser.ts";

const kDemo = "/v1/overlays/demo";
const kOdd = "9007199254740993";

const bed = new Bed((daemons) => daemons.group(["alpha", "beta", "gamma"]));

/** Opens a page through a login with this scope. */
async function open(hash: string, scope = "admin") {
  const { path } =
    await bed.daemon.ask<{ path: string }>("POST", "/v1/logins", { scopes: [scope] });
  const login = `${path.slice(path.indexOf("#"))}&to=/o/demo${hash}`;
  const seen = await openPage(bed.browser, bed.server.url, "", login);
  onTestFinished(() => closeClean(seen, /status of 400/));
  const button = (name: string) => seen.page.getByRole("button", { name, exact: true });
  return { page: seen.page, button };
}

test("a double click, a held Enter and a press during the request publish one event @smoke", async () => {
  const { page, button } = await open("/events?topic=once");
  const published = page.getByText("Published as");
  const publish = async (payload: string, act: () => Promise<void>) => {
    await page.getByLabel("Payload").fill(payload);
    await act();
    await page.getByRole("gridcell", { name: payload }).first().waitFor();
    await published.waitFor();
  };
  await page.getByLabel("Topic", { exact: true }).fill("once");
  await publish("click", () => button("Publish").click());
  // The second click of a double click, after the daemon has answered the first.
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await publish("key", () => button("Publish").focus().then(() => page.keyboard.down("Enter")));
  await page.keyboard.down("Enter");
  await page.keyboard.up("Enter");
  await publish("pending", () => button("Publish").evaluate((each: HTMLElement) => {
    each.click();
    each.click();
  }));
  await publish("marker", () => button("Publish").click());
  const { items } =
    await bed.daemon.ask<EventPage>("GET", `${kDemo}/events?from=oldest&topic=once`);
  expect(items.map((item) => item.type === "event" && item.payload))
    .toEqual(["click", "key", "pending", "marker"]);
});

test("the receipt is that of the last event, and a refusal removes it", async () => {
  const { page, button } = await open("/events");
  await page.getByLabel("Trace how").uncheck();
  await button("Publish").click();
  await page.getByText("Published as").waitFor();
  await page.getByLabel("Trace how").check();
  expect(await page.getByRole("link", { name: "Follow it" }).count()).toBe(0);
  await page.getByLabel("Topic", { exact: true }).fill("not a topic");
  await button("Publish").click();
  await page.locator(".notice.problem").waitFor();
  expect(await page.getByText("Published as").count()).toBe(0);
});

test.each([
  ["verison", "", "No answer: no application answers to this name.", "no application there"],
  ["version", "rack=none", "No answer: the filter matches no member.", "does not match it"],
  ["verison", "name=beta", "on the members that match the filter", "no application there"],
  ["version", "name=beta", "; 2 members need not answer.", "does not match it"],
])("the query %s with the filter '%s' is explained", async (name, filter, ...texts) => {
  const { page, button } = await open("/queries");
  await page.getByLabel("Name", { exact: true }).fill(name);
  await page.getByLabel("Only members").fill(filter);
  await button("Ask").click();
  const answers = await page.getByRole("region", { name: "Answers", exact: true }).textContent();
  for (const text of texts) expect(answers).toContain(text);
});

test.each([
  ["/sql", "One SELECT", "Run", "Result"],
  ["/queries", "Only members", "Ask", "Answers"],
])("a refusal on the page %s removes the old result", async (hash, field, action, name) => {
  const { page, button } = await open(hash);
  const result = page.getByRole("region", { name, exact: true });
  await button(action).click();
  await result.waitFor();
  await page.getByLabel(field).fill("wrong");
  await button(action).click();
  await page.locator("form .problem:visible").waitFor();
  expect(await result.count()).toBe(0);
});

test("SQL and aggregates show an integer above 2^53 exactly", async () => {
  const { page, button } = await open("/sql");
  await page.getByLabel("One SELECT").fill(`select ${kOdd} n`);
  await button("Run").click();
  expect(await page.getByRole("cell").textContent()).toBe(kOdd);
  await bed.daemon.ask("PUT", `${kDemo}/aggregates/odd`, { sql: `select ${kOdd} n` });
  await page.getByRole("link", { name: "Aggregates" }).click();
  expect(await page.getByLabel("Rows of odd").getByRole("cell").textContent()).toBe(kOdd);
});

test("a counter above 2^53 is shown exactly", async () => {
  // One member can add at most 2^52.
  for (const [index, add] of [2 ** 52, 2 ** 52, 1].entries()) {
    await bed.daemons.all[index]!.ask("PUT", `${kDemo}/state/huge`, { add });
  }
  const { page } = await open("/state?prefix=huge");
  await page.getByRole("gridcell", { name: kOdd }).waitFor();
});

test("an aggregate is replaced only after a question", async () => {
  await bed.daemon.ask("PUT", `${kDemo}/aggregates/taken`, { sql: "select 7 n" });
  const { page, button } = await open("/aggregates");
  const card = page.getByRole("region", { name: "Aggregate taken" });
  await card.waitFor();
  await page.getByLabel("Name", { exact: true }).fill("taken");
  await button("Define").click();
  await page.getByRole("dialog").getByText("select 7 n").waitFor();
  await button("Replace").click();
  await card.getByText("count of members").waitFor();
});

test("a read-only login is offered no query and no editor", async () => {
  await bed.daemon.ask("PUT", `${kDemo}/state/color`, { value: "green" });
  const { page, button } = await open("/gossip", "read");
  await page.getByText("View fingerprint").waitFor();
  expect.soft(await button("Ask all members").count()).toBe(0);
  await page.getByRole("link", { name: "Queries" }).click();
  await page.getByRole("heading", { name: "Queries" }).waitFor();
  expect.soft(await page.locator("main").textContent()).toContain("cannot send queries");
  await page.getByRole("link", { name: /^Key/ }).click();
  await page.getByRole("gridcell", { name: "green" }).dblclick();
  await page.getByRole("dialog").waitFor();
  expect(await button("Write").count()).toBe(0);
  expect(await page.getByLabel("Present content").textContent()).toBe("green");
});
