// What the reader has typed into the editor of a key, and the change that follows from it.
import type { StateChange, StateEntry } from "../daemon/openapi";

/** The fields of a value. A field that is absent was not edited, and follows the key's entry. */
export interface ValueDraft {
  content?: { value: string } | { value_base64: string };
  /** Empty: the value never expires. */
  seconds?: string;
}

export function contentOf(draft: ValueDraft, entry: StateEntry | null) {
  if (draft.content !== undefined) return draft.content;
  const value_base64 = entry?.value_base64;
  return value_base64 === undefined ? { value: entry?.value ?? "" } : { value_base64 };
}

function lifetimeOf({ seconds }: ValueDraft, entry: StateEntry | null, now_ms: number) {
  if (seconds !== undefined) return seconds === "" ? {} : { ttl_ms: Number(seconds) * 1_000 };
  if (entry?.expires_at_ms === undefined) return {};
  const ttl_ms = Math.round(entry.expires_at_ms - now_ms);
  if (ttl_ms > 0) return { ttl_ms };
  throw new Error("The expiry of this key has passed. Choose a new one, or none.");
}

/** Throws if the expiry that should stay has passed. */
export function valueChange(draft: ValueDraft, entry: StateEntry | null,
                            now_ms: number): StateChange {
  return { ...contentOf(draft, entry), ...lifetimeOf(draft, entry, now_ms) };
}

/** `crypto.randomUUID` is missing on a page that another host serves without TLS. */
export function newDraftId(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/** The daemon counts the same step of one draft only once for each key, however often it is sent. */
export function counterChange(step: string, draftId: string): StateChange {
  const by = Number(step);
  return { ...(by < 0 ? { subtract: -by } : { add: by }), request_id: `${draftId}/${by}` };
}

/** Blanks belong to an element, so lines are not trimmed. */
function linesOf(text: string): Set<string> {
  return new Set(text.split("\n").filter((line) => line !== ""));
}

/**
 * The difference between the `listed` elements and the lines of `text`, so that the changes of
 * other hosts stay. `unlisted` has further elements to remove, one a line.
 */
export function setChange(listed: readonly string[], text: string, unlisted: string): StateChange {
  const [before, after] = [new Set(listed), linesOf(text)];
  return {
    elements_add: [...after].filter((element) => !before.has(element)),
    elements_remove: [...listed.filter((element) => !after.has(element)), ...linesOf(unlisted)],
  };
}
