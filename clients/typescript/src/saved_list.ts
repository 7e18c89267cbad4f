import type { Http } from "./http.js";
import type { ListStore } from "./platform.js";
import type { Instance } from "./values.js";
import { readInstance, type WireInstance } from "./wire.js";

const RENEWAL_MS = 60_000; // All libraries have this value.

/** The saved copy of one list. Its failures fail no call, and go only to `report`. */
export class SavedList {
  /** The one that was used last. A replaced token gives the client another store. */
  #store?: ListStore;
  #content = "";
  #renewAt = Infinity;

  constructor(
    private readonly http: Http,
    private readonly key: string,
    private readonly report: (error: unknown) => void,
  ) {}

  /** Empty if there is no usable file. */
  load(): Instance[] {
    let instances: Instance[] = [];
    this.#use(this.http.listStore, (store) => {
      const content = store.read(this.key);
      if (content === undefined) return;
      instances = readList(content);
      this.#content = content;
      this.#renewAt = 0;
    });
    return instances;
  }

  save(listed: Iterable<Instance>): void {
    this.#use(this.http.listStore, (store) => {
      store.unmarkWaited(this.key);
      // The daemon has not sent these two fields.
      const instances = [...listed].map((each) => ({
        ...each,
        endpoint: undefined,
        url: undefined,
      }));
      if (!instances.length) return this.delete();
      this.#content = JSON.stringify({ instances });
      this.#renewAt = performance.now() + RENEWAL_MS;
      store.write(this.key, this.#content);
    });
  }

  /** It runs in every call, and keeps the file of a list that is in use from expiring. */
  renew(now: number): void {
    if (now < this.#renewAt) return;
    this.#renewAt = now + RENEWAL_MS;
    this.#use(this.http.listStore, (store) => store.renew(this.key, this.#content));
  }

  exists(): boolean {
    return !!this.#use(this.http.listStore, (store) => store.has(this.key));
  }

  markFollowed(): void {
    this.#use(this.#store, (store) => store.markFollowed(this.key));
  }

  markWaited(): void {
    this.#use(this.#store, (store) => store.markWaited(this.key));
  }

  /** How long ago a process began to wait for the daemon, or 0. */
  waitedMs(): number {
    return this.#use(this.#store, (store) => store.waitedMs(this.key)) ?? 0;
  }

  /** Whether there is a list that may have missed changes. */
  isUnfollowed(): boolean {
    return this.exists() && !this.#use(this.#store, (store) => store.isFollowed(this.key));
  }

  delete(): void {
    this.#renewAt = Infinity;
    this.#use(this.#store ?? this.http.listStore, (store) => store.delete(this.key));
  }

  #use<T>(store: ListStore | undefined, action: (store: ListStore) => T): T | undefined {
    if (!store) return undefined;
    try {
      return action((this.#store = store));
    } catch (error) {
      this.report(error);
      return undefined;
    }
  }
}

function readList(content: string): Instance[] {
  const { instances } = JSON.parse(content) as { instances: WireInstance[] };
  const isInstance = (each?: WireInstance) => each?.id && each.host_id && each.weight > 0;
  if (!Array.isArray(instances) || !instances.every(isInstance)) {
    throw new Error("a file is no list of instances");
  }
  return instances.map(readInstance);
}
