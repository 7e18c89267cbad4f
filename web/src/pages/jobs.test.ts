import { expect, test } from "vitest";
import type { Job } from "../daemon/openapi";
import { canRetry, factsText, payloadOf, selectionOf } from "../parts/job_parts";
import { kJobsMax, summaryText } from "./jobs";

const kLacked: Job = { id: "a-1-7", state: "waiting", attempts: 0 };
const kParked: Job = { ...kLacked, state: "parked", attempts: 5, age_ms: 61_000, failure: { error: "", host: "web-1", age_ms: 0 } };

test("a job names the host where it runs, else the one where it has failed", () => {
  expect(factsText(kLacked)).toBe("");
  expect(factsText(kParked)).toBe("1 min old · 5 attempts · failed on web-1");
  expect(factsText({ ...kParked, state: "running", host: "web-2" })).toBe("1 min old · 5 attempts · runs on web-2");
});

test("a payload says whether it is cut, binary, empty or missing", () => {
  const of = (fields: Partial<Job>) => payloadOf({ ...kLacked, ...fields });
  expect(of({ payload: "é", payload_bytes: 2 })).toEqual({ text: "é", note: "" });
  expect(of({ payload: "é", payload_bytes: 3 })).toEqual({ text: "é…", note: "3 B" });
  expect(of({ payload_base64: "/w==", payload_bytes: 1 })).toEqual({ text: "/w==", note: "1 B, in base64" });
  expect(of({ payload_base64: "/w==", payload_bytes: 2 })).toEqual({ text: "/w==…", note: "2 B, in base64" });
  expect(of({ payload: "", payload_bytes: 0 }).note).toBe("empty");
  expect(of({}).note).toBe("not on this host");
});

test("only a job that has failed and does not run can be tried again", () => {
  const jobs: Job[] = [kParked, { ...kLacked, attempts: 1 }, kLacked, { ...kParked, state: "running" }];
  expect(jobs.map(canRetry)).toEqual([true, true, false, false]);
});

test("a deletion names its job, or the number that the reader has seen", () => {
  expect(selectionOf(kParked)).toEqual({ ids: ["a-1-7"] });
  expect(selectionOf(3)).toEqual({ all_parked: true, count_max: 3 });
});

test("the list counts the jobs beyond its limit, and those that were not searched", () => {
  const jobs = Array.from({ length: kJobsMax }, () => kLacked);
  expect(summaryText({ jobs, matching: kJobsMax, lacking: 0, is_catching_up: false }, false)).toBe("100 unfinished jobs.");
  expect(summaryText({ jobs, matching: kJobsMax + 1, lacking: 0, is_catching_up: false }, true))
    .toBe("101 jobs match. 1 of them is not shown; a search narrows the list.");
  expect(summaryText({ jobs: [], matching: 0, lacking: 2_000, is_catching_up: false }, true))
    .toBe("0 jobs match. Not searched: 2,000 jobs that this host does not have in memory.");
  expect(summaryText({ jobs: [], matching: 0, lacking: 0, is_catching_up: true }, false))
    .toBe("0 unfinished jobs. This daemon may not know all jobs yet.");
});
