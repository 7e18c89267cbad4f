import { Refused } from "./errors.js";

const FAILURES_MAX = 1024; // At the limit, the last range grows, and counts as possibly sent.

/** Events by their numbers in their publisher, from 0. If `wasSent`, they may be published. */
export interface PublishFailure {
  first: number;
  last: number;
  error: Error;
  wasSent: boolean;
}

/** Events of a publisher have failed. */
export class PublishError extends Error {
  override name = "PublishError";
  constructor(readonly failures: PublishFailure[]) {
    const more = failures.length > 1 ? ` (the first of ${failures.length} failures)` : "";
    super(failures[0] && describe(failures[0]) + more);
  }
}

function describe({ first, last, error, wasSent }: PublishFailure): string {
  const outcome = wasSent ? "may not have been" : "were not";
  return `the events ${first} to ${last} ${outcome} published: ${error.message}`;
}

function kindOf({ error, wasSent }: PublishFailure): string | boolean {
  return error instanceof Refused ? `${error.status} ${error.field}` : wasSent;
}

export function addFailure(failures: PublishFailure[], next: PublishFailure): void {
  const previous = failures.at(-1);
  if (previous?.last === next.first - 1 && kindOf(previous) === kindOf(next)) {
    previous.last = next.last;
  } else if (previous && failures.length === FAILURES_MAX) {
    previous.last = next.last;
    previous.wasSent = true;
  } else {
    failures.push({ ...next });
  }
}
