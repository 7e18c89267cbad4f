// The editor of keys keeps what the reader did not edit, and loses no write of another host.
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import type { StateChange, StateEntry } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture } from "./support/browser.ts";
import { kPatienceMs, type Daemon } from "./support/daemons.ts";

const kDemo = "/v1/overlays/demo";
const kHourMs = 3_600_000;
/** The most elements that one request adds, and that one answer lists. */
const kElementsMax = 1_024;

let alpha: Daemon;
let beta: Daemon;
const bed = new Bed(async (daemons) => {
  [alpha, beta] = await daemons.group(["alpha", "beta"]) as [Daemon, Daemon];
});

const pathOf = (key: string) => `${kDemo}/state/${encodeURIComponent(key)}`;
const read = (key: string) => alpha.ask<StateEntry>("GET", pathOf(key));

/** Writes on beta, and waits until alpha has the same entry. */
async function write(key: string, body: StateChange): Promise<StateEntry> {
  const entry = await beta.ask<StateEntry>("PUT", pathOf(key), body);
  await expect.poll(() => read(key)).toEqual(entry);
  return entry;
}

/** Opens a page of alpha. `finish` presses a button of the dialog, and waits for its success. */
async function open(hash: string) {
  const seen = await openPage(bed.browser, bed.server.url, alpha.token, `#/o/demo${hash}`);
  // The browser logs each conflict, each timeout, and each read of a deleted key.
  onTestFinished(() => closeClean(seen, /status of (404|409|504) .*\/state\//));
  const { page } = seen;
  const dialog = page.getByRole("dialog");
  const button = (name: string) => dialog.getByRole("button", { name, exact: true });
  const finish = async (name: string) => {
    await button(name).click();
    await dialog.waitFor({ state: "detached" });
  };
  const conflict = dialog.getByRole("region", { name: "Conflict" });
  return { page, dialog, button, finish, conflict, value: dialog.getByLabel(/^Value/) };
}

async function openKey(action: "Change" | "Delete", key: string) {
  const opened = await open(`/state?prefix=${key}`);
  await opened.page.getByRole("button", { name: `${action} ${key}`, exact: true }).click();
  return opened;
}

async function append(field: Locator, text: string): Promise<void> {
  await field.press("Control+End");
  await field.pressSequentially(text);
}

test("a changed text keeps its expiry, until the reader removes it", async () => {
  const before = await write("lease", { value: "a", ttl_ms: kHourMs });
  const { page, dialog, value, finish } = await openKey("Change", "lease");
  await value.fill("b");
  await finish("Write");
  const after = await read("lease");
  expect(after.value).toBe("b");
  expect(Math.abs((after.expires_at_ms ?? 0) - before.expires_at_ms!)).toBeLessThan(kPatienceMs);
  await page.getByRole("gridcell", { name: "b", exact: true }).dblclick();
  await dialog.getByLabel("Keep the expiry").uncheck();
  await finish("Write");
  expect(await read("lease")).not.toHaveProperty("expires_at_ms");
});

test("a binary value stays when its expiry is changed, and is edited in base64", async () => {
  await write("bytes", { value_base64: "/wA=" });
  const { page, dialog, value, finish } = await openKey("Change", "bytes");
  await dialog.getByLabel("Expires after").fill("3600");
  await finish("Write");
  expect(await read("bytes")).toMatchObject({ value_base64: "/wA=" });
  await page.getByRole("gridcell", { name: /\d\d:\d\d:\d\d/ }).dblclick();
  await value.fill("/wE=");
  await finish("Write");
  expect(await read("bytes")).toMatchObject({ value_base64: "/wE=" });
});

test("a changed text keeps its line ends @smoke", async () => {
  await write("lines", { value: "a\r\nb\nc\rd" });
  const { value, finish } = await openKey("Change", "lines");
  await value.press("Control+Home");
  await value.pressSequentially("12");
  await append(value, "\ne");
  await finish("Write");
  expect((await read("lines")).value).toBe("12a\r\nb\nc\rd\r\ne");
});

test.each([
  ["emptied", "a\r\nb\r\nc", ["Control+a", "Delete", "Control+z"]],
  ["cut", "a\r\nb\r\nc", ["Control+a", "Control+x", "Control+v"]],
  ["joined", "a\r\nb\nc", ["Control+End", "Home", "Backspace", "Control+z"]],
])("a text that was %s and restored keeps its line ends", async (key, text, presses) => {
  const before = await write(key, { value: text });
  const { value, finish } = await openKey("Change", key);
  for (const press of presses) await value.press(press);
  await finish("Write");
  const after = await read(key);
  expect(after.value).toBe(text);
  expect(after.version).not.toBe(before.version);
});

test("a record keeps its line ends", async () => {
  await alpha.ask("PUT", `${kDemo}/record/lines`, { value: "a\r\nb" });
  const { page, value, finish } = await open("/members/alpha");
  await page.getByRole("button", { name: "Change lines" }).click();
  await append(value, "c");
  await finish("Set");
  expect(await alpha.ask("GET", `${kDemo}/record/lines`)).toMatchObject({ value: "a\r\nbc" });
});

test("each write of another host is shown before it is replaced @smoke", async () => {
  await write("color", { value: "red" });
  const { page, value, button, finish, conflict } = await openKey("Change", "color");
  await value.fill("mine");
  await write("color", { value: "<b>green</b>" });
  await button("Write").click();
  await conflict.getByText("<b>green</b>").waitFor();
  await conflict.getByText("written by beta").waitFor();
  expect(await violations(page)).toEqual([]);
  await picture(page, "key-conflict");
  // A second Enter must not confirm the conflict.
  expect(await conflict.evaluate((each) => each === document.activeElement)).toBe(true);
  // Nor must the second click of a double click, wherever it lands.
  for (const control of [conflict.getByLabel("Go ahead"), button("Write anyway")]) {
    await control.hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  }
  await write("color", { value: "blue" });
  await button("Write anyway").click();
  await conflict.getByText("blue").waitFor();
  expect((await read("color")).value).toBe("blue");
  await finish("Write anyway");
  expect((await read("color")).value).toBe("mine");
});

test("a second click at the place of Write does not tick the box of a conflict", async () => {
  await write("twice", { value: "red" });
  const { page, button, conflict } = await openKey("Change", "twice");
  await write("twice", { value: "green" });
  const place = (await button("Write").boundingBox())!;
  await button("Write").click();
  const box = conflict.getByLabel("Go ahead");
  const row = (await box.boundingBox())!;
  // The browser counts a slow double click as two single ones. The row's place depends on fonts.
  await page.mouse.click(place.x + place.width / 2, row.y + row.height / 2);
  expect(await box.isChecked()).toBe(false);
  await conflict.getByText("Go ahead").click();
  expect(await box.isChecked()).toBe(true);
});

test("after a conflict, a field that was not edited has the other host's content", async () => {
  await write("merged", { value: "old" });
  const { dialog, button, finish, conflict } = await openKey("Change", "merged");
  await dialog.getByLabel("Expires after").fill("3600");
  await write("merged", { value: "theirs" });
  await button("Write").click();
  await conflict.waitFor();
  await finish("Write anyway");
  expect(await read("merged")).toMatchObject({ value: "theirs" });
  expect(await read("merged")).toHaveProperty("expires_at_ms");
});

test("a key that was deleted meanwhile returns only after a question", async () => {
  await write("gone", { value: "old" });
  const { button, finish, conflict } = await openKey("Change", "gone");
  await alpha.ask("DELETE", pathOf("gone"));
  await button("Write").click();
  await conflict.getByText("does not exist").waitFor();
  await finish("Write anyway");
  expect((await read("gone")).value).toBe("old");
});

test("a new key does not replace an existing one, also after its name is corrected", async () => {
  await write("taken/1", { value: "first" });
  await write("taken/2", { value: "second" });
  const { page, dialog, value, button, finish, conflict } = await open("/state");
  await page.getByRole("button", { name: "Write a key" }).click();
  await dialog.getByLabel("Key", { exact: true }).fill("taken/1");
  await value.fill("mine");
  await button("Write").click();
  await conflict.getByText("first").waitFor();
  await conflict.getByLabel("Go ahead").check();
  await dialog.getByLabel("Key", { exact: true }).fill("taken/2");
  await button("Write").click();
  await conflict.getByText("second").waitFor();
  await finish("Write anyway");
  expect([(await read("taken/1")).value, (await read("taken/2")).value]).toEqual(["first", "mine"]);
});

test.each<[string, StateChange, StateChange, string]>([
  ["value", { value: "a" }, { value: "news" }, "news"],
  ["counter", { add: 1 }, { add: 41 }, "42"],
  ["set", { elements_add: ["a"] }, { elements_add: ["b"] }, "{a, b}"],
])("a %s that has changed is deleted only after a question", async (type, first, next, text) => {
  const key = `doomed-${type}`;
  await write(key, first);
  const { button, finish, conflict } = await openKey("Delete", key);
  await write(key, next);
  await button("Delete").click();
  await conflict.getByText(text).waitFor();
  // A key that changes all the time can be deleted too.
  await write(key, next);
  await conflict.getByLabel("Go ahead").check();
  await finish("Delete anyway");
  await expect(read(key)).rejects.toThrow("404");
});

test("a change of a counter counts once if it is repeated after a lost answer", async () => {
  await write("orders", { add: 100 });
  const { page, dialog, button, finish } = await openKey("Change", "orders");
  const step = dialog.getByLabel("Number to add");
  const loseAnswer = async (text: string, count: number) => {
    await page.route("**/state/orders", async (route) => {
      await route.fetch();
      await route.fulfill({ status: 504, json: { detail: `no answer to ${text}` } });
    }, { times: 1 });
    await step.fill(text);
    await button("Write").click();
    await dialog.getByText(`no answer to ${text}`).waitFor();
    expect((await read("orders")).count).toBe(count);
  };
  await loseAnswer("5", 105);
  // Another number is another change.
  await loseAnswer("-2", 103);
  await finish("Write");
  expect((await read("orders")).count).toBe(103);
  // So is the same number in another dialog.
  await page.getByRole("button", { name: "Change orders" }).click();
  await step.fill("5");
  await finish("Write");
  expect((await read("orders")).count).toBe(108);
});

test("a counter is not deleted if its count has changed under the same version", async () => {
  const entry = await write("late", { add: 1 });
  const { page, button, conflict } = await openKey("Delete", "late");
  await page.route("**/state/late", (route) => route.fulfill({ json: { ...entry, count: 77 } }));
  await button("Delete").click();
  await conflict.getByText("77").waitFor();
  expect(await read("late")).toEqual(entry);
});

test("Put back shows a write that has arrived since its question", async () => {
  await write("flags/undo", { value: "one" });
  await write("flags/undo", { value: "two" });
  const { page, dialog, button, finish, conflict } = await open("/state?key=flags/undo");
  await page.getByRole("button", { name: "Put back" }).click();
  await dialog.waitFor();
  await write("flags/undo", { value: "three" });
  await button("Put back").click();
  await conflict.getByText("three").waitFor();
  await finish("Put back anyway");
  expect((await read("flags/undo")).value).toBe("one");
});

test("a set has one element a line, and its edit keeps those of other hosts", async () => {
  const { page, dialog, finish } = await open("/state?prefix=cities");
  await page.getByRole("button", { name: "Write a key" }).click();
  await dialog.getByLabel("Key", { exact: true }).fill("cities");
  await dialog.getByLabel("Type").selectOption("set");
  await dialog.getByLabel(/^Elements/).fill("New York, Los Angeles\nOslo\nRome\n");
  await finish("Write");
  expect((await read("cities")).elements).toEqual(["New York, Los Angeles", "Oslo", "Rome"]);
  await page.getByRole("gridcell", { name: '{"New York, Los Angeles", Oslo, Rome}' }).dblclick();
  await dialog.getByLabel(/^Elements/).fill("Rome\nOslo\nSan José");
  await alpha.ask("PUT", pathOf("cities"), { elements_add: ["Bern"], elements_remove: ["Rome"] });
  await finish("Write");
  expect((await read("cities")).elements).toEqual(["Bern", "Oslo", "San José"]);
});

test("an element that a large set does not list is removed by its name", async () => {
  const elements_add = Array.from({ length: kElementsMax }, (_, index) => `e${index}`);
  await alpha.ask("PUT", pathOf("large"), { elements_add });
  await alpha.ask("PUT", pathOf("large"), { elements_add: ["z"] });
  const { dialog, finish } = await openKey("Change", "large");
  await dialog.getByLabel("The set has 1 more element").fill("z");
  await finish("Write");
  expect(await read("large"))
    .toMatchObject({ element_count: kElementsMax, elements: elements_add.sort() });
});

test("reserved keys are not counted, and are listed on request without buttons", async () => {
  // The flags of Consul make one reserved key each. These fill more than one page of the list.
  const values = Object.fromEntries(Array.from({ length: 501 }, (_, index) => [`z${index}`, "7"]));
  await alpha.ask("POST", `${kDemo}/state`, { values, consul_flags: values });
  await alpha.ask("PUT", pathOf("!first"), { value: "sorts before them" });
  const { counters } = await alpha.ask<{ counters: Record<string, number> }>("GET", kDemo);
  const { page, dialog } = await open("/state");
  await page.getByRole("gridcell", { name: "!first", exact: true }).waitFor();
  const count = page.locator(".title [role=status]");
  expect(await page.getByRole("gridcell", { name: ".grapevine/" }).count()).toBe(0);
  await page.getByRole("button", { name: "Show more" }).click();
  await expect.poll(() => count.textContent()).toBe(`${counters["state_keys"]} keys`);
  await page.getByLabel("Keys that start with").fill(".grapevine/");
  await page.getByRole("gridcell", { name: ".grapevine/" }).first().dblclick();
  await dialog.getByLabel("Present content").waitFor();
  expect(await page.getByRole("button", { name: /^(Change|Delete|Write$)/ }).count()).toBe(0);
});
