import { expect, test } from "vitest";
import { withEdit, withLineFeeds } from "./line_ends";

test("an edit keeps the line ends that it does not touch", () => {
  expect(withEdit("a\r\nb\nc\rd", "a\nB\nc\nd")).toBe("a\r\nB\nc\rd");
  expect(withEdit("a\r\nb\nc", "a\nb\nc")).toBe("a\r\nb\nc");
  expect(withEdit("a\r\nb\r\n", "ab\n")).toBe("ab\r\n");
  expect(withEdit("😀\r\n😀", "😁\n😀")).toBe("😁\r\n😀");
});

test("a new line ends like the first one", () => {
  expect(withEdit("a\r\nb", "a\nb\nc\n")).toBe("a\r\nb\r\nc\r\n");
  expect(withEdit("a\nb\r\n", "a\nx\nb\n")).toBe("a\nx\nb\r\n");
});

test("a CR and an LF that meet stay two line ends", () => {
  expect(withLineFeeds(withEdit("a\rb\nc", "a\n\nc"))).toBe("a\n\nc");
});
