// The words of a chapter. What they say about a run is a claim, which carries its own check:
//
//     say`After ${is("3", rounds)} rounds, ${that("all", allKnow)} members know it.`
//
// The page checks the claims of a step against the run that it shows, and reports those that fail.
// e2e/lab_walk.e2e.ts opens every step with the real program. walk.test.ts refuses amounts outside
// of claims.

import type { Run } from "./recording";

/** Looks at the run in the picture, and at those beside it in the chart. */
export type Look<T> = (run: Run, ...beside: Run[]) => T;

export interface Claim {
  words: string;
  /** What the run shows instead; empty if the claim is true. */
  doubt: Look<string>;
}

/** In the plain parts, `*stars*` mark a new term. */
export type Words = readonly (string | Claim)[];

export function say(plain: TemplateStringsArray, ...claims: Claim[]): Words {
  return plain.flatMap((part, index) => [part.replace(/\s+/g, " "), ...claims.slice(index, index + 1)]);
}

/** A number such as "1,000" or "3.3": the measured one, rounded to as many digits. */
export function is(words: string, measure: Look<number>): Claim {
  const digits = words.split(".")[1]?.length ?? 0;
  return {
    words,
    doubt: (...runs) => {
      const measured = measure(...runs).toFixed(digits);
      return measured === words.replaceAll(",", "") ? "" : `“${words}” is ${measured}`;
    },
  };
}

export function that(words: string, holds: Look<boolean>): Claim {
  return { words, doubt: (...runs) => (holds(...runs) ? "" : `“${words}” is not true`) };
}

export function isClaim(part: string | Claim): part is Claim {
  return typeof part !== "string";
}

export function wordsOf(part: string | Claim): string {
  return isClaim(part) ? part.words : part;
}
