type Server = { clientCount?: number; answerCount: number; isSettled: boolean };

/**
 * The acknowledgements that one broadcast expects from other servers.
 *
 * Socket.IO waits for one count of clients from each server, and for that many answers. It cannot
 * lower a count. So it gets the count only when the server has sent all answers, or has ended.
 */
export class RemoteAcks {
  readonly #servers = new Map<string, Server>();
  #knowsAllServers = false;

  constructor(
    private readonly onCount: (clientCount: number) => void,
    private readonly onAnswer: (answer: unknown) => void,
  ) {}

  /** Socket.IO has counted these servers. A response of a further one would spoil its count. */
  expect(uids: Iterable<string>): void {
    for (const uid of uids) this.#unsettled(uid);
    this.#knowsAllServers = true;
  }

  count(uid: string, clientCount: number): void {
    const server = this.#unsettled(uid);
    if (!server) return;
    server.clientCount = clientCount;
    if (server.answerCount === clientCount) this.settle(uid);
  }

  answer(uid: string, answer: unknown): void {
    const server = this.#unsettled(uid);
    if (!server) return;
    this.onAnswer(answer);
    if (++server.answerCount === server.clientCount) this.settle(uid);
  }

  /** Stops waiting for this server. */
  settle(uid: string): void {
    const server = this.#servers.get(uid);
    if (!server || server.isSettled) return;
    server.isSettled = true;
    this.onCount(server.answerCount);
  }

  #unsettled(uid: string): Server | undefined {
    if (!this.#knowsAllServers && !this.#servers.has(uid))
      this.#servers.set(uid, { answerCount: 0, isSettled: false });
    const server = this.#servers.get(uid);
    return server?.isSettled ? undefined : server;
  }
}
