import { expect, test } from "vitest";
import { hostsText, kHostsMax } from "./groups_card";

test("a row names a limited number of hosts", () => {
  const hosts = Array.from({ length: kHostsMax }, (_, index) => ({ name: `web-${index}` }));
  expect(hostsText(hosts)).toBe("web-0, web-1, web-2");
  expect(hostsText([...hosts, { name: "db" }])).toBe("web-0, web-1, web-2, and 1 more");
});
