import { expect, test } from "vitest";
import { withLineEndsOf, withLineFeeds } from "./line_ends";

test("an edit keeps the line ends that it does not touch", () => {
  expect(withLineEndsOf("a\r\nb\nc\rd", "a\nB\nc\nd")).toBe("a\r\nB\nc\rd");
  expect(withLineEndsOf("a\r\nb\nc", "a\nb\nc")).toBe("a\r\nb\nc");
  expect(withLineEndsOf("a\r\nb\r\n", "ab\n")).toBe("ab\r\n");
  expect(withLineEndsOf("😀\r\n😀", "😁\n😀")).toBe("😁\r\n😀");
});

test("a new line ends like the first one", () => {
  expect(withLineEndsOf("a\r\nb", "a\nb\nc\n")).toBe("a\r\nb\r\nc\r\n");
  expect(withLineEndsOf("a\nb\r\n", "a\nx\nb\n")).toBe("a\nx\nb\r\n");
});

test("lines keep their ends through edits in several places", () => {
  const original = "a\r\nb\n\r\nc\rd\n\ne";
  expect(withLineEndsOf(original, withLineFeeds(original))).toBe(original);
  expect(withLineEndsOf(original, "b\n\nx\nc\nD\n\ne\n")).toBe("b\n\r\nx\r\nc\rD\n\ne\r\n");
});

test("a text with only CRLF stays so, whatever replaces it", () => {
  expect(withLineEndsOf("a\r\nb\r\nc", "c\n\nx\na\ny\n")).toBe("c\r\n\r\nx\r\na\r\ny\r\n");
});

test("a CR and an LF that meet stay two line ends", () => {
  expect(withLineFeeds(withLineEndsOf("a\rb\nc", "a\n\nc"))).toBe("a\n\nc");
});
