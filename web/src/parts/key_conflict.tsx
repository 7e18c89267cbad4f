// Writes and deletes a key only while it is as the reader has seen it, and shows the conflict
// otherwise. The daemon compares the versions, so no write that has reached it is lost unasked.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Checkbox } from "../common/form";
import { Problem } from "../daemon/client";
import type { StateChange, StateEntry } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { entryText, PresentValue } from "./key_entry";

interface Conflict {
  key: string;
  /** Null: the key was deleted, or has expired. */
  present: StateEntry | null;
}

/** Null if the key does not exist. */
export async function readKey(store: OverlayStore, key: string): Promise<StateEntry | null> {
  try {
    return await store.request<StateEntry>("GET", ["state", key], { isExact: true });
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return null;
    throw error;
  }
}

function ConflictNotice({ store, conflict, isForced, onForce }: {
  store: OverlayStore; conflict: Conflict; isForced: boolean; onForce: (isForced: boolean) => void;
}) {
  const element = useRef<HTMLElement>(null);
  // The focus leaves the form's button, so that a second Enter does not confirm an unread conflict.
  useLayoutEffect(() => element.current?.focus(), [conflict]);
  return (
    <section class="banner stack" aria-label="Conflict" tabIndex={-1} ref={element}>
      <PresentValue store={store} entry={conflict.present} />
      {/* The row can appear under the pointer, between the clicks of a double click. So the label
          is only as wide as its text, and ignores a second click that reaches it all the same. */}
      <div class="row">
        <Checkbox label="Go ahead even if the key changes again" isChecked={isForced}
          onCheck={onForce} onClick={(event) => event.detail > 1 && event.preventDefault()} />
      </div>
    </section>
  );
}

/**
 * `first` is the entry that the reader saw first; null for a key that is meant to be new. After a
 * conflict, `write` and `remove` throw, `notice` shows the present entry, and `seen` is that entry.
 * The next call then replaces it.
 */
export function useSeenKey(store: OverlayStore, key: string, first: StateEntry | null) {
  const [last, setLast] = useState<Conflict | null>(null);
  const [forcedKey, setForcedKey] = useState<string | null>(null);
  const conflict = last?.key === key ? last : null;
  const isForced = forcedKey === key;
  const seen = conflict === null ? first : conflict.present;
  const showConflict = (present: StateEntry | null): never => {
    setLast({ key, present });
    const reason = seen === null ? "exists already" : "has changed meanwhile";
    throw new Error(`${key} ${reason}, so nothing was done.`);
  };
  const send = async (method: string, body?: StateChange): Promise<void> => {
    const query = isForced ? {} : { version: seen?.version ?? null };
    try {
      await store.request(method, ["state", key], { query, body });
    } catch (error) {
      if (!(error instanceof Problem) || error.field !== "version") throw error;
      showConflict(await readKey(store, key));
    }
  };
  const remove = async (): Promise<void> => {
    // A change of a counter or a set that arrives late need not change the version.
    if (seen !== null && seen.type !== "value" && !isForced) {
      const present = await readKey(store, key);
      if (present !== null && entryText(present) !== entryText(seen)) showConflict(present);
    }
    await send("DELETE");
  };
  const notice = conflict !== null && (
    <ConflictNotice store={store} conflict={conflict} isForced={isForced}
      onForce={(isChecked) => setForcedKey(isChecked ? key : null)} />
  );
  return { seen, notice, remove, write: (body: StateChange) => send("PUT", body),
    hasConflict: conflict !== null };
}
