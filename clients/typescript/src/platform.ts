// What differs between Node and browsers: finding the daemon, and sending one request.
import { Unavailable } from "./errors.js";
import type { Options } from "./values.js";

export type Endpoint = { url: string; token?: string; overlay?: string };
export type Outgoing = {
  method: string;
  headers: Record<string, string>;
  body?: string;
  signal: AbortSignal;
};

export type Deletion = { url: string; path: string; headers: Record<string, string> };

export interface Incoming {
  status: number;
  header(name: string): string;
  body: AsyncIterable<string>;
}

export interface Platform {
  find(token: string | undefined): Promise<Endpoint>;
  send(url: string, path: string, request: Outgoing): Promise<Incoming>;
  closeIdle(): void;
  /** Sends these if the process exits without a failure. Returns a function that undoes it. */
  deleteAtCleanExit?(source: () => Deletion[]): () => void;
}

export function checkUrl(url: string | undefined): void {
  if (!url || /^(https?:\/\/|unix:)./.test(url)) return;
  throw new TypeError(`'${url}' is no URL of a daemon; write http://HOST:PORT or unix:PATH`);
}

export async function loadPlatform(options: Options): Promise<Platform> {
  // Node's fetch cannot use a Unix socket.
  if (typeof process !== "undefined" && process.versions?.node) {
    return (await import("./node.js")).nodePlatform(options);
  }
  return {
    async find(token) {
      const url = (options.url ?? location.origin).replace(/\/+$/, "");
      // A failed fetch does not say whether it was sent, so a harmless one comes first.
      const signal = AbortSignal.timeout(options.timeoutMs ?? 30_000);
      await fetch(`${url}/v1/health`, { signal }).catch(() => {
        throw new Unavailable(`cannot reach ${url}; is ${location.origin} in its http.origins?`);
      });
      return { url, token, overlay: options.overlay };
    },
    async send(url, path, request) {
      const response = await fetch(url + path, request);
      const header = (name: string) => response.headers.get(name) ?? "";
      return { status: response.status, header, body: piecesOf(response) };
    },
    closeIdle() {}, // The browser manages its connections.
  };
}

async function* piecesOf(response: Response): AsyncIterable<string> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  while (reader) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}
