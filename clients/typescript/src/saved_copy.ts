import type { Http } from "./http.js";
import type { CopyStore } from "./platform.js";
import type { Entry } from "./values.js";
import { readEntry, type WireEntry } from "./wire.js";

/** The file with the followed keys of one prefix. Its failures fail no call, and go to `report`. */
export class SavedCopy {
  /** The store that was used last. A replaced token gives the client another one. */
  #store?: CopyStore;

  constructor(
    private readonly http: Http,
    private readonly prefix: string,
    private readonly report: (error: unknown) => void,
  ) {}

  /** Undefined if there is no usable file. */
  load(): Entry[] | undefined {
    return this.#use((store) => {
      const content = store.read(this.prefix);
      if (content === undefined) return undefined;
      const { entries } = JSON.parse(content) as { entries: WireEntry[] };
      if (!Array.isArray(entries) || !entries.every((each) => each?.key && each.type)) {
        throw new Error("a file is no copy of keys");
      }
      return entries.map(readEntry);
    });
  }

  save(all: Iterable<Entry>): void {
    this.#use((store) => {
      // This undoes `readEntry`, which keeps all other fields of the daemon.
      const entries = [...all].map(({ text, ...rest }) => ({
        ...rest,
        value: "value_base64" in rest ? undefined : text,
      }));
      store.write(this.prefix, JSON.stringify({ entries }));
    });
  }

  delete(): void {
    this.#use((store) => store.delete(this.prefix), this.#store);
  }

  #use<T>(action: (store: CopyStore) => T, store = this.http.listStore?.copies): T | undefined {
    try {
      return store && action((this.#store = store));
    } catch (error) {
      this.report(error);
      return undefined;
    }
  }
}
