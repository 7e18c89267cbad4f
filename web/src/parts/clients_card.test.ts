import { expect, test } from "vitest";
import type { Client } from "../daemon/openapi";
import { followedText, kNamesMax, programText } from "./clients_card";

const kClient: Client = {
  kind: "session", is_dashboard: false, topics: [], prefixes: [], behind_items: 0, behind_ms: 0, missed_events: 0,
};

test("a program is named by its process and user, also root, or by its token and address", () => {
  expect(programText({ ...kClient, pid: 41, user: 0 })).toBe("process 41, user 0");
  expect(programText({ ...kClient, token: "shop", address: "127.0.0.1:5000" })).toBe("token shop, 127.0.0.1:5000");
});

test("a row shows a limited number of topics and prefixes", () => {
  expect(followedText({ ...kClient, topics: [">"], prefixes: ["", "flags/"] })).toBe("all topics, all keys, keys flags/");
  const topics = Array.from({ length: kNamesMax }, (_, index) => `t${index}`);
  expect(followedText({ ...kClient, topics })).toBe(topics.join(", "));
  expect(followedText({ ...kClient, topics, prefixes: ["a"] })).toBe(`${topics.join(", ")}, and 1 more`);
});
