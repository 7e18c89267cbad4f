// Where the daemon is on this site.

/** The part of the page's path before /ui/: "/gossip" behind a proxy that serves the daemon there, else "". */
export function rootOf(pagePath: string): string {
  return pagePath.slice(0, Math.max(0, pagePath.lastIndexOf("/ui/")));
}

export const kRoot = typeof location === "undefined" ? "" : rootOf(location.pathname);

/** The address of a path of the API. With the origin, because a path that begins with "//" would name a host. */
export function daemonUrl(path: string): string {
  return `${location.origin}${kRoot}${path}`;
}
