import { Refused, Unavailable } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { Abortable, Entry, Item } from "./values.js";
import { msUntil } from "./waiting.js";
import { readEntry, type WireItem } from "./wire.js";

/** A copy of the keys below a prefix. Reads use whole keys, and do not wait. */
export class FollowedKeys extends Part {
  #current = new Map<string, Entry>(); // Replaced, never changed.
  #reported = this.#current;
  #isKnown = false;
  #listedInSession?: string;
  #problem?: Refused;

  constructor(session: Session, prefix: string) {
    super(session, "keys", { prefix });
  }

  get(key: string): Entry | undefined {
    return this.#current.get(key);
  }

  /** The value as UTF-8, or `fallback` if the key has none. */
  text(key: string, fallback = ""): string {
    return this.get(key)?.text ?? fallback;
  }

  /** Sorted by key. */
  get entries(): Entry[] {
    return [...this.#current.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** True while the daemon does not keep the copy current. */
  get isStale(): boolean {
    return !!this.error || this.#listedInSession !== this.session.id || this.session.isSilent;
  }

  /** Waits for keys that differ from the last call; at first all do. Empty when it is closed. */
  async changes({ signal }: Abortable = {}): Promise<Extract<Item, { type: "key" }>[]> {
    while (await this.until(() => this.#current !== this.#reported, undefined, signal)) {
      const [old, now] = [this.#reported, this.#current];
      this.#reported = now;
      const keys = [...new Set([...old.keys(), ...now.keys()])]
        .filter((key) => !isSame(old.get(key), now.get(key)))
        .sort();
      if (keys.length)
        return keys.map((key) => ({ type: "key", key, entry: now.get(key) ?? null }));
    }
    return [];
  }

  /** @internal */
  async open(signal?: AbortSignal): Promise<this> {
    const { deadline } = this.session.http.limits();
    try {
      await this.session.add(this, signal);
      const isAnswered = () => this.#isKnown || (this.#problem && this.#problem.status !== 503);
      await this.until(isAnswered, msUntil(deadline), signal);
    } catch (error) {
      if (!(error instanceof Refused && error.field === "path")) this.abandon(error);
      throw new Refused(
        404,
        "the daemon is too old to follow keys",
        "upgrade and restart it",
        "path",
      );
    }
    if (this.#isKnown) return this;
    const silence = new Unavailable(`no keys have arrived: ${this.session.trouble}`);
    return this.abandon(this.error ?? this.#problem ?? silence);
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type === "stale") {
      const { status, detail, cure, field } = item.problem;
      const cause = (this.#problem = new Refused(status, detail, cure, field));
      this.#listedInSession = undefined;
      if (!this.#isKnown) return;
      this.session.onError(new Error(`followed keys are stale: ${cause.message}`, { cause }));
    } else if (item.type === "keys") {
      this.#current = new Map(item.is_whole ? [] : this.#current);
      for (const key of item.removed) this.#current.delete(key);
      for (const entry of item.changed) this.#current.set(entry.key, readEntry(entry));
      this.#listedInSession = this.session.id || undefined;
      this.#isKnown = true;
    }
  }
}

function isSame(a?: Entry, b?: Entry): boolean {
  // The text and the base64 stand for the bytes, whose JSON would be long.
  const json = (entry?: Entry) => JSON.stringify({ ...entry, value: undefined });
  return a === b || json(a) === json(b);
}
