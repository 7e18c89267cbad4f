// Large overlays of a fake daemon: frame rates of the graph and the table, and a page that cannot
// keep up.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Browser, Page } from "playwright-core";
import type { Client } from "../src/daemon/openapi.ts";
import { closeClean, isTimed, openPage, picture, startBrowser } from "./support/browser.ts";
import { FakeDaemon, madeUpId } from "./support/fake_daemon.ts";
import { pause } from "./support/daemons.ts";

const kFloodItems = 12_000;
/** Frames are counted for this time. */
const kMeasuredMs = 1_500;
/** Share of the frames of an idle page on this machine. */
const kFrameShareMin = 0.9;
const kFrameCostMaxMs = 12.5;

let browser: Browser;
const fakes: FakeDaemon[] = [];

async function fakeOf(count: number): Promise<FakeDaemon> {
  const fake = await new FakeDaemon(count).start();
  fakes.push(fake);
  return fake;
}

beforeAll(async () => {
  browser = await startBrowser();
});

afterAll(async () => {
  await browser?.close();
  fakes.forEach((fake) => fake.stop());
});

interface Frames {
  count: number;
  perSecond: number;
  /** The 95th percentile of the time between two frames. */
  p95_ms: number;
}

/** Counts the frames of the page while it does some work before every frame. */
function framesWhile(page: Page, work: "nothing" | "move the graph" | "scroll the table"): Promise<Frames> {
  return page.evaluate(([what, span]) => new Promise<Frames>((resolve) => {
    const canvas = document.querySelector<HTMLCanvasElement>(".graph canvas");
    const scroller = document.querySelector<HTMLElement>(".long-table .scroller");
    const gaps: number[] = [];
    let before = 0;
    let first = 0;
    let turn = 0;
    const step = (now: number) => {
      if (first === 0) first = now;
      else gaps.push(now - before);
      before = now;
      turn += 1;
      if (what === "move the graph") {
        canvas?.dispatchEvent(new WheelEvent("wheel", { deltaY: turn % 60 < 30 ? -20 : 20, ctrlKey: true, cancelable: true }));
      } else if (what === "scroll the table" && scroller !== null) {
        scroller.scrollTop = (turn * 397) % (scroller.scrollHeight - scroller.clientHeight);
      }
      if (now - first < span) {
        requestAnimationFrame(step);
        return;
      }
      gaps.sort((a, b) => a - b);
      resolve({ count: gaps.length, perSecond: (1_000 * gaps.length) / (now - first),
        p95_ms: gaps[Math.floor(gaps.length * 0.95)] ?? 0 });
    };
    requestAnimationFrame(step);
  }), [work, kMeasuredMs] as const);
}

interface Measured {
  /** Frames during the work, as a share of the frames of an idle page (at most 60). */
  share: number;
  /** Processor time of the page's main thread per frame; other programs do not change it. */
  mainThreadMs: number;
}

/**
 * Compares with an idle page, because other programs slow down both. The best of three attempts
 * counts.
 */
async function measure(page: Page, work: "move the graph" | "scroll the table"): Promise<Measured> {
  const inspector = await page.context().newCDPSession(page);
  await inspector.send("Performance.enable", { timeDomain: "threadTicks" });
  const busySeconds = async () => (await inspector.send("Performance.getMetrics")).metrics
    .find((metric) => metric.name === "TaskDuration")?.value ?? NaN;
  const best = { share: 0, mainThreadMs: Infinity };
  for (let attempt = 0; attempt < 3 && best.share < kFrameShareMin; attempt += 1) {
    const idle = await framesWhile(page, "nothing");
    const before = await busySeconds();
    const busy = await framesWhile(page, work);
    const perFrame = (1_000 * ((await busySeconds()) - before)) / busy.count;
    console.log(`${work}: ${busy.perSecond.toFixed(1)} frames/s (p95 ${busy.p95_ms.toFixed(1)} ms), ` +
      `main thread ${perFrame.toFixed(1)} ms of processor time per frame; idle ${idle.perSecond.toFixed(1)} frames/s`);
    best.share = Math.max(best.share, busy.perSecond / Math.min(60, idle.perSecond));
    best.mainThreadMs = Math.min(best.mainThreadMs, perFrame);
  }
  return best;
}

