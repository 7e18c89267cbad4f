// The platform of browsers.
import { Unavailable } from "./errors.js";
import type { PieceHandler, Platform } from "./platform.js";
import type { Options } from "./values.js";

export function browserPlatform(options: Options): Platform {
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
    async send({ url }, path, { abort, ...request }) {
      const response = await fetch(url + path, { ...request, signal: abort.signal } as RequestInit);
      const header = (name: string) => response.headers.get(name) ?? "";
      return { status: response.status, header, read: (onPiece) => read(response, onPiece) };
    },
    closeIdle() {}, // The browser manages its connections.
  };
}

async function read(response: Response, onPiece: PieceHandler): Promise<void> {
  const reader = response.body?.getReader();
  while (reader) {
    const { done, value } = await reader.read();
    if (done) return;
    await onPiece(value);
  }
}
