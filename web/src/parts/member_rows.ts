// The members that the table shows, in their order.
import type { KnownMember, Status } from "../daemon/members";
import type { Versions } from "./versions";

export type SortKey = "name" | "status" | "rtt" | "since" | "address" | "version" | "role";

interface RowFilter {
  text: string;
  /** Empty: all. */
  status: Status | "";
  sort: SortKey;
  isDown: boolean;
}

/** By severity, so that problems come first. */
const kStatusRank: Record<Status, number> = { dead: 0, suspect: 1, left: 2, alive: 3 };

/** All words of the search must occur in the name, id, an address, a label, the version or the role. */
function matches(member: KnownMember, version: string, words: readonly string[]): boolean {
  const labels = Object.entries(member.labels).map(([key, value]) => `${key}=${value}`).join(" ");
  const text = `${member.name} ${member.id} ${member.addresses.join(" ")} ${labels} ${member.status} ${version} ${member.role ?? ""}`
    .toLowerCase();
  return words.every((word) => text.includes(word));
}

function keyOf(member: KnownMember, version: string, sort: SortKey): string | number {
  switch (sort) {
    case "name": return member.name;
    case "status": return kStatusRank[member.status];
    case "rtt": return member.rtt_us ?? Number.POSITIVE_INFINITY;
    case "since": return -member.since_ms;
    case "address": return member.addresses[0] ?? "";
    // With numbers of equal width, 0.10.0 follows 0.9.0.
    case "version": return version.replace(/\d+/g, (digits) => digits.padStart(6, "0"));
    case "role": return member.role ?? "";
  }
}

/** The rows in order. Members with an equal key are sorted by name, then by id. */
export function memberRows(members: Iterable<KnownMember>, filter: RowFilter, versions?: Versions): KnownMember[] {
  const words = filter.text.toLowerCase().split(/\s+/);
  const sign = filter.isDown ? -1 : 1;
  const keyed: { key: string | number; member: KnownMember }[] = [];
  for (const member of members) {
    if (filter.status !== "" && member.status !== filter.status) continue;
    const version = versions?.get(member.id) ?? "";
    if (matches(member, version, words)) keyed.push({ key: keyOf(member, version, filter.sort), member });
  }
  keyed.sort((a, b) => {
    if (a.key < b.key) return -sign;
    if (a.key > b.key) return sign;
    if (a.member.name !== b.member.name) return a.member.name < b.member.name ? -1 : 1;
    return a.member.id < b.member.id ? -1 : 1;
  });
  return keyed.map((each) => each.member);
}
