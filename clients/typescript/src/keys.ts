import { allowMissingKey, Refused, toError, Unavailable } from "./errors.js";
import type { SavedCopy } from "./saved_copy.js";
import { Part, type Session } from "./session.js";
import type { Abortable, Entry, FollowOptions, Item } from "./values.js";
import { endsInTime, type Limits, msUntil } from "./waiting.js";
import { readEntry, type WireItem } from "./wire.js";

// All libraries have these values: see clients/conformance/README.md.
const FIRST_KEYS_MS = 1000;
const OWN_WRITE_MS_MAX = 1000;
const OWN_WRITE_CHECK_MS = 20;

/** A copy of the keys below a prefix. Reads use whole keys, and do not wait. */
export class FollowedKeys extends Part {
  readonly #current = new Map<string, Entry>();
  /** The keys that have changed, as `changes` last saw them. */
  readonly #reported = new Map<string, Entry | undefined>();
  #isKnown = false;
  #listedInSession?: string;
  #problem?: Refused;
  #isOpen = false; // The application has this object, so problems go to the log.
  #stopWatching?: () => void;
  readonly #prefix: string;
  readonly #saved?: SavedCopy;

  constructor(session: Session, prefix: string, saved?: SavedCopy) {
    super(session, "keys", { prefix });
    this.#prefix = prefix ?? "";
    this.#saved = saved;
  }

