import { expect, test } from "vitest";
import type { Condition } from "../daemon/openapi";
import { conditionsOf } from "./conditions";

function condition(subject?: string): Condition {
  const common = { name: "x", severity: "warning", text: "", cure: "", since_ms: 0 } as const;
  return subject === undefined ? common : { ...common, subject };
}

test("an overlay has its own conditions and those of the daemon", () => {
  const all = [condition(), condition("a"), condition("a/web"), condition("ab"), condition("b/web")];
  expect(conditionsOf(all, "a")).toEqual([condition(), condition("a"), condition("a/web")]);
  expect(conditionsOf(all, "")).toEqual(all);
});
