import { afterEach, expect, test, vi } from "vitest";
import { repeat } from "./presence";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("a hidden tab gives up its request, asks at once, and then only every ten seconds", async () => {
  const page = Object.assign(new EventTarget(), { hidden: false });
  vi.stubGlobal("document", page);
  vi.useFakeTimers();
  const runs: AbortSignal[] = [];
  const stop = repeat((signal) => Promise.resolve(void runs.push(signal)));
  const countAfter = async (ms: number) => (await vi.advanceTimersByTimeAsync(ms), runs.length);
  expect([await countAfter(999), await countAfter(1)]).toEqual([1, 2]);
  page.hidden = true;
  page.dispatchEvent(new Event("visibilitychange"));
  expect(runs.map(({ aborted }) => aborted)).toEqual([true, true, false]);
  expect([await countAfter(9_999), await countAfter(1)]).toEqual([3, 4]);
  stop();
  expect(await countAfter(60_000)).toBe(4);
});
