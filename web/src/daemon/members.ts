// The members of an overlay, and their last changes. Items of the stream update both.
import { Ring } from "./ring";
import type { Member, MemberItem, MembersItem, StreamItem } from "./openapi";

export type Status = Member["status"];
export const kStatuses: readonly Status[] = ["alive", "suspect", "dead", "left"];

/** Older changes are dropped. */
export const kChangesMax = 2_000;

/** A change of one member, for the timeline. */
export interface Change {
  at_ms: number;
  kind: string;
  id: string;
  name: string;
}

/** Other kinds ("updated", "path") are not changes of the status. */
const kTimelineKinds = ["joined", "suspected", "cleared", "died", "left", "returned", "forgotten"];

export interface KnownMember extends Member {
  /** When its status began, by the clock of this page. */
  since_ms: number;
}

function membersOf(item: MemberItem | MembersItem): Member[] {
  return item.type === "member" ? [item.member] : item.members;
}

/** The entries of an item in the timeline. */
function changesOf(item: StreamItem): Change[] {
  if ((item.type !== "member" && item.type !== "members") || !kTimelineKinds.includes(item.kind)) return [];
  return membersOf(item).map(({ id, name }) => ({ at_ms: item.seen_at_ms, kind: item.kind, id, name }));
}

export class MemberTable {
  readonly members = new Map<string, KnownMember>();
  readonly changes = new Ring<Change>(kChangesMax);

  /** Members that are not in the list are removed. */
  replace(members: readonly Member[], now_ms: number): void {
    this.members.clear();
    for (const member of members) this.put(member, now_ms);
  }

  /**
   * Returns whether the item is about members. Applying an item twice has the same result as once.
   */
  apply(item: StreamItem, now_ms: number): boolean {
    if (item.type !== "member" && item.type !== "members") return false;
    for (const member of membersOf(item)) this.change(item.kind, member, now_ms);
    changesOf(item).forEach((change) => this.changes.push(change));
    return true;
  }

  /** Inserts the changes before the page was opened in front of the others. */
  prepend(past: readonly StreamItem[]): void {
    const seen = this.changes.toArray();
    this.changes.clear();
    past.flatMap(changesOf).forEach((change) => this.changes.push(change));
    seen.forEach((change) => this.changes.push(change));
  }

  private change(kind: string, member: Member, now_ms: number): void {
    if (kind === "forgotten") this.members.delete(member.id);
    else this.put(member, now_ms);
  }

  private put(member: Member, now_ms: number): void {
    const before = this.members.get(member.id);
    const known: KnownMember = { ...member, since_ms: now_ms - member.status_age_ms };
    // The first item after a change has no round trip yet, so keep the old one.
    if (known.rtt_us === undefined && before?.rtt_us !== undefined) {
      known.rtt_us = before.rtt_us;
      known.is_rtt_measured = before.is_rtt_measured ?? false;
    }
    this.members.set(member.id, known);
  }
}
