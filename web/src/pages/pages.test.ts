import { expect, test } from "vitest";
import type { KnownMember } from "../daemon/members";
import { positionOf } from "../daemon/overlay_store";
import type { RecordItem } from "../daemon/openapi";
import { ageText, bytesText, microsText } from "../common/words";
import { qrPath } from "../parts/invitation";
import { entryText } from "../parts/key_entry";
import { kPatternsMax, patternsOf } from "./events";
import { contentOf, labelKeys } from "../parts/graph_card";
import { agreementOf, agreementText, kDisagreementSamples } from "../parts/health_card";
import { observersOf, roundTripText } from "./member";
import { memberRows } from "../parts/member_rows";
import { withChange, withHeld } from "../parts/record_card";
import { eventAddress, parseEventAddress } from "../parts/trace_card";
import { kVersionMembersMax, versionsOf, whyNoVersions } from "../parts/versions";

function member(id: string, more: Partial<KnownMember> = {}): KnownMember {
  return { id, name: `name-${id}`, status: "alive", incarnation: 1, addresses: ["10.0.0.1:9471"], labels: {},
    status_age_ms: 0, is_self: false, since_ms: 0, ...more };
}

const kAll = { text: "", status: "", sort: "name", isDown: false } as const;

test("all words of a search must occur", () => {
  const members = [member("a", { labels: { rack: "r1" } }), member("b", { labels: { rack: "r2" } })];
  expect(memberRows(members, { ...kAll, text: "NAME r2" }).map((each) => each.id)).toEqual(["b"]);
  expect(memberRows(members, { ...kAll, text: "name 10.0.0" }).length).toBe(2);
  expect(memberRows(members, { ...kAll, text: "r1 r2" })).toEqual([]);
});

test("rows are sorted both ways, and unknown round trips are last", () => {
  const members = [member("a", { rtt_us: 300 }), member("b"), member("c", { rtt_us: 100 })];
  expect(memberRows(members, { ...kAll, sort: "rtt" }).map((each) => each.id)).toEqual(["c", "a", "b"]);
  expect(memberRows(members, { ...kAll, sort: "rtt", isDown: true }).map((each) => each.id)).toEqual(["b", "a", "c"]);
});

test("sorting by status shows problems first", () => {
  const members = [member("a"), member("b", { status: "dead" }), member("c", { status: "suspect" })];
  expect(memberRows(members, { ...kAll, sort: "status" }).map((each) => each.id)).toEqual(["b", "c", "a"]);
  expect(memberRows(members, { ...kAll, status: "dead" }).map((each) => each.id)).toEqual(["b"]);
});

test("members are sorted and found by version and role, and a broken answer hides no other", () => {
  const members = [member("a", { role: "web" }), member("b", { role: "db" }), member("c")];
  const versions = versionsOf(Object.entries({ a: '{"version":"0.10.0"}', b: '{"version":"0.9.0"}', c: "{" })
    .map(([id, payload]) => ({ member: { id, name: id }, payload, after_us: 0 })));
  const ids = (filter: object) => memberRows(members, { ...kAll, ...filter }, versions).map((each) => each.id);
  expect(ids({ sort: "version" })).toEqual(["b", "a", "c"]);
  expect(ids({ sort: "role" })).toEqual(["c", "b", "a"]);
  expect(ids({ text: "0.9.0 db" })).toEqual(["b"]);
  expect(versions.get("c")).toBe("unreadable");
});

test("the page asks for versions up to a limit, and not with a read-only login", () => {
  expect(whyNoVersions({ mayQuery: true, memberCount: kVersionMembersMax })).toBe("");
  expect(whyNoVersions({ mayQuery: true, memberCount: kVersionMembersMax + 1 })).toContain("at most 500");
  expect(whyNoVersions({ mayQuery: false, memberCount: 1 })).toContain("read-only");
});

test("patterns are separated by spaces and commas; no pattern means all; there is a limit", () => {
  expect(patternsOf(" ")).toEqual([">"]);
  expect(patternsOf("a.*, b.>  c")).toEqual(["a.*", "b.>", "c"]);
  expect(patternsOf("x ".repeat(kPatternsMax + 1)).length).toBe(kPatternsMax);
});

test("the address of an event can be read, an invalid one cannot", () => {
  const event = { publisher: "5537c6276e09dd8a", epoch: 1_795_285_439, sequence: 7 };
  expect(parseEventAddress(eventAddress(event))).toEqual(event);
  expect(parseEventAddress(eventAddress({ ...event, channel: 3 }))).toEqual({ ...event, channel: 3 });
  for (const text of ["", "x/1/2", "5537c6276e09dd8a/1", "5537c6276e09dd8a/1/2/3/4"]) {
    expect(parseEventAddress(text)).toBeNull();
  }
});

test("the graph shows links of observers or measured round trips", () => {
  const members = [member("a", { is_self: true }), member("b", { is_rtt_measured: true }), member("c")];
  const topology = { members: ["a", "b", "c"].map((id) => ({ id, x_us: 1, y_us: 2, zone: "z" })),
    links: [[1, 2]] as [number, number][], links_left_out: 0 };
  expect(contentOf(members, topology, "observers", "zone").links).toEqual([["b", "c"]]);
  expect(contentOf(members, null, "observers", "zone").links).toEqual([]);
  expect(contentOf(members, null, "measured", "zone").links).toEqual([["a", "b"]]);
});

