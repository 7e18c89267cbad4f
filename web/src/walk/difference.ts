// The difference between two versions of a file, line by line.

export type Line =
  | { change: "same" | "added"; /** In the newer file, from 1. */ number: number; text: string }
  | { change: "removed"; text: string }
  /** Stands for unchanged lines that are not shown. */
  | { change: "skipped" };

/** Unchanged lines on each side of a change. Nothing special in this value. */
const kContextLines = 2;

export function linesOf(text: string): string[] {
  return text === "" ? [] : text.replace(/\n$/, "").split("\n");
}

/** All lines of both files, with as few changes as possible. Time and memory: the product of their lengths. */
export function differenceOf(older: string, newer: string): Line[] {
  const [before, after] = [linesOf(older), linesOf(newer)];
  // The length of the longest common subsequence of what follows two positions.
  const width = after.length + 1;
  const lengths = new Uint32Array((before.length + 1) * width);
  const common = (from: number, to: number): number => lengths[from * width + to] ?? 0;
  for (let from = before.length - 1; from >= 0; from -= 1) {
    for (let to = after.length - 1; to >= 0; to -= 1) {
      lengths[from * width + to] = before[from] === after[to]
        ? common(from + 1, to + 1) + 1 : Math.max(common(from + 1, to), common(from, to + 1));
    }
  }
  const lines: Line[] = [];
  let from = 0;
  const removeWhile = (isGone: () => boolean): void => {
    for (; from < before.length && isGone(); from += 1) lines.push({ change: "removed", text: before[from] ?? "" });
  };
  after.forEach((text, to) => {
    removeWhile(() => before[from] !== text && common(from + 1, to) >= common(from, to + 1));
    const isSame = before[from] === text;
    lines.push({ change: isSame ? "same" : "added", number: to + 1, text });
    if (isSame) from += 1;
  });
  removeWhile(() => true);
  return lines;
}

/** The changed lines and their neighbours. */
export function changesOf(lines: readonly Line[]): Line[] {
  const shown: Line[] = [];
  lines.forEach((line, index) => {
    const around = lines.slice(Math.max(0, index - kContextLines), index + kContextLines + 1);
    if (around.some((each) => each.change !== "same")) shown.push(line);
    else if (shown.at(-1)?.change !== "skipped") shown.push({ change: "skipped" });
  });
  return shown;
}
