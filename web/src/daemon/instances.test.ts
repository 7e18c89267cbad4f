import { expect, test } from "vitest";
import { overlayPath } from "./client";
import { addressText, InstanceTable } from "./instances";
import { kPendingItemsMax } from "./stream";
import type { ServiceInstance, ServiceItem } from "./openapi";

function instance(id: string, more: Partial<ServiceInstance> = {}): ServiceInstance {
  return { id, name: "web", address: "10.0.0.7", port: 80, tags: [], status: "passing", status_age_ms: 0, is_available: true,
    host: "alpha", host_id: "a1", is_own: false, metadata: {}, weight: 1, host_status: "alive", labels: {}, ...more };
}

function item(kind: ServiceItem["kind"], which: ServiceInstance): ServiceItem {
  return { type: "service", cursor: "c-1", seen_at_ms: 0, kind, instance: which };
}

function loaded(...list: ServiceInstance[]): InstanceTable {
  const table = new InstanceTable();
  table.endLoad(list, 0);
  return table;
}

const idsOf = (table: InstanceTable) => table.sorted().map(({ id }) => id);

test("items of the stream add, change and remove instances", () => {
  const table = loaded(instance("one"), instance("two"));
  const critical = instance("two", { status: "critical", status_age_ms: 5, is_available: false, reason: "its checks fail" });
  expect(table.apply([item("removed", instance("one")), item("changed", critical), item("changed", instance("three"))], 100))
    .toBe(true);
  expect(table.sorted()).toEqual([{ ...critical, since_ms: 95 }, { ...instance("three"), since_ms: 100 }]);
});

test("instances with the same id on two hosts are different", () => {
  const table = loaded(instance("one"), instance("one", { host: "beta", host_id: "b2" }));
  table.apply([item("removed", instance("one"))], 0);
  expect(table.sorted().map(({ host }) => host)).toEqual(["beta"]);
});

test("an item that arrives while the list is loaded is applied after it", () => {
  const table = loaded(instance("one"));
  table.beginLoad();
  table.apply([item("removed", instance("one"))], 0);
  table.endLoad([instance("one"), instance("two")], 0);
  expect(idsOf(table)).toEqual(["two"]);
});

test("a failed request changes nothing", () => {
  const table = loaded(instance("one"));
  table.beginLoad();
  table.apply([item("changed", instance("two"))], 0);
  table.endLoad(null, 0);
  expect(idsOf(table)).toEqual(["one", "two"]);
});

test("missed items, and one waiting item more than the limit, need a new list", () => {
  const table = new InstanceTable();
  const items = Array.from({ length: kPendingItemsMax }, () => item("changed", instance("one")));
  expect(table.apply(items, 0)).toBe(true);
  expect(table.apply([item("changed", instance("one"))], 0)).toBe(false);
  expect(loaded().apply([{ type: "missed", cursor: "c-2", reason: "overrun", missed: null }], 0)).toBe(false);
});

test("only wanted instances are kept, and those that are not available are first", () => {
  const table = new InstanceTable(({ host_id }) => host_id === "a1");
  table.endLoad([instance("a"), instance("b", { is_available: false }), instance("c", { host_id: "b2" })], 0);
  table.apply([item("changed", instance("d", { host_id: "b2" }))], 0);
  expect(idsOf(table)).toEqual(["b", "a"]);
});

test("an address has a port if there is one", () => {
  expect(addressText(instance("a"))).toBe("10.0.0.7:80");
  expect(addressText(instance("a", { port: 0 }))).toBe("10.0.0.7");
  expect(addressText(instance("a", { address: "::1" }))).toBe("[::1]:80");
});

test("a name cannot lead a request to another route", () => {
  expect(overlayPath("demo", "services", "a/../b?", "check")).toBe("/v1/overlays/demo/services/a%2F..%2Fb%3F/check");
  expect(() => overlayPath("demo", "services", "..", "maintenance")).toThrow("cannot send");
  expect(() => overlayPath("demo", "state", ".")).toThrow("cannot send");
});
