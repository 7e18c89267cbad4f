// The script time of each frame while the site plays 1,000 members: GRAPEVINE_TIMED=1 npm run e2e-site.
import { expect, test } from "vitest";
import { startBrowser } from "../support/browser.ts";
import { serveSite } from "./file_server.ts";

const kScriptMaxMs = 8;
const kMeasuredMs = 10_000;
/** Rumors begin again and again, so that datagrams are under way all the time. */
const kRumors = Array.from({ length: 30 }, (_, index) => `${2_000 * (index + 1)}:rumor:${index + 1}`).join(";");
const kLinks = {
  rumor: `experiment=rumor&members=1000&k=5&actions=${kRumors}`,
  average: "experiment=average&members=1000&method=push-sum&values=peak",
  sync: "experiment=sync&members=1000",
};
const kScripts = ["FunctionCall", "RunMicrotasks"];

/** An event of Chromium's trace, in microseconds. `tdur` is the processor time of its thread. */
interface TraceEvent { name: string; pid: number; tid: number; ts: number; dur?: number; tdur?: number }

/** For each drawn frame, the processor time of all scripts on the page's thread since the one before, sorted. */
function scriptTimesMs(events: TraceEvent[]): number[] {
  const { pid, tid } = events.find(({ name }) => name === "FireAnimationFrame")!;
  const times: number[] = [];
  let [sum, countedUntil] = [0, 0];
  for (const { name, ts, dur = 0, tdur = dur } of events.filter((each) => each.pid === pid && each.tid === tid)
    .sort((a, b) => a.ts - b.ts)) {
    if (name === "Commit") {
      times.push(sum / 1_000);
      sum = 0;
    }
    // A script can lie within another.
    if (!kScripts.includes(name) || ts < countedUntil) continue;
    sum += tdur;
    countedUntil = ts + dur;
  }
  return times.sort((a, b) => a - b);
}

test.each(Object.entries(kLinks))("a frame of %s takes at most 8 ms of script at p95", async (name, link) => {
  const [browser, site] = await Promise.all([startBrowser(), serveSite()]);
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
    await page.goto(`${site.url}#/lab?${link}`);
    await page.locator(".lab-canvas[data-frame]").waitFor();
    await page.locator(".lab-play").click();
    await browser.startTracing(page, { categories: ["devtools.timeline", "disabled-by-default-devtools.timeline", "v8.execute"] });
    await page.waitForTimeout(kMeasuredMs);
    const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as { traceEvents: TraceEvent[] };
    const times = scriptTimesMs(traceEvents);
    const at = (share: number) => times[Math.ceil(share * times.length) - 1]!;
    console.log(`${name}: ${times.length} frames, script p50 ${at(0.5).toFixed(1)} ms, p95 ${at(0.95).toFixed(1)} ms, `
      + `max ${at(1).toFixed(1)} ms`);
    expect(at(0.5)).toBeGreaterThan(0);
    expect(at(0.95)).toBeLessThanOrEqual(kScriptMaxMs);
  } finally {
    await browser.close();
    site.stop();
  }
});
