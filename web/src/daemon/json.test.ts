import { expect, test } from "vitest";
import { parseExact } from "./json";

test("an integer keeps its digits from 2^53 on", () => {
  expect(parseExact("[9007199254740991,9007199254740992,-9007199254740993]"))
    .toEqual([9007199254740991, "9007199254740992", "-9007199254740993"]);
});

test("strings and fractions stay as JSON.parse reads them", () => {
  const text = String.raw`{"a\\":"\" 9007199254740993","b":[0.9007199254740993123,9.1E18,-1e-7]}`;
  expect(parseExact(text)).toEqual(JSON.parse(text));
});