/**
 * Expects the full frame rate. On a busy machine, a frame must need less than three quarters of its
 * 16.7 ms. Without `isTimed` it only does the work.
 */
async function expectFullRate(page: Page, work: "move the graph" | "scroll the table"): Promise<void> {
  if (!isTimed) {
    await framesWhile(page, work);
    return;
  }
  const { share, mainThreadMs } = await measure(page, work);
  if (share < kFrameShareMin) expect(mainThreadMs).toBeLessThan(kFrameCostMaxMs);
}

test("1,000 members are drawn while the picture moves", async () => {
  const fake = await fakeOf(1_000);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/gossip");
  await seen.page.getByText(/9\d\d alive/).waitFor();
  const started = Date.now();
  if (isTimed) await pause(2_000); // The layout needs 160 steps of some milliseconds.
  await seen.page.locator(".graph-card").scrollIntoViewIfNeeded();
  await picture(seen.page, "overview-1000");
  await expectFullRate(seen.page, "move the graph");
  console.log(`measured ${Date.now() - started} ms after the members were there`);
  await seen.page.getByLabel("Grouped by").selectOption("distance");
  await picture(seen.page, "overview-distance", 300);
  await closeClean(seen);
});

test("10,000 rows scroll, and few of them are elements", async () => {
  const fake = await fakeOf(10_000);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/members");
  await seen.page.getByText("10,000 members").waitFor();
  await picture(seen.page, "members-10000");
  await expectFullRate(seen.page, "scroll the table");
  expect(await seen.page.locator(".long-table .line").count()).toBeLessThan(90);
  await seen.page.getByLabel("Search").fill("ams-00096");
  await seen.page.getByText("1 of 10,000 members").waitFor();
  await seen.page.getByLabel("Search").fill("");
  await seen.page.getByLabel("Status").selectOption("suspect");
  await seen.page.getByText(/^10\d of 10,000 members/).waitFor();
  await seen.page.getByRole("button", { name: "Round trip" }).click();
  await seen.page.getByLabel("Rows of Members").focus();
  await seen.page.keyboard.press("End");
  await seen.page.keyboard.press("Enter");
  await expect.poll(() => seen.page.url()).toMatch(/members\/[0-9a-f]{16}$/);
  await closeClean(seen);
});

test("an event that went to 500 members is replayed as rings around its publisher @smoke", async () => {
  const fake = await fakeOf(500);
  const seen = await openPage(browser, fake.server.url, "made.up", `#/o/big/events?follow=${madeUpId(0)}/1/1`);
  const { page } = seen;
  await page.getByText("500 members within").waitFor();
  await page.getByText("1 member: gone").waitFor();
  await page.getByLabel("Time").fill("620");
  await picture(page, "event-500");
  expect(await page.textContent(".player output")).toMatch(/of 500 members/);
  await closeClean(seen);
});

test("a page that cannot keep up drops items and reports it", async () => {
  const fake = await fakeOf(20);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/events");
  await seen.page.getByText("No events yet").waitFor();
  await fake.subscribed("events");
  // The page draws no frame until it has parsed the last item.
  await seen.page.evaluate((last) => {
    const [parse, request] = [JSON.parse, window.requestAnimationFrame.bind(window)];
    const held: FrameRequestCallback[] = [];
    window.requestAnimationFrame = (callback) => -held.push(callback);
    JSON.parse = (text: string): unknown => {
      if (text.includes(last)) {
        window.requestAnimationFrame = request;
        held.splice(0).forEach((callback) => request(callback));
      }
      return parse(text);
    };
  }, `"e${kFloodItems}"`);
  for (let sequence = 1; sequence <= kFloodItems; sequence += 1) {
    fake.send({ type: "event", id: `e${sequence}`, publisher: madeUpId(1), epoch: 1, sequence,
      published_at_ms: Date.now(), topic: "flood", payload: "x" });
  }
  // A full queue drops a tenth.
  await seen.page.getByText(/(4,[5-9]\d\d|5,000) events/).waitFor();
  await seen.page.locator(".tail").getByText(/dropped|could not/).or(seen.page.getByText(/could not keep up/)).first().waitFor();
  await seen.close();
  expect(seen.errors).toEqual([]);
});

