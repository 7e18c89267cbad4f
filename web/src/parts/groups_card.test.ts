import { expect, test } from "vitest";
import { hostsText, kHostsMax, rareColumnsOf } from "./groups_card";

test("a row names a limited number of hosts", () => {
  const hosts = Array.from({ length: kHostsMax }, (_, index) => ({ name: `web-${index}` }));
  expect(hostsText(hosts)).toBe("web-0, web-1, web-2");
  expect(hostsText([...hosts, { name: "db" }])).toBe("web-0, web-1, web-2, and 1 more");
});

test("parked jobs and overdue slots get a column only while a group has some", () => {
  const well = { parked: 0, overdue: 0, dropped: 0 };
  expect(rareColumnsOf([well])).toEqual([]);
  expect(rareColumnsOf([{ ...well, overdue: 1 }, { ...well, parked: 2 }]).map(({ title }) => title)).toEqual(["Parked", "Overdue"]);
});
