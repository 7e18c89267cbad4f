// JSON whose integers can be too large for a JavaScript number.

/** A string, or a number. Strings are matched so that the digits in them are skipped. */
const kToken = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Like JSON.parse, but an integer that a number could round becomes the string of its digits. */
export function parseExact(text: string): unknown {
  return JSON.parse(text.replace(kToken, (token) =>
    (/^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token)));
}
