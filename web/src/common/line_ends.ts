// A browser's text area turns CRLF and CR into LF. These functions keep the original line ends.

/** The text as a text area holds it. */
export function withLineFeeds(text: string): string {
  return text.replace(/\r\n?/g, "\n");
}

/**
 * For each of `lines`, the index of the line of `originals` that it repeats or replaces; undefined
 * for a new line. One pass, because a value can have tens of thousands of lines.
 */
function originsOf(lines: readonly string[], originals: readonly string[]): (number | undefined)[] {
  // How much more often a text occurs in the rest of `lines` than in the rest of `originals`.
  const surplus = new Map<string, number>();
  const surplusOf = (line: string) => surplus.get(line) ?? 0;
  const count = (line: string, by: number) => surplus.set(line, surplusOf(line) + by);
  for (const line of lines) count(line, 1);
  for (const line of originals) count(line, -1);
  let next = 0;
  return lines.map((line) => {
    const isNew = surplusOf(line) > 0;
    const isNextGone = () => next < originals.length && surplusOf(originals[next]!) < 0;
    while (!isNew && originals[next] !== line && isNextGone()) count(originals[next++]!, 1);
    const original = originals[next];
    const isInserted = isNew && original !== line && !isNextGone();
    count(line, -1);
    if (original === undefined || isInserted) return undefined;
    count(original, 1);
    return next++;
  });
}

/**
 * Gives `edited`, the text of a text area, the line ends of `original`. A line that stays or is
 * changed keeps its end, and a new line ends like the first one of `original`.
 */
export function withLineEndsOf(original: string, edited: string): string {
  if (!original.includes("\r")) return edited;
  const ends = original.match(/\r\n?|\n/g) ?? [];
  const lines = edited.split("\n");
  const origins = originsOf(lines, withLineFeeds(original).split("\n"));
  let end = "";
  return lines.map((line, index) => {
    if (index === lines.length - 1) return line;
    const wanted = ends[origins[index] ?? 0] ?? ends[0] ?? "\n";
    // A CR and an LF that meet are two line ends, but would be read as one.
    end = end === "\r" && line === "" && wanted === "\n" ? "\r\n" : wanted;
    return line + end;
  }).join("");
}
