import type { Refused } from "./errors.js";
import { Part, type Session } from "./session.js";

/**
 * An event that the daemon publishes when the connection of a session has ended. The event can
 * arrive after the client has connected again, so each connection gets a number.
 */
export class Will extends Part {
  /** The number of the latest connection, from 1. */
  connection = 0;

  /** `onConnected` is called for each connection, also if the daemon refuses the will. */
  constructor(
    session: Session,
    private readonly eventFor: (connection: number) => { topic: string; payload: string },
    private readonly onConnected: () => void,
  ) {
    super(session, "wills", {});
  }

  override body(): object {
    return this.eventFor(++this.connection);
  }

  override accepted(): void {
    this.onConnected();
  }

  override refused(refusal: Refused): void {
    this.session.onError(refusal);
    this.onConnected();
  }

  take(): void {}
}