test("lists that are too long say what they leave out, and the texts of users stay text", async () => {
  const fake = await fakeOf(3);
  const [text, now] = ["<b>bold</b>", Date.now()];
  fake.trouble = {
    is_ok: false, problem_count: 2,
    problems: [{ id: "a", kind: "condition", severity: "error", text, reason: text, cure: text, since_ms: now, is_dismissable: false,
      count: 2, details: [{ host: text, host_id: "a", reason: text, since_ms: now }], consequences: [{ text, severity: "error" }] }],
    services: Array.from({ length: 13 }, (_, index) => ({ name: `s${index}`, state: index === 9 ? "down" : "ok", needs: 0,
      available: 25, starting: 0, drained: 0, failing: 0, crashed: 0, flapping: 0, lost: 0 })),
  };
  fake.history = { is_cut: true, entries: Array.from({ length: 11 }, (_, index) => ({
    at_ms: now - index, last_at_ms: now - index,
    kind: "member", event: "died", severity: "error", host: "a", text, reason: text, count: 1 })) };
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big");
  const { page } = seen;
  await page.getByText("1 more problem is not listed.").waitFor();
  await page.getByRole("button", { name: "Details" }).click();
  await page.getByRole("list").getByText("and 1 more", { exact: true }).waitFor();
  const tiles = page.getByRole("region", { name: "Services" });
  await tiles.getByRole("link", { name: "All 13 services" }).waitFor();
  const names = await tiles.getByRole("listitem").getByRole("link").allTextContents();
  expect([names.length, names[0]]).toEqual([12, "s9"]);
  await page.getByRole("button", { name: "Show 1 more" }).click();
  const older = page.waitForRequest(new RegExp(`history.*until_ms=${now - 10}`));
  await page.getByRole("button", { name: "Show older ones" }).click();
  await older;
  expect(await page.locator("main b").count()).toBe(0);
  await closeClean(seen);
});

test("a service lists ten outages, its incident, and the time that is unknown", async () => {
  const fake = await fakeOf(3);
  const now = Date.now();
  const ago = (hours: number) => now - hours * 3_600_000;
  fake.trouble = {
    is_ok: false, problem_count: 1,
    problems: [{ id: "short:web", kind: "service_short", severity: "error", text: "web is short", reason: "", cure: "", since_ms: now,
      service: "web", is_dismissable: false, is_due: true, count: 0, details: [], consequences: [] }],
    services: [{ name: "web", state: "short", needs: 2, available: 1, starting: 0, drained: 0, failing: 0, crashed: 0, flapping: 0, lost: 0 }],
  };
  fake.history = { entries: [{ at_ms: now, last_at_ms: now, kind: "incident", event: "opened", severity: "error", host: "", text: "began", count: 1 }] };
  for (let hour = 1; hour <= 11; hour += 1) {
    fake.rows.push([ago(hour), ago(hour), "up", "web"], [ago(hour + 0.25), ago(hour + 0.25), "down", "web"]);
  }
  fake.rows.push([ago(18), ago(15), "stopped", ""]);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/services/web");
  const { page } = seen;
  const strip = page.getByRole("img", { name: "11 outages, 2 h 45 min; 3 h unknown" });
  const drawnAt = (hours: number) => strip.evaluate((svg, x) => [...svg.querySelectorAll("path")]
    .filter((path) => path.isPointInFill(new DOMPoint(x, 2))).map((path) => path.getAttribute("class")), 1_000 * (1 - hours / 24));
  expect([await drawnAt(20), await drawnAt(16), await drawnAt(5.15)]).toEqual([["up"], [], ["down"]]);
  await page.getByText("and 1 earlier outage").waitFor();
  await page.getByText("alert due").waitFor();
  await page.locator(".timeline").getByText("Incidents").waitFor();
  await closeClean(seen);
});

