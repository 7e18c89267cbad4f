import dns from "node:dns/promises";
import { Closed, toError } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { SharedLists } from "./shared_lists.js";
import { msUntil } from "./waiting.js";
import type { WireItem } from "./wire.js";

const ANSWER_MS_MAX = 1000;
const NAMES_MAX = 32; // At the limit, the oldest is closed.

const ofClients = new WeakMap<SharedLists, KnownNames>();

/** Unlike a list, it does not make the daemon miss a service of that name. */
class Existence extends Part {
  readonly #deadline = performance.now() + ANSWER_MS_MAX;
  #isService = false;
  #answeredIn?: string;

  constructor(session: Session, name: string) {
    super(session, "lookups", { name, only_existence: true });
    session.add(this).catch((error) => {
      this.end(toError(error));
      if (!(error instanceof Closed)) session.onError(toError(error));
    });
  }

  /** Undefined if the daemon has not said it, or if its "no" may be outdated. */
  get answer(): boolean | undefined {
    const isFollowed = !this.error && this.#answeredIn === this.session.id;
    return this.#isService || isFollowed ? this.#isService : undefined;
  }

  waitForAnswer(): Promise<boolean> {
    const isDone = () => this.error ?? this.answer !== undefined;
    return this.changed.until(isDone, msUntil(this.#deadline));
  }

  take(item: WireItem): void {
    if (item.type !== "existence") return;
    this.#isService = item.is_service;
    this.#answeredIn = this.session.id || undefined;
  }
}

/** Decides whether a host whose default port is written out is a service. */
export class KnownNames {
  readonly #followed = new Map<string, Existence>(); // The oldest comes first.

  private constructor(private readonly lists: SharedLists) {}

  /** All adapters of a client share one, because nothing closes the parts of an adapter. */
  static of(lists: SharedLists): KnownNames {
    if (!ofClients.has(lists)) ofClients.set(lists, new KnownNames(lists));
    return ofClients.get(lists)!;
  }

  async has(name: string): Promise<boolean> {
    if (this.lists.hasInstances(name)) return true;
    const kept = this.#followed.get(name)?.answer;
    if (kept !== undefined) return kept;
    const part = this.#follow(name);
    await this.lists.session.http.searched(); // The saved lists depend on the token.
    if (this.lists.hasSaved(name)) return true;
    await part.waitForAnswer();
    // A name without an address can only be a service, so its call waits for the daemon.
    return part.answer ?? !(await resolves(name));
  }

  #follow(name: string): Existence {
    const { session } = this.lists;
    let part = this.#followed.get(name);
    if (!part || part.error) this.#followed.set(name, (part = new Existence(session, name)));
    if (this.#followed.size > NAMES_MAX) {
      const [oldest, dropped] = this.#followed.entries().next().value!;
      this.#followed.delete(oldest);
      dropped.close().catch(session.onError);
    }
    return part;
  }
}

function resolves(name: string): Promise<boolean> {
  return dns.lookup(name).then(
    () => true,
    () => false,
  );
}
