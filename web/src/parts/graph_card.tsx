// The graph of all members, with the choice of its lines and groups.
import { useMemo, useState } from "preact/hooks";
import { escapeDirection } from "../common/direction";
import { Choice } from "../common/form";
import { choiceFilter, filter, go, overlayAddress } from "../common/router";
import { counted, microsText } from "../common/words";
import type { KnownMember } from "../daemon/members";
import type { OverlayStore } from "../daemon/overlay_store";
import type { Topology } from "../daemon/openapi";
import { Graph } from "../drawing/graph";
import type { GraphContent } from "../drawing/graph_view";
import { kDrawnMembersMax, type LayoutMember } from "../drawing/layout";
import { HostBadge, useTroubledHosts } from "./host_trouble";

type Links = "observers" | "measured" | "none";
/** "zone", "distance", or a label as "label:KEY". */
type Arrangement = string;
/** Labels offered for grouping. */
const kLabelsMax = 16;

/** Keys of labels that some member has, sorted. */
export function labelKeys(members: Iterable<KnownMember>): string[] {
  const keys = new Set<string>();
  for (const member of members) {
    for (const key of Object.keys(member.labels)) keys.add(key);
    if (keys.size >= kLabelsMax) break;
  }
  return [...keys].sort();
}

/**
 * The members, links and groups that the graph draws. The topology has only living members, so the
 * zone of a member is the value of its label `zoneLabel`, if there is one: the dead keep it.
 */
export function contentOf(members: readonly KnownMember[], topology: Topology | null, links: Links,
                          arrangement: Arrangement, zoneLabel = "", troubled: ReadonlySet<string> = new Set()): GraphContent {
  const places = new Map(topology?.members.map((each) => [each.id, each]));
  const label = arrangement.startsWith("label:") ? arrangement.slice(6) : zoneLabel;
  const drawn = members.map((member): LayoutMember => {
    const place = places.get(member.id);
    const group = label === "" ? (place?.zone ?? "") : (member.labels[label] ?? "");
    const status = member.status === "alive" && troubled.has(member.id) ? "troubled" : member.status;
    return { id: member.id, name: escapeDirection(member.name), status, isSelf: member.is_self,
      group: arrangement === "distance" ? "" : escapeDirection(group), x_us: place?.x_us ?? null, y_us: place?.y_us ?? null };
  });
  return { members: drawn, links: linksOf(members, topology, links), byCoordinates: arrangement === "distance",
    arrangement };
}

function linksOf(members: readonly KnownMember[], topology: Topology | null, links: Links): [string, string][] {
  if (links === "observers" && topology !== null) {
    const idAt = (index = -1) => topology.members[index]?.id ?? "";
    return topology.links.map(([from, to]) => [idAt(from), idAt(to)]);
  }
  const self = members.find((member) => member.is_self);
  if (links !== "measured" || self === undefined) return [];
  return members.filter((member) => member.is_rtt_measured === true).map((member) => [self.id, member.id]);
}

function Description({ member, isChosen, troubled }: {
  member: KnownMember | undefined; isChosen: boolean; troubled: ReadonlySet<string>;
}) {
  if (member === undefined) {
    return <span class="quiet">Purple ring: this member. Square: has problems. Ctrl and the wheel zoom; arrow keys choose.</span>;
  }
  return (
    <>
      <strong>{member.name}</strong> <HostBadge member={member} troubled={troubled} />
      {member.rtt_us !== undefined && <span>{microsText(member.rtt_us)} away</span>}
      {Object.entries(member.labels).map(([key, value]) => <span key={key} class="label">{key}={value}</span>)}
      {isChosen && <span class="quiet">Press Enter to open its page.</span>}
    </>
  );
}

export function GraphCard({ store }: { store: OverlayStore }) {
  const [links, setLinks] = choiceFilter<Links | "">("lines", ["", "observers", "measured", "none"]);
  const [arrangement, setArrangement] = filter("group", "zone");
  const [selected, setSelected] = useState("");
  const [hovered, setHovered] = useState("");
  const version = store.membersVersion.value;
  const topology = store.topology.value;
  // Only the detector with rings has observers.
  const shownLinks = links === "" ? ((topology?.links.length ?? 0) === 0 ? "measured" : "observers") : links;
  const members = useMemo(() => [...store.table.members.values()], [version]);
  const { troubled, problem } = useTroubledHosts(store);
  const content = useMemo(() => contentOf(members, topology, shownLinks, arrangement, store.zoneLabel, troubled),
    [members, topology, shownLinks, arrangement, store.zoneLabel, troubled]);
  const shown = store.table.members.get(hovered === "" ? selected : hovered);
  const open = (id: string) => go(overlayAddress(store.name, "members", id));
  return (
    <section class="card graph-card" aria-labelledby="graph-title">
      <div class="row title">
        <h2 id="graph-title">Members</h2>
        <span class="spring" />
        <Choice label="Grouped by" class="quiet" value={arrangement} onChoose={setArrangement} options={[
          ["zone", "zone"],
          ...labelKeys(members).map((key) => [`label:${key}`, `label ${key}`] as const),
          topology !== null && ["distance", "distance (coordinates)"],
        ]} />
        <Choice<Links> label="Lines" class="quiet" value={shownLinks} onChoose={setLinks} options={[
          topology !== null && ["observers", "which member observes which"],
          ["measured", "round trips measured from here"],
          ["none", "none"],
        ]} />
      </div>
      <p class="problem" role="alert">{problem}</p>
      <Graph label={`Graph of ${counted(members.length, "member")}`} content={content} selected={selected}
        onHover={setHovered} onSelect={setSelected} onOpen={open} />
      <p class="row description" aria-live="polite">
        <Description member={shown} troubled={troubled} isChosen={shown !== undefined && shown.id === selected} />
        {arrangement === "distance" && (
          <span class="quiet">The picture has two dimensions, the network more: neighbours here can be far apart.</span>
        )}
        {shownLinks === "observers" && (topology?.links_left_out ?? 0) > 0 && (
          <span>{counted(topology?.links_left_out ?? 0, "line")} not drawn.</span>
        )}
        {members.length > kDrawnMembersMax && (
          <span>{counted(members.length - kDrawnMembersMax, "member")} not drawn; the page Members lists all.</span>
        )}
      </p>
    </section>
  );
}
