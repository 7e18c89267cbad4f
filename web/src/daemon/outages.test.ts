import { expect, test } from "vitest";
import { availabilityOf, kChangesMax, outageLogOf, type Change, type Period } from "./outages";

const change = (event: Change["event"], at_ms: number, last_at_ms = at_ms): Change => ({ event, at_ms, last_at_ms, service: "web" });
const textOf = (periods: Period[]) => periods.map(({ from_ms, to_ms }) => `${from_ms}-${to_ms}`).join(" ");

/** The time from 100 to 200. */
function strip(changes: Change[], complete_since_ms = 1, trouble_ms?: number, service = "web") {
  const log = outageLogOf(changes.reverse(), complete_since_ms, 200);
  const { up, down, outages } = availabilityOf(log, service, 100, trouble_ms);
  return { up: textOf(up), down: textOf(down), lengths: outages.map((each) => `${each.seen_ms}${each.isPartlyUnknown ? "+" : ""}`) };
}

test("an outage lasts from down to up, or until now", () => {
  expect(strip([change("down", 110), change("up", 120), change("down", 180)], 1, 105))
    .toEqual({ up: "100-110 120-180", down: "110-120 180-200", lengths: ["20", "10"] });
});

test("an outage belongs to one service", () => {
  expect(strip([change("down", 110)], 1, undefined, "db")).toEqual({ up: "100-200", down: "", lengths: [] });
});

test("an outage that began before the strip has its whole length", () => {
  expect(strip([change("down", 10), change("up", 20), change("down", 50), change("up", 120)]))
    .toEqual({ up: "120-200", down: "100-120", lengths: ["70"] });
});

test("time before the history, without the daemon, or in isolation is unknown", () => {
  const changes = [change("stopped", 120, 130), change("opened", 140), change("vanished", 145, 150), change("closed", 160), change("opened", 190)];
  expect(strip(changes, 110).up).toBe("110-120 130-140 160-190");
});

test("unknown time does not count as part of an outage", () => {
  expect(strip([change("down", 110), change("stopped", 120, 150), change("up", 155)]))
    .toEqual({ up: "100-110 155-200", down: "110-120 150-155", lengths: ["15+"] });
});

test("an outage whose start has expired is not shown as available", () => {
  expect(strip([change("up", 150)], 120)).toEqual({ up: "150-200", down: "120-150", lengths: ["30+"] });
  expect(strip([], 120, 0)).toEqual({ up: "", down: "", lengths: ["0+"] });
});

test("an outage that is not recorded yet leaves the time before it as it was", () => {
  expect(strip([], 1, 198).up).toBe("100-198");
});

test("the time before the oldest change that fits is unknown", () => {
  const changes = (count: number) => Array.from({ length: count }, () => change("down", 150));
  expect(strip(changes(kChangesMax), 1, undefined, "db").up).toBe("100-200");
  expect(strip(changes(kChangesMax + 1), 1, undefined, "db").up).toBe("150-200");
});