test("while the daemon is stopped, pages open that were not open before", async () => {
  const fake = await fakeOf(3);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/gossip");
  const { page } = seen;
  await page.getByText("3 alive").waitFor();
  fake.stop();
  await page.getByText("The daemon has not answered since").waitFor();
  await page.getByRole("link", { name: "Members", exact: true }).click();
  await page.getByRole("row", { name: /cph-00001/ }).waitFor();
  for (const [link, name] of [["Services", "Services"], ["Key-value store", "Key-value store"], ["Overlays", "Overlays"]] as const) {
    await page.getByRole("link", { name: link, exact: true }).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
  }
  await seen.close();
});

test("of 101 programs, the page Events shows the worst 100", async () => {
  const fake = await fakeOf(3);
  fake.clients = Array.from({ length: 101 }, (_, index) => ({ kind: "session", pid: index + 1, user: 0, is_dashboard: false,
    topics: ["orders.*"], prefixes: [], behind_items: 0, behind_ms: 0, missed_events: 0,
    reports_progress: true }));
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/events");
  await seen.page.getByText("These are the worst 100 of 101 programs.").waitFor();
  expect(await seen.page.locator(".clients tbody tr").count()).toBe(100);
  await closeClean(seen);
});

test("a silent subscriber has an unknown backlog, and a disconnected one its reason", async () => {
  const fake = await fakeOf(3);
  const client: Client = { kind: "session", is_dashboard: false, topics: ["orders.*"], prefixes: [],
    behind_items: 0, behind_ms: 0, missed_events: 0, reports_progress: false };
  fake.clients = [
    { ...client, pid: 1, behind_items: 9, ended_ms: 120_000, reason: "not_reading" },
    { ...client, pid: 2 },
  ];
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/events");
  const textOf = (name: string) => seen.page.getByRole("row", { name }).textContent();
  expect(await textOf("process 1")).toContain("disconnected 2 min ago, because it did not read");
  expect(await textOf("process 2")).toBe("process 2 (session)noneunknownorders.*");
  await picture(seen.page, "clients-disconnected", 0, { fullPage: true });
  await closeClean(seen);
});

test("a gossiperl overlay offers no Forget, which its daemon would refuse", async () => {
  const fake = await fakeOf(20);
  fake.overlay.protocol = "gossiperl";
  const dead = fake.members.find(({ status }) => status === "dead")!;
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big");
  await seen.page.getByText("Nothing is recorded for this time.").waitFor();
  await seen.page.goto(`${fake.server.url}/ui/#/o/big/members/${dead.id}`);
  await seen.page.getByRole("heading", { name: "Facts" }).waitFor();
  expect(await seen.page.getByRole("button", { name: "Forget" }).count()).toBe(0);
  await closeClean(seen);
});

test("a gossiperl overlay lists deaths and returns from the stream", async () => {
  const fake = await fakeOf(20);
  fake.overlay.protocol = "gossiperl";
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big");
  await seen.page.getByRole("heading", { name: "big", level: 1 }).waitFor();
  await fake.subscribed("members");
  const changes = seen.page.getByRole("region", { name: "History" }).getByRole("link");
  const member = fake.members[5];
  fake.send({ type: "members", kind: "died", members: [{ ...member, status: "dead" }] });
  await changes.getByText("died").waitFor();
  fake.send({ type: "member", kind: "returned", member });
  await changes.getByText("returned").waitFor();
  await closeClean(seen);
});

test("a missed item is reported, and the members are loaded again", async () => {
  const fake = await fakeOf(20);
  const seen = await openPage(browser, fake.server.url, "made.up", "#/o/big/gossip");
  await seen.page.getByText(/\d+ alive/).first().waitFor();
  await fake.subscribed("members");
  const first = fake.members[3];
  if (first !== undefined) first.status = "dead";
  fake.send({ type: "missed", reason: "overrun", missed: 42 });
  await seen.page.getByText("42 items were dropped").waitFor();
  await seen.page.getByText("1 dead").or(seen.page.getByText("2 dead")).first().waitFor();
  await picture(seen.page, "missed");
  await seen.page.getByRole("button", { name: "Hide" }).click();
  await seen.page.getByText("42 items were dropped").waitFor({ state: "detached" });
  await closeClean(seen);
});
