import { Refused, toError } from "./errors.js";
import { Part, type Session } from "./session.js";
import type { Data, Query } from "./values.js";
import { readPayload, toBase64, type WireItem, type WireQuery } from "./wire.js";

const RUNNING_MAX = 64;

/** Answers the queries of one name until it is closed. */
export class Handler extends Part {
  #running = 0;

  constructor(
    session: Session,
    name: string,
    private readonly answer: (query: Query) => Data | Promise<Data>,
  ) {
    super(session, "handlers", { name });
  }

  /** @internal */
  take(item: WireItem): void {
    if (item.type !== "query") return;
    this.#reply(item.query).catch((cause: unknown) => {
      const message = `the query '${item.query.name}' gets no answer: ${toError(cause).message}`;
      this.session.onError(new Error(message, { cause }));
    });
  }

  async #reply(query: WireQuery): Promise<void> {
    if (this.#running >= RUNNING_MAX) throw new Error(`${RUNNING_MAX} are running`);
    this.#running++;
    try {
      const answer = await this.answer({ sender: query.from.name, ...readPayload(query) });
      const body = { payload_base64: this.#encode(query, answer) };
      await this.session.http.request("POST", `queries/${query.id}/answer`, body).catch((error) => {
        // 404: another application was faster, or nobody waits.
        if (!(error instanceof Refused && error.status === 404)) throw error;
      });
    } finally {
      this.#running--;
    }
  }

  /**
   * A handler in plain JavaScript often returns the result of its work, such as `true`. Its host must
   * not count as silent for that. A handler that returns nothing or an array gives no answer.
   */
  #encode(query: WireQuery, answer: Data): string {
    try {
      return toBase64(answer);
    } catch (cause) {
      if (answer === undefined || answer === null || Array.isArray(answer)) throw cause;
      const message = `the query '${query.name}' gets an empty answer: ${toError(cause).message}`;
      this.session.onError(new Error(message, { cause }));
      return "";
    }
  }
}
