// Lets Node's fetch call services by name. It chooses the instance below fetch, in a dispatcher, so
// redirects, the Host header, certificates and `response.url` all have the name of the service.
import type { Client } from "./client.js";
import { FetchCall } from "./fetch_call.js";
import { KnownNames } from "./known_names.js";
import type { SharedList } from "./shared_lists.js";
import { type Dispatcher, globalDispatcher } from "./undici.js";
import { abortable } from "./waiting.js";

const NAMES_MAX = 128; // Half of the parts that a session can have.
const SERVICE_URL = /^\s*(?:http:\/\/([\w-]+)(?::80)?|https:\/\/([\w-]+)(?::443)?)(?:[/?#]|$)/i;
const WITH_PORT = /^[^/]*\/\/[\w-]+:/;

/**
 * Returns a `fetch` for which a host without a dot, other than localhost, is a service if it has no
 * port. With the default port written out, the daemon or a saved list must know that name. It
 * rejects with a `TypeError`, as `fetch` does, whose `cause` is the error of the call.
 */
export function fetchByName(client: Client): typeof fetch {
  if (typeof process === "undefined" || !process.versions?.undici) {
    throw new TypeError("fetchByName needs the fetch of Node; use lookup.call instead");
  }
  const plainFetch = fetch; // The application may replace the global one with the result.
  const recent = new Map<string, SharedList>(); // The one that was used last is at the end.
  const known = KnownNames.of(client._lists);
  let latest: SharedList | undefined;

  function listOf(name: string): SharedList {
    if (latest?.service === name && !latest.error) return latest;
    let list = recent.get(name);
    recent.delete(name);
    if (recent.size >= NAMES_MAX) {
      const oldest = recent.values().next().value!;
      recent.delete(oldest.service);
      void oldest.release();
    }
    if (!list || list.error) list = client._lists.acquire(name, []);
    recent.set(name, list);
    return (latest = list);
  }

  const routeAbove = (given?: Dispatcher): Dispatcher => ({
    dispatch(options, handler) {
      const dispatcher = given ?? globalDispatcher(handler);
      const name = serviceOf(options.origin); // A redirect can lead to any host.
      if (!name) return dispatcher.dispatch(options, handler);
      void new FetchCall(listOf(name), dispatcher, options, handler).start();
      return true;
    },
  });

  const fetchService: typeof fetch = (input, init) => {
    const dispatcher = routeAbove((init as { dispatcher?: Dispatcher } | undefined)?.dispatcher);
    // A Request can serve as the options, but its fields cannot be copied.
    if (init instanceof Request) input = new Request(input, init);
    return plainFetch(input, Object.assign({}, init, { dispatcher }));
  };

  return (input, init) => {
    const url = input instanceof Request ? input.url : String(input);
    const name = serviceOf(url);
    if (!name) return plainFetch(input, init);
    if (!WITH_PORT.test(url)) return fetchService(input, init);
    return abortable(known.has(name), init?.signal ?? undefined).then((isKnown) =>
      (isKnown ? fetchService : plainFetch)(input, init),
    );
  };
}

/** It reads the text, which is faster than `new URL` and cannot throw. */
function serviceOf(url: string): string | undefined {
  const found = SERVICE_URL.exec(url);
  const host = (found?.[1] ?? found?.[2])?.toLowerCase();
  return host === "localhost" ? undefined : host;
}
