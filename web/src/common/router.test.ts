import { expect, test } from "vitest";
import { jobsAddress, overlayAddress, parseRoute } from "./router";

test("an empty address shows the list of overlays", () => {
  expect(parseRoute("")).toEqual({ page: "overlays" });
  expect(parseRoute("#/")).toEqual({ page: "overlays" });
});

test("every address that the page makes can be read", () => {
  for (const part of ["overview", "events", "state", "sql"] as const) {
    expect(parseRoute(overlayAddress("a b/c", part))).toMatchObject({ page: "overlay", overlay: "a b/c", part });
  }
  expect(parseRoute(overlayAddress("demo", "members", "3f/1c"))).toMatchObject({ part: "members", entry: "3f/1c" });
  expect(parseRoute(overlayAddress("demo", "services", '<"web">'))).toMatchObject({ part: "services", entry: '<"web">' });
  expect(parseRoute(jobsAddress("demo", "mail"))).toMatchObject({ part: "events", entry: "mail" });
});

test("the link of the lab is not changed", () => {
  expect(parseRoute("#/lab?seed=7&n=100")).toEqual({ page: "lab", link: "seed=7&n=100" });
});

test("the walk begins with the story, and its parts have steps", () => {
  expect(parseRoute("#/walk")).toEqual({ page: "walk", chapter: "1", step: "" });
  expect(parseRoute("#/walk/story")).toEqual({ page: "walk", chapter: "story", step: "" });
  expect(parseRoute("#/walk/5")).toEqual({ page: "walk", chapter: "5", step: "" });
  expect(parseRoute("#/walk/build/3")).toEqual({ page: "walk", chapter: "build", step: "3" });
});

test("an address without a page is unknown", () => {
  for (const address of ["#/o", "#/o/demo/nothing", "#/o/demo/sql/7", "#/x", "#/walk/1/2/3"]) {
    expect(parseRoute(address).page).toBe("unknown");
  }
});

test("an incomplete escape does not throw", () => {
  expect(parseRoute("#/o/%E0%A4%A").page).toBe("overlay");
});
