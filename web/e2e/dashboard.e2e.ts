// The dashboard with real daemons: it shows every change soon.
import type { Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { Bed } from "./support/bed.ts";
import { closeClean, isTimed, openPage, picture, type Seen } from "./support/browser.ts";
import { kPatienceMs, type Daemon } from "./support/daemons.ts";
import { pageOf } from "./support/page_server.ts";

/** The documented limit: from the daemon to the screen. */
const kSeenWithinMs = 200;
/** The page asks for the status at most once a second. */
const kDeathSeenWithinMs = 2_000;

let alpha: Daemon;
let beta: Daemon;
const bed = new Bed(async (daemons) => {
  [alpha, beta] = await daemons.group(["alpha", "beta", "gamma", "delta", "epsilon"]) as [Daemon, Daemon];
});

const open = (hash: string, refusals?: string[]): Promise<Seen> =>
  openPage(bed.browser, bed.server.url, alpha.token, hash, {}, refusals);

/** Records when the daemon has seen each item. It must run before the page opens its stream. */
async function noteItems(page: Page): Promise<void> {
  await page.addInitScript(() => {
    const noted: { text: string; seen_at_ms: number }[] = [];
    Object.assign(window, { noted });
    const Original = window.WebSocket;
    window.WebSocket = class extends Original {
      constructor(address: string | URL, protocols?: string | string[]) {
        super(address, protocols);
        this.addEventListener("message", (message) => {
          const text = String(message.data);
          const seen = (JSON.parse(text) as { seen_at_ms?: number }).seen_at_ms;
          if (seen !== undefined) noted.push({ text, seen_at_ms: seen });
        });
      }
    };
  });
  await page.reload();
}

/** Milliseconds from an item with `words` in the daemon to the frame with `shown` in `selector`. */
function delayOf(page: Page, selector: string, shown: string, words: string[]): Promise<number> {
  return page.evaluate(([wanted, part, texts, limitMs]) => new Promise<number>((resolve, reject) => {
    const { noted } = window as unknown as { noted: { text: string; seen_at_ms: number }[] };
    const end = Date.now() + limitMs;
    const look = () => {
      if (![...document.querySelectorAll(wanted)].some((each) => each.textContent.includes(part))) {
        if (Date.now() > end) reject(new Error(`${part} never came`));
        else requestAnimationFrame(look);
        return;
      }
      // The next frame has painted the change of the document.
      requestAnimationFrame(() => requestAnimationFrame(() => {
        const item = noted.reverse().find((each) => texts.every((text) => each.text.includes(text)));
        if (item === undefined) reject(new Error("it is shown, but there was no item"));
        else resolve(Date.now() - item.seen_at_ms);
      }));
    };
    look();
  }), [selector, shown, words, kPatienceMs] as const);
}

test("an event published at another member appears on the page", async () => {
  const seen = await open("#/o/demo/events");
  await noteItems(seen.page);
  await seen.page.getByRole("heading", { name: "Events" }).waitFor();
  await seen.page.getByText("No events yet").waitFor();
  const delays: number[] = [];
  for (let index = 0; index < 5; index += 1) {
    const topic = `claim.${index}`;
    await beta.ask("POST", "/v1/overlays/demo/events", { topic, payload: "seen soon", trace: true });
    delays.push(await delayOf(seen.page, "[role=gridcell]", topic, [`"topic":"${topic}"`]));
  }
  console.log(`from an event in the daemon to its frame: ${delays.join(", ")} ms`);
  // The median, because the machine can be busy for a moment.
  if (isTimed) expect([...delays].sort((a, b) => a - b)[2]).toBeLessThan(kSeenWithinMs);
  await closeClean(seen);
});

test("an event published on the page comes back, and can be followed @smoke", async () => {
  const seen = await open("#/o/demo/events");
  const { page } = seen;
  await page.getByLabel("Topic", { exact: true }).fill("page.says");
  await page.getByLabel("Payload").first().fill("hello to all");
  await page.getByRole("button", { name: "Publish", exact: true }).click();
  await page.getByRole("gridcell", { name: "hello to all" }).waitFor();
  for (const daemon of bed.daemons.all) {
    await expect.poll(async () => JSON.stringify(await daemon.ask("GET", "/v1/overlays/demo/events?from=oldest")))
      .toContain("hello to all");
  }
  await page.getByRole("link", { name: "Follow it" }).click();
  await page.getByText("Reached").waitFor();
  expect(await page.textContent(".trace")).toMatch(/5 members within/);
  await page.locator(".player").getByRole("button", { name: /Pause|Replay/ }).waitFor();
  await page.getByLabel("Time").focus();
  await page.keyboard.press("Home");
  await expect.poll(() => page.textContent(".player output")).toMatch(/by 1 of 5 members/);
  await page.keyboard.press("End");
  await expect.poll(() => page.textContent(".player output")).toMatch(/by 5 of 5 members/);
  await picture(page, "event-followed");
  await page.getByRole("button", { name: "Close", exact: true }).first().click();
  await page.getByLabel("Rows of Events").focus();
  await page.keyboard.press("End");
  await page.keyboard.press("Enter");
  await page.getByLabel("The chosen event").waitFor();
  await picture(page, "events");
  await closeClean(seen);
});

test("the events stay at their end under a flood, until the reader scrolls up", async () => {
  const seen = await open("#/o/demo/events");
  const { page } = seen;
  const rows = page.getByLabel("Rows of Events");
  const publish = (payload: string) => alpha.ask("POST", "/v1/overlays/demo/events", { topic: "flood", payload });
  const flood = async (name: string) => {
    for (let round = 0; round < 6; round++) {
      await Promise.all(Array.from({ length: 10 }, (_, each) => publish(`${name} ${round} ${each}`)));
    }
    await publish(`${name} ends`);
    await page.getByRole("gridcell", { name: `${name} ends` }).waitFor();
    await expect.poll(() => rows.evaluate((all) => all.scrollHeight - all.scrollTop - all.clientHeight)).toBeLessThan(2);
  };
  // Under a flood, the event of the last scrolling arrives when further rows are drawn already.
  await rows.evaluate((element) => {
    new MutationObserver(() => element.dispatchEvent(new Event("scroll")))
      .observe(element, { subtree: true, childList: true, attributes: true });
  });
  await publish("before the flood");
  await page.getByRole("gridcell", { name: "before the flood" }).waitFor();
  await flood("first");
  await rows.evaluate((element) => { element.scrollTop = 0; });
  const count = () => page.getByRole("grid", { name: "Events" }).getAttribute("aria-rowcount").then(Number);
  const countBefore = await count();
  await publish("unseen");
  await expect.poll(count).toBeGreaterThan(countBefore);
  expect(await rows.evaluate((element) => element.scrollTop)).toBe(0);
  await rows.evaluate((element) => { element.scrollTop = element.scrollHeight; });
  await flood("second");
  await closeClean(seen);
});

test("only topics that fit the pattern are shown", async () => {
  for (const topic of ["claim.fits", "other"]) await beta.ask("POST", "/v1/overlays/demo/events", { topic, payload: "x" });
  const seen = await open("#/o/demo/events");
  await seen.page.getByRole("gridcell", { name: "other", exact: true }).waitFor();
  await seen.page.getByLabel("Topics").fill("claim.*");
  await seen.page.getByRole("button", { name: "Show", exact: true }).click();
  await seen.page.getByRole("gridcell", { name: "other", exact: true }).waitFor({ state: "detached" });
  await seen.page.getByRole("gridcell", { name: "claim.fits", exact: true }).waitFor();
  expect(seen.page.url()).toMatch(/events\?topic=claim\.\*$/);
  await closeClean(seen);
});

test("the shared map is browsed, written and deleted @smoke", async () => {
  const seen = await open("#/o/demo/state");
  const { page } = seen;
  await beta.ask("PUT", "/v1/overlays/demo/state/app%2Fhits", { add: 3 });
  await page.getByRole("gridcell", { name: "app/hits", exact: true }).waitFor();
  await page.getByRole("button", { name: "Write a key …" }).click();
  await page.getByLabel("Key", { exact: true }).fill("app/color");
  await page.getByLabel("Value", { exact: true }).fill("green");
  await page.getByRole("button", { name: "Write", exact: true }).click();
  await page.getByRole("gridcell", { name: "green" }).waitFor();
  await picture(page, "state");
  await page.getByRole("button", { name: "Delete app/color" }).click();
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("button", { name: "Delete app/color" }).click();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await page.getByText("app/color is deleted.").waitFor();
  await page.getByRole("gridcell", { name: "app/color", exact: true }).waitFor({ state: "detached" });
  await closeClean(seen);
});

test("aggregates, queries and SQL answer @smoke", async () => {
  const seen = await open("#/o/demo/aggregates", ["/topology", "/sql"]);
  const { page } = seen;
  await page.getByLabel("Name", { exact: true }).fill("members");
  await page.getByLabel("By label").fill("rack");
  await page.getByRole("button", { name: "Define", exact: true }).click();
  await page.getByRole("cell", { name: "r1" }).waitFor();
  await picture(page, "aggregates");
  await page.getByRole("link", { name: "Queries" }).click();
  await page.getByRole("button", { name: "Ask", exact: true }).click();
  await page.getByText("all members answered").waitFor();
  await picture(page, "queries");
  await page.getByRole("link", { name: "SQL" }).click();
  await page.getByRole("button", { name: "Members by status" }).click();
  await page.getByRole("cell", { name: "alive" }).waitFor();
  await page.getByLabel("One SELECT over members").fill("drop table members");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.locator(".problem", { hasText: "SELECT" }).waitFor();
  await picture(page, "sql");
  await closeClean(seen);
});

test("a record that is set is on the page of the member", async () => {
  const seen = await open("#/o/demo/members/beta");
  const { page } = seen;
  await page.getByRole("heading", { name: "beta" }).waitFor();
  await beta.ask("PUT", "/v1/overlays/demo/record/version", { value: "12" });
  await page.getByRole("row", { name: "version 12" }).waitFor();
  await page.getByText("by coordinates").or(page.getByText("measured")).first().waitFor();
  await picture(page, "member");
  await page.goto(`${bed.server.url}/ui/#/o/demo/members/alpha`);
  await page.getByRole("button", { name: "Set a key …" }).click();
  await page.getByLabel("Key", { exact: true }).fill("role");
  await page.getByLabel("Value").fill("teacher");
  await page.getByRole("button", { name: "Set", exact: true }).click();
  await page.getByRole("row", { name: /role teacher/ }).waitFor();
  await closeClean(seen);
});

test("a value that is too long is not cut, and its error stands in the dialog", async () => {
  const seen = await open("#/o/demo/gossip", ["/topology", "/record/long"]);
  const dialog = seen.page.getByRole("dialog");
  await seen.page.getByRole("button", { name: "Set record …" }).click();
  await dialog.getByLabel("Key").fill("long");
  await dialog.getByLabel("Value").focus();
  await seen.page.keyboard.insertText("v".repeat(769));
  await dialog.getByRole("button", { name: "Set", exact: true }).click();
  await dialog.getByRole("alert").getByText("768").waitFor();
  expect(await dialog.getByLabel("Value").inputValue()).toHaveLength(769);
  await closeClean(seen);
});

test("a gossiperl overlay has an overview without a verdict", async () => {
  const old = await bed.daemons.start("old", ["--overlay", "old", "--protocol", "gossiperl", "--symmetric-key", "key", "--secret", "s"]);
  const server = await pageOf(old.url);
  onTestFinished(() => server.stop());
  const seen = await openPage(bed.browser, server.url, old.token, "#/o/old");
  await seen.page.getByText("Nothing is recorded for this time.").waitFor();
  expect(await seen.page.locator("main").getByText(/Loading/).or(seen.page.locator(".problem:visible")).allTextContents()).toEqual([]);
  await picture(seen.page, "gossiperl");
  await seen.page.getByRole("link", { name: "Gossip", exact: true }).click();
  await seen.page.getByText("1 alive").waitFor();
  await seen.page.getByRole("region", { name: "This member", exact: true }).waitFor();
  await closeClean(seen);
});

test("an invitation is shown as text and as a QR code", async () => {
  const seen = await open("#/o/demo/gossip");
  const { page } = seen;
  await page.getByRole("button", { name: "Invite …" }).click();
  await page.getByRole("button", { name: "Create the invitation" }).click();
  await page.getByRole("img", { name: "The invitation as a QR code" }).waitFor();
  expect(await page.getByLabel("Invitation", { exact: true }).inputValue()).toMatch(/^gvs\.[\w-]+\.gv1\./);
  await picture(page, "invitation");
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await closeClean(seen);
});

test("an overlay is created and left, after a question", async () => {
  const seen = await open("#/");
  const { page } = seen;
  await page.getByRole("heading", { name: "demo" }).waitFor();
  await page.getByRole("button", { name: "Create an overlay …" }).click();
  await page.getByLabel("Name", { exact: true }).fill("second");
  await page.getByLabel("Address for UDP").fill("127.0.0.1:0");
  await page.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByRole("heading", { name: "second" }).waitFor();
  expect(await page.getByRole("button", { name: "Leave …" }).count()).toBe(0);
  await page.getByRole("link", { name: "Gossip", exact: true }).click();
  await page.getByRole("button", { name: "Leave …" }).click();
  await page.getByRole("button", { name: "Cancel" }).click();
  expect((await alpha.ask<{ state: string }>("GET", "/v1/overlays/second")).state).toBe("running");
  await page.getByRole("button", { name: "Leave …" }).click();
  await page.getByRole("button", { name: "Leave", exact: true }).click();
  await page.getByText("This daemon has left second. It joins again").waitFor();
  await page.getByRole("link", { name: "Overlays" }).click();
  await page.getByRole("heading", { name: "second" }).waitFor();
  await picture(page, "overlays");
  await closeClean(seen);
});

test("a service that is missed can be retired from its card", async () => {
  await alpha.ask("PUT", "/v1/overlays/demo/services/old-shop", { needs: 1 });
  const seen = await open("#/o/demo");
  const { page } = seen;
  await page.getByRole("region", { name: "Services" }).getByText("old-shop").waitFor();
  await expect.poll(async () => JSON.stringify(await beta.ask("GET", "/v1/overlays/demo/status"))).toContain('"needs":1');
  await alpha.ask("DELETE", "/v1/overlays/demo/services/old-shop");
  await page.getByRole("button", { name: "Retire …" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Retire" }).click();
  await page.getByRole("heading", { name: "All is well in demo" }).waitFor();
  await closeClean(seen);
});

test("a killed member is soon shown as dead, and can be forgotten", async () => {
  const seen = await open("#/o/demo");
  const { page } = seen;
  await noteItems(page);
  await page.getByRole("heading", { name: "demo" }).waitFor();
  await page.getByText("5 of 5").waitFor();
  const gamma = bed.daemons.all.find((daemon) => daemon.name === "gamma");
  gamma?.kill();
  const delay = await delayOf(page, ".fault h3", "gamma", ['"kind":"died"', '"gamma"']);
  console.log(`from a death in the daemon to its frame: ${delay} ms`);
  if (isTimed) expect(delay).toBeLessThan(kDeathSeenWithinMs);
  await page.getByRole("button", { name: "Retire …" }).waitFor();
  await picture(page, "overview");
  await page.getByRole("link", { name: "Gossip", exact: true }).click();
  await page.getByText("1 dead").waitFor();
  await page.getByText("no view differed").waitFor();
  await picture(page, "gossip");
  await page.getByRole("link", { name: "Overview" }).click();
  await page.getByRole("region", { name: "History" }).getByRole("link", { name: "gamma died" }).click();
  await page.getByRole("button", { name: "Forget …" }).click();
  expect(await page.getByRole("dialog").textContent()).toMatch(/All hosts forget gamma .* warning/);
  await page.getByRole("button", { name: "Forget", exact: true }).click();
  await page.getByText("gamma is forgotten.").waitFor();
  for (const part of ["members", "status"]) {
    const load = async () => JSON.stringify(await beta.ask("GET", `/v1/overlays/demo/${part}`));
    await expect.poll(load).not.toContain("gamma");
  }
  await closeClean(seen);
});
