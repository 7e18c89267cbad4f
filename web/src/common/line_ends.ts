// A browser's text area turns CRLF and CR into LF. These functions keep the original line ends.

/** The text as a text area holds it. */
export function withLineFeeds(text: string): string {
  return text.replace(/\r\n?/g, "\n");
}

/**
 * Applies one edit of a text area to `before`. The line ends outside the edited range stay, and
 * those inside it become like the first one of `before`.
 */
export function withEdit(before: string, edited: string): string {
  if (!before.includes("\r")) return edited;
  const shown = withLineFeeds(before);
  const shorter = Math.min(shown.length, edited.length);
  let head = 0;
  while (head < shorter && shown[head] === edited[head]) head += 1;
  let tail = 0;
  while (head + tail < shorter && shown.at(-1 - tail) === edited.at(-1 - tail)) tail += 1;
  // One part for each character of `shown`.
  const parts = before.match(/\r\n|[^]/g) ?? [];
  const lineEnd = /\r\n?|\n/.exec(before)?.[0] ?? "\n";
  const pieces = [
    parts.slice(0, head).join(""),
    edited.slice(head, edited.length - tail).replace(/\n/g, lineEnd),
    parts.slice(parts.length - tail).join(""),
  ];
  // A CR and an LF that meet are two line ends, but would be read as one.
  return pieces.reduce((text, piece) =>
    text + (text.endsWith("\r") && piece.startsWith("\n") ? "\r" : "") + piece);
}
