// The platform of browsers.
import { Unavailable } from "./errors.js";
import type { Platform } from "./platform.js";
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
    async send({ url }, path, request) {
      const response = await fetch(url + path, request as RequestInit);
      const header = (name: string) => response.headers.get(name) ?? "";
      return { status: response.status, header, body: piecesOf(response) };
    },
    closeIdle() {}, // The browser manages its connections.
  };
}

async function* piecesOf(response: Response): AsyncIterable<Uint8Array> {
  const reader = response.body?.getReader();
  while (reader) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}