test("the graph marks a living member that has problems", () => {
  const members = [member("a"), member("b"), member("c", { status: "dead" })];
  expect(contentOf(members, null, "none", "zone", "", new Set(["b", "c"])).members.map(({ status }) => status))
    .toEqual(["alive", "troubled", "dead"]);
});

test("members are grouped by zone, or by a label", () => {
  const members = [member("a", { labels: { rack: "r1" } }), member("b")];
  const topology = { members: [{ id: "a", x_us: null, y_us: null, zone: "fra" }], links: [], links_left_out: 0 };
  expect(contentOf(members, topology, "none", "zone").members.map((each) => each.group)).toEqual(["fra", ""]);
  expect(contentOf(members, topology, "none", "label:rack").members.map((each) => each.group)).toEqual(["r1", ""]);
  expect(labelKeys(members)).toEqual(["rack"]);
});

test("a dead member stays in its zone, although the topology lacks it", () => {
  const members = [member("a", { status: "dead", labels: { dc: "ams" } })];
  const topology = { members: [], links: [], links_left_out: 0 };
  expect(contentOf(members, topology, "none", "zone", "dc").members[0]?.group).toBe("ams");
});

test("the page of a member shows observers in both directions", () => {
  const topology = { members: ["a", "b", "c"].map((id) => ({ id, x_us: 1, y_us: 2, zone: "" })),
    links: [[0, 1], [2, 1], [1, 0]] as [number, number][], links_left_out: 0 };
  expect(observersOf(topology, "b")).toEqual({ by: ["a", "c"], of: ["a"] });
  expect(observersOf(topology, "nobody")).toEqual({ by: [], of: [] });
});

test("a change of a record sets, replaces and deletes keys", () => {
  const before = [{ key: "a", value: "1", version: 1 }, { key: "b", value: "2", version: 1 }];
  const after = withChange(before, { type: "record", cursor: "c-1", seen_at_ms: 0, member: "m", version: 4,
    changes: [{ key: "a", value: null }, { key: "b", value: "3" }, { key: "c", value_base64: "AA==" }] });
  expect(after).toEqual([{ key: "b", value: "3", version: 4 }, { key: "c", value_base64: "AA==", version: 4 }]);
});

test("a change that arrives before the record is applied only if it is newer", () => {
  const change = (version: number, value: string | null): RecordItem => ({ type: "record", cursor: "c-1", seen_at_ms: 0,
    member: "m", version, changes: [{ key: "a", value }] });
  const record = { member: "m", version: 5, items: [{ key: "a", value: "five", version: 5 }] };
  expect(withHeld(record, [change(4, "four"), change(5, "five")])).toEqual(record.items);
  expect(withHeld(record, [change(5, "five"), change(6, "six")])).toEqual([{ key: "a", value: "six", version: 6 }]);
  expect(withHeld(record, [change(6, null)])).toEqual([]);
});

test("views that differ after a join are no warning, unless it lasts", () => {
  const rates = (count: number, rate: number) => Array.from({ length: count }, () => rate);
  expect(agreementOf(rates(4, 0))).toBe("unknown");
  expect(agreementOf([1, ...rates(5, 0)])).toBe("equal");
  expect(agreementOf([...rates(60, 0), 1, 2, 0])).toBe("changing");
  expect(agreementOf(rates(kDisagreementSamples - 1, 1))).toBe("changing");
  expect(agreementOf(rates(kDisagreementSamples, 1))).toBe("different");
});

test("answers about settings have a text", () => {
  const answer = (id: string, payload: string) => ({ member: { id, name: id }, payload, after_us: 1 });
  const base = { complete: true, answered: [], missing: [], not_expected: [], took_us: 1 };
  expect(agreementText({ ...base, answers: [answer("a", "1"), answer("b", "1")] }))
    .toBe("All 2 members answered. Their settings are equal.");
  expect(agreementText({ ...base, answers: [answer("a", "1"), answer("b", "2")],
    missing: [{ id: "c", name: "gamma", reason: "silent" }] }))
    .toBe("2 of 3 members answered; no answer from gamma. They have 2 different settings.");
});

test("entries of the shared map are shown in one line", () => {
  const base = { key: "k", version: "1" };
  expect(entryText({ ...base, type: "value", value: "green" })).toBe("green");
  expect(entryText({ ...base, type: "value", value_base64: "AAAA" })).toBe("3 B, no text");
  expect(entryText({ ...base, type: "counter", count: -2 })).toBe("-2");
  expect(entryText({ ...base, type: "set", elements: ["a", "b"], element_count: 5 })).toBe("{a, b, and 3 more}");
});

test("a round trip has its source", () => {
  expect(roundTripText({})).toBe("not known");
  expect(roundTripText({ estimated_us: 1_500, error_percent: 9 }))
    .toBe("1.50 ms estimated by coordinates (± 9 %)");
});

test("quantities are short and have units", () => {
  expect([bytesText(999), bytesText(1_234), bytesText(56_789_000)]).toEqual(["999 B", "1.23 kB", "56.8 MB"]);
  expect([microsText(230), microsText(4_100), microsText(1_250_000)]).toEqual(["230 µs", "4.10 ms", "1.25 s"]);
  expect([ageText(-5), ageText(59_999), ageText(3_600_000), ageText(200_000_000)]).toEqual(["0 s", "59 s", "1 h", "2 d"]);
});

test("the position of a cursor is after its last dash", () => {
  expect(positionOf("05060a2de7957ef6-42")).toBe(42);
});

test("only dark modules of a code are drawn", () => {
  expect(qrPath([[true, false], [false, true]])).toBe("M0 0h1v1h-1zM1 1h1v1h-1z");
});
