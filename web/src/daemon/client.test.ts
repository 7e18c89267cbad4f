import { expect, test } from "vitest";
import { overlayPath } from "./client";

test("a name cannot lead a request to another route", () => {
  expect(overlayPath("demo", "services", "a/../b?", "check")).toBe("/v1/overlays/demo/services/a%2F..%2Fb%3F/check");
  expect(() => overlayPath("demo", "services", "..", "maintenance")).toThrow("cannot send");
  expect(() => overlayPath("demo", "state", ".")).toThrow("cannot send");
});
