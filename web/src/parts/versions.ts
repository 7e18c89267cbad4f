// The versions of the members' daemons. Members do not gossip them, so the page sends the query `version`.
import { useLoaded } from "../common/requests";
import type { QueryAnswer, QueryResult } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";
import { may } from "../daemon/session";

/** Each member answers each open page. At the limit: the page does not ask, and names the command. */
export const kVersionMembersMax = 500;
/** Often enough to follow an upgrade. With the limit above, a page causes at most 17 answers a second. */
const kAskEveryMs = 30_000;

/** By the id of the member. */
export type Versions = ReadonlyMap<string, string>;
const kNone: Versions = new Map();

export function versionsOf(answers: readonly QueryAnswer[]): Versions {
  return new Map(answers.map(({ member, payload = "" }) => [member.id, /"version":"([^"]+)"/.exec(payload)?.[1] ?? "unreadable"]));
}

/** Why the page does not ask; empty if it does. */
export function whyNoVersions({ mayQuery, memberCount }: { mayQuery: boolean; memberCount: number }): string {
  if (!mayQuery) return "A read-only login cannot ask for versions: run “grapevine query version”.";
  if (memberCount <= kVersionMembersMax) return "";
  return `This page asks at most ${kVersionMembersMax} members for their versions: run “grapevine query version”.`;
}

/** `note` says why versions are missing. Overlays of gossiperl have no queries. */
export function useVersions(store: OverlayStore): { versions: Versions; note: string } {
  const overlay = store.overlay.value;
  const hasQueries = overlay?.state === "running" && overlay.protocol !== "gossiperl";
  const reason = hasQueries ? whyNoVersions({ mayQuery: may("publish"), memberCount: overlay.members_alive }) : "";
  const asks = hasQueries && reason === "";
  const { value, problem } = useLoaded(async (signal) => {
    if (!asks) return kNone;
    return versionsOf((await store.request<QueryResult>("POST", ["queries"], { body: { name: "version" }, signal })).answers);
  }, [store, asks], kAskEveryMs);
  return { versions: value ?? kNone, note: problem === "" ? reason : `The query for versions failed: ${problem}` };
}
