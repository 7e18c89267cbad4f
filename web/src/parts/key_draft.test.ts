import { expect, test } from "vitest";
import type { StateEntry } from "../daemon/openapi";
import { setChange, valueChange } from "./key_draft";

const kEntry: StateEntry = {
  key: "k", type: "value", version: "1", value: "old", expires_at_ms: 5_000,
};

test("an expiry stays until it is edited, and is refused once it has passed", () => {
  const content = { value: "new" };
  expect(valueChange({ content }, kEntry, 4_999)).toEqual({ value: "new", ttl_ms: 1 });
  expect(() => valueChange({ content }, kEntry, 5_000)).toThrow("has passed");
  expect(valueChange({ seconds: "" }, kEntry, 5_000)).toEqual({ value: "old" });
  expect(valueChange({ seconds: "2" }, kEntry, 0)).toEqual({ value: "old", ttl_ms: 2_000 });
});

test("a change of a set names only the lines that differ, with their blanks", () => {
  expect(setChange([" a", "b", "c"], " a\n\nc\nd, e \nd, e \n", "z"))
    .toEqual({ elements_add: ["d, e "], elements_remove: ["b", "z"] });
});