  /** Throws a `RangeError` for a key outside the prefix. */
  get(key: string): Entry | undefined {
    if (key.startsWith(this.#prefix)) return this.#current.get(key);
    const cure = `give the whole key, such as '${this.#prefix}${key}'`;
    throw new RangeError(
      `the key '${key}' is outside the followed prefix '${this.#prefix}'; ${cure}`,
    );
  }

  /** The value as UTF-8, or `fallback` if the key has none. */
  text(key: string, fallback = ""): string {
    return this.get(key)?.text ?? fallback;
  }

  /** Sorted by key. */
  get entries(): Entry[] {
    return [...this.#current.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** False until the daemon or a saved copy has said which keys exist. */
  get hasCopy(): boolean {
    return this.#isKnown;
  }

  /** True while the daemon does not keep the copy current. */
  get isStale(): boolean {
    return !!this.error || this.#listedInSession !== this.session.id || this.session.isSilent;
  }

  /** Waits for keys that differ from the last call; at first all do. Empty when it is closed. */
  async changes({ signal }: Abortable = {}): Promise<Extract<Item, { type: "key" }>[]> {
    const [old, now] = [this.#reported, this.#current];
    while (await this.until(() => old.size, undefined, signal)) {
      const keys = [...old.keys()].filter((key) => !isSame(old.get(key), now.get(key))).sort();
      old.clear();
      if (keys.length)
        return keys.map((key) => ({ type: "key", key, entry: now.get(key) ?? null }));
    }
    return [];
  }

  /** @internal */
  async open(options?: FollowOptions): Promise<this> {
    const signal = options?.signal;
    const { deadline } = this.session.http.limits();
    let saved: Entry[] | undefined;
    try {
      if (this.#saved) {
        saved = await this.#waitOrLoad(this.#saved, { deadline, signal });
      } else {
        await this.session.add(this, signal);
        await this.until(() => this.#isKnown || this.#isRefused, msUntil(deadline), signal);
      }
    } catch (error) {
      this.abandon(error);
    }
    const isTolerated = !!options?.toleratesOversize && this.#problem?.status === 422;
    const canBegin = !this.error && (!this.#isRefused || isTolerated);
    this.#isOpen = this.#isKnown || (!!this.#saved && canBegin);
    if (this.#isOpen && !this.#isKnown) this.#takeSaved(saved);
    if (this.#isOpen) return this;
    const silence = new Unavailable(`no keys have arrived: ${this.session.trouble}`);
    return this.abandon(this.error ?? this.#problem ?? silence);
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type === "stale") {
      const { status, detail, cure, field } = item.problem;
      const cause = (this.#problem = new Refused(status, detail, cure, field));
      this.#listedInSession = undefined;
      if (!this.#isKnown && !this.#isOpen) return;
      this.session.onError(new Error(`followed keys are stale: ${cause.message}`, { cause }));
    } else if (item.type === "keys") {
      for (const key of item.is_whole ? this.#current.keys() : item.removed) this.#set(key);
      for (const entry of item.changed) this.#set(entry.key, readEntry(entry));
      this.#listedInSession = this.session.id || undefined;
      this.#isKnown = true;
      this.#saved?.save(this.#current.values());
    }
  }

  /** @internal */
  override end(error: Error): void {
    if (error instanceof Refused) this.#saved?.delete();
    this.#stopWatching?.();
    super.end(error);
  }

  /** @internal Whether this version of a key is still to arrive. Undefined means its deletion. */
  lacks(key: string, version?: string): boolean {
    return key.startsWith(this.#prefix) && !this.isStale && this.get(key)?.version !== version;
  }

  get #isRefused(): boolean {
    return !!this.#problem && this.#problem.status !== 503;
  }

  /** Without an entry the key is deleted. */
  #set(key: string, entry?: Entry): void {
    if (!this.#reported.has(key)) this.#reported.set(key, this.#current.get(key));
    if (entry) return void this.#current.set(key, entry);
    this.#current.delete(key);
    // A key that has come and gone must keep no memory.
    if (!this.#reported.get(key)) this.#reported.delete(key);
  }

  /** Adds the part in the background, because the daemon may hang. Returns the file's entries. */
  async #waitOrLoad(file: SavedCopy, { deadline, signal }: Limits): Promise<Entry[] | undefined> {
    const { session } = this;
    this.#stopWatching = session.watch(() => {
      const { failure } = session;
      if (failure instanceof Refused && [401, 403].includes(failure.status)) file.delete();
    });
    let isAway = false;
    session.add(this).then(
      () => {
        isAway = session.failure instanceof Unavailable;
        this.changed.notify();
      },
      (error) => {
        this.end(toError(error));
        if (this.#isOpen && error instanceof Refused) session.onError(error);
      },
    );
    const isOver = () => this.#isKnown || this.#problem || isAway;
    await this.until(isOver, Math.min(FIRST_KEYS_MS, msUntil(deadline)), signal);
    // The name of the file depends on the token, which a busy process may not have read yet.
    const searchedBy = Math.min(deadline, performance.now() + FIRST_KEYS_MS);
    await endsInTime(session.http.searched(), { deadline: searchedBy, signal });
    const entries = this.#isKnown ? undefined : file.load();
    // A busy machine must not start the program without its keys.
    if (!entries) await this.until(isOver, msUntil(deadline), signal);
    return entries;
  }

  #takeSaved(entries?: Entry[]): void {
    this.#isKnown = !!entries;
    for (const entry of entries ?? []) this.#set(entry.key, entry);
    const state = entries ? "come from a saved copy" : "have no saved copy";
    const reason = this.#problem?.message ?? this.session.trouble;
    const message = `the keys below '${this.#prefix}' are stale, and ${state}: ${reason}`;
    this.session.onError(new Unavailable(message));
  }
}

/** Waits until the current copies of a client have this write or a newer one. It never rejects. */
export async function waitForCopies(session: Session, write: Entry, limits: Limits): Promise<void> {
  const copies = session.parts.filter((part) => part instanceof FollowedKeys);
  const deadline = Math.min(limits.deadline, performance.now() + OWN_WRITE_MS_MAX);
  const { signal } = limits;
  try {
    let version: string | undefined = write.version;
    const path = `state/${encodeURIComponent(write.key)}?raw=1`;
    for (const copy of copies) {
      const hasWrite = () => !copy.lacks(write.key, version);
      while (!(await copy.changed.until(hasWrite, OWN_WRITE_CHECK_MS, signal))) {
        if (!msUntil(deadline)) return;
        // Versions have no order, and the copy may have skipped this one.
        const read = session.http.requestOnce<Entry>("GET", path, undefined, {
          deadline,
          signal,
        });
        version = (await read.catch(allowMissingKey))?.version;
      }
    }
  } catch {
    // The write has succeeded, so an abort or a failed read ends only this wait.
  }
}

function isSame(a?: Entry, b?: Entry): boolean {
  // The text and the base64 stand for the bytes, whose JSON would be long.
  const json = (entry?: Entry) => JSON.stringify({ ...entry, value: undefined });
  return a === b || json(a) === json(b);
}
