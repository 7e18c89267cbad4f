import { expect, test } from "vitest";
import { marksOf } from "../charts/timeline";
import { lengthText } from "../common/words";
import type { HistoryEntry, InstanceState, OverlayProblem, ServiceInstance } from "../daemon/openapi";
import { remarkOf } from "../parts/history_card";
import { addressText } from "../parts/instance_parts";
import { causeAddress } from "../parts/problems";
import { shownStatus } from "../parts/services_card";
import { commonPairs, instanceRows } from "./service";
import { serviceRows } from "./services";

function entry(at_ms: number, more: Partial<HistoryEntry> = {}): HistoryEntry {
  return { at_ms, last_at_ms: at_ms, count: 1, kind: "member", event: "joined", severity: "info", host: "a", text: "", ...more };
}

test("marks that would overlap become one, with the shape of the worst", () => {
  const marks = marksOf([entry(900), entry(102), entry(101, { event: "died", severity: "error" }), entry(100)], (at_ms) => at_ms);
  expect(marks.map(({ x, count, entry }) => [x, count, entry.event])).toEqual([[100, 3, "died"], [900, 1, "joined"]]);
});

test("an entry of the history says its cause, its folded changes, and how long the daemon was away", () => {
  expect(remarkOf(entry(0))).toBe("");
  expect(remarkOf(entry(0, { kind: "reconfiguration", reason: "db-1 is dead" }))).toBe("because db-1 is dead");
  expect(remarkOf(entry(0, { reason: "locked", count: 14 }))).toMatch(/^locked · 14 changes until \d+ \w+, \d\d:\d\d:00 \w+/);
  expect(remarkOf(entry(0, { kind: "away", last_at_ms: 300_000 }))).toMatch(/^5 min, until /);
  expect(remarkOf(entry(0, { kind: "away", event: "vanished", last_at_ms: 300_000 }))).toMatch(/^at most 5 min/);
});

test("a problem leads to its service, its host, or the members of its zone", () => {
  const problem: OverlayProblem = { id: "", kind: "condition", severity: "error", text: "", reason: "", cure: "", since_ms: 0,
    is_dismissable: false, count: 1, details: [{ host: "a", host_id: "a1", reason: "", since_ms: 0 }], consequences: [] };
  expect(causeAddress("o", problem)).toBe("#/o/o/members/a1");
  expect(causeAddress("o", { ...problem, id: "condition:group_backlog:mail" })).toBe("#/o/o/events");
  for (const id of ["condition:group_job_failing:mail", "condition:group_job_slow:mail"]) {
    expect(causeAddress("o", { ...problem, id })).toBe("#/o/o/events/mail");
  }
  expect(causeAddress("o", { ...problem, kind: "service_failing", service: "web" })).toBe("#/o/o/services/web");
  expect(causeAddress("o", { ...problem, kind: "member_dead", details: [...problem.details, ...problem.details] }))
    .toBe("#/o/o/members?sort=status");
  expect(causeAddress("o", { ...problem, kind: "zone_unreachable", zone: "a&b" })).toBe("#/o/o/members?zone=a%26b");
});

test("services are searched by name and tag, and sorted with the worst first", () => {
  const service = (name: string, state: "ok" | "down", ...tags: string[]) =>
    ({ name, state, tags, needs: 0, available: 0, starting: 0, drained: 0, failing: 0, crashed: 0, flapping: 0, lost: 0 });
  const services = [service("web", "ok", "blue"), service("api", "ok"), service("job", "down", "blue")];
  const namesOf = (text: string, key: "name" | "state", isDown = false) =>
    serviceRows(services, text, { key, isDown }).map(({ name }) => name);
  expect(namesOf("", "name")).toEqual(["api", "job", "web"]);
  expect(namesOf("", "state")).toEqual(["job", "api", "web"]);
  expect(namesOf("BLUE", "name", true)).toEqual(["web", "job"]);
});

test("broken instances come first, also if they are no longer registered", () => {
  const instance = (host: string, state: InstanceState["state"]) => ({ host, host_id: host, instance: "web", state, since_ms: 0 });
  const rows = instanceRows([instance("a", "passing"), instance("b", "drained"), instance("c", "crashed")], []);
  expect(rows.map(({ host }) => host)).toEqual(["c", "b", "a"]);
});

test("of 13 pairs of metadata, a rare one is left out", () => {
  const rows = Array.from({ length: 12 }, (_, index) => {
    const metadata: ServiceInstance["metadata"] = { slot: String(index), version: "2" };
    return { listed: { metadata } };
  });
  const pairs = commonPairs(rows as ReturnType<typeof instanceRows>);
  expect([pairs.length, pairs.at(-1)]).toEqual([12, ["version=2", 12]]);
});

test("the length of an outage has up to two units", () => {
  expect([59, 60, 119, 3_601, 7_140, 190_800].map((seconds) => lengthText(seconds * 1_000)))
    .toEqual(["59 s", "1 min", "1 min 59 s", "1 h", "1 h 59 min", "2 d 5 h"]);
});

test("an instance on a dead host is not shown as passing", () => {
  expect([shownStatus("passing", "dead"), shownStatus("passing", "suspect")]).toEqual(["lost", "passing"]);
});

test("an address has a port if there is one", () => {
  expect(addressText({ address: "10.0.0.7", port: 80 })).toBe("10.0.0.7:80");
  expect(addressText({ address: "10.0.0.7", port: 0 })).toBe("10.0.0.7");
  expect(addressText({ address: "::1", port: 80 })).toBe("[::1]:80");
});
