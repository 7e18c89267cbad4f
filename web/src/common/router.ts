// The address after `#` says which page is shown, so that links, reload and Back work. Browsers do
// not send this part to the daemon.
import { signal } from "@preact/signals";

/**
 * The pages of an overlay and their titles, in the order of the tabs. pages/NAME.tsx draws the page
 * NAME.
 */
export const kOverlayPages = {
  overview: "Overview",
  services: "Services",
  members: "Members",
  events: "Events",
  state: "Key-value store",
  aggregates: "Aggregates",
  queries: "Queries",
  sql: "SQL",
  gossip: "Gossip",
};
export type OverlayPage = keyof typeof kOverlayPages;

/** Lists whose entries have pages of their own, with the files in pages/ that draw them. */
export const kEntryPages: Partial<Record<OverlayPage, string>> = { members: "member", services: "service", events: "jobs" };

export interface OverlayRoute {
  page: "overlay";
  overlay: string;
  part: OverlayPage;
  /** The id or name of one member, or the name of one service or group; empty for all other pages. */
  entry: string;
  query: URLSearchParams;
}

export interface WalkRoute {
  page: "walk";
  /** A name such as "story" or "build", or the number of a chapter. */
  chapter: string;
  /** The step within it; empty for the first. */
  step: string;
}

export type Route =
  | { page: "overlays" }
  | OverlayRoute
  | { page: "lab"; link: string }
  | WalkRoute
  | { page: "manual" }
  | { page: "unknown"; address: string };

/** The path and the query of a hash. */
const kAddress = /^#?([^?]*)\??(.*)$/s;

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // An incomplete escape: no overlay has such a name.
  }
}

function overlayRoute([overlay, part = "overview", entry = "", ...more]: string[], query: string): Route | null {
  if (overlay === undefined || more.length > 0 || !Object.hasOwn(kOverlayPages, part)) return null;
  if (entry !== "" && !Object.hasOwn(kEntryPages, part)) return null;
  return { page: "overlay", overlay, part: part as OverlayPage, entry, query: new URLSearchParams(query) };
}

/** Reads addresses such as `#/o/NAME/events?topic=x`. */
export function parseRoute(hash: string): Route {
  const [, path = "", query = ""] = kAddress.exec(hash) ?? [];
  const [first, ...rest] = path.split("/").filter((part) => part !== "").map(decoded);
  if (first === undefined) return { page: "overlays" };
  if (first === "lab" && rest.length === 0) return { page: "lab", link: query };
  if (first === "manual" && rest.length === 0) return { page: "manual" };
  if (first === "walk" && rest.length <= 2) return { page: "walk", chapter: rest[0] ?? "1", step: rest[1] ?? "" };
  return (first === "o" ? overlayRoute(rest, query) : null) ?? { page: "unknown", address: hash };
}

/** The address of a page of an overlay, for links. */
export function overlayAddress(overlay: string, part: OverlayPage = "overview", entry = ""): string {
  const parts = part === "overview" ? [overlay] : entry === "" ? [overlay, part] : [overlay, part, entry];
  return `#/o/${parts.map((each) => encodeURIComponent(each)).join("/")}`;
}

/** The address of the history of a key. The list below it shows the keys that start with `prefix`. */
export function keyAddress(overlay: string, key: string, prefix = ""): string {
  return `${overlayAddress(overlay, "state")}?${new URLSearchParams(prefix === "" ? { key } : { prefix, key }).toString()}`;
}

/** The address of the jobs of a group. */
export function jobsAddress(overlay: string, group: string): string {
  return overlayAddress(overlay, "events", group);
}

export const route = signal<Route>(parseRoute(typeof location === "undefined" ? "" : location.hash));

if (typeof window !== "undefined") {
  // The lab can replace the address between its change and this event.
  window.addEventListener("hashchange", ({ newURL }) => {
    route.value = parseRoute(newURL === "" ? location.hash : new URL(newURL).hash);
  });
}

export function go(address: string): void {
  location.hash = address;
}

/**
 * A filter of the page, and the function that changes it. Filters are in the address, so that links
 * and reloads keep them. A change replaces the address: Back leaves the page, not the last letter.
 */
export function filter(name: string, fallback = ""): [string, (value: string) => void] {
  const now = route.value;
  return [(now.page === "overlay" ? now.query.get(name) : null) ?? fallback, (value) => {
    const [, path = "", text = ""] = kAddress.exec(location.hash) ?? [];
    const query = new URLSearchParams(text);
    if (value === fallback) query.delete(name);
    else query.set(name, value);
    const hash = `#${path}?${query.toString()}`.replace(/\?$/, "");
    history.replaceState(null, "", hash);
    route.value = parseRoute(hash);
  }];
}

/** A filter with one of these values. The first is the default. */
export function choiceFilter<T extends string>(name: string, values: readonly [T, ...T[]]): [T, (value: T) => void] {
  const [text, set] = filter(name, values[0]);
  return [values.find((value) => value === text) ?? values[0], set];
}

/** The order of a table: `sort=name`, or `sort=-name` for descending. The first key is the default. */
export function sortFilter<T extends string>(keys: readonly [T, ...T[]]) {
  const [text, set] = filter("sort", keys[0]);
  const sort = { key: keys.find((key) => key === text.replace(/^-/, "")) ?? keys[0], isDown: text.startsWith("-") };
  return { sort, onSort: (key: string) => set(key === sort.key && !sort.isDown ? `-${key}` : key) };
}
