import { expect, test } from "vitest";
import type { Client } from "../daemon/openapi";
import { behindText, followedText, kNamesMax, programText } from "./clients_card";

const kClient: Client = {
  kind: "session", is_dashboard: false, topics: [], prefixes: [], behind_items: 0, behind_ms: 0, missed_events: 0,
  reports_progress: false,
};

test("a program is named by its process and user, also root, or by its token and address", () => {
  expect(programText({ ...kClient, pid: 41, user: 0 })).toBe("process 41, user 0");
  expect(programText({ ...kClient, token: "shop", address: "127.0.0.1:5000" })).toBe("token shop, 127.0.0.1:5000");
});

test("no backlog is claimed for a subscriber that does not report its progress", () => {
  const subscriber = { ...kClient, topics: ["orders.*"] };
  expect(behindText(subscriber)).toBe("unknown");
  expect(behindText({ ...subscriber, reports_progress: true })).toBe("no");
  expect(behindText({ ...subscriber, behind_items: 2, behind_ms: 3_000 })).toBe("2 items, 3 s");
  expect(behindText({ ...kClient, prefixes: ["flags/"] })).toBe("no");
});

test("a row shows a limited number of topics and prefixes", () => {
  expect(followedText({ ...kClient, topics: [">"], prefixes: ["", "flags/"] })).toBe("all topics, all keys, keys flags/");
  const topics = Array.from({ length: kNamesMax }, (_, index) => `t${index}`);
  expect(followedText({ ...kClient, topics })).toBe(topics.join(", "));
  expect(followedText({ ...kClient, topics, prefixes: ["a"] })).toBe(`${topics.join(", ")}, and 1 more`);
});
