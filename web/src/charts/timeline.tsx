// The history as marks on a time axis, with one lane per kind.
import { scaleTime } from "d3-scale";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { kShapes, type Tone } from "../common/shapes";
import { momentText, tickTexts } from "../common/words";
import type { HistoryEntry } from "../daemon/openapi";
import "./charts.css";

export const kLanes = {
  incident: "Incidents", outage: "Outages", member: "Members", instance: "Instances", condition: "Conditions",
  drain: "Drains", failover: "Failovers", reconfiguration: "Reconfigurations", key: "Keys",
} satisfies Record<Exclude<HistoryEntry["kind"], "away">, string>;

/** In pixels. Marks of one lane that are nearer become one. */
const kMarkGap = 14;
const kLaneHeight = 24;
const kTitlesWidth = 124;
const kTickGap = 130;
/** Below this width, the titles stand above their lanes. */
const kNarrowWidth = 520;
const kToneRanks: Tone[] = ["info", "well", "paused", "warning", "error"];
const kRecoveries: HistoryEntry["event"][] = ["returned", "passing", "ended", "restored", "failed_back", "up", "closed"];

export function toneOf({ severity, event }: HistoryEntry): Tone {
  if (severity !== "info") return severity;
  return event === "drained" ? "paused" : kRecoveries.includes(event) ? "well" : "info";
}

interface Mark {
  x: number;
  count: number;
  /** The worst of its entries, so that good news does not hide a death. */
  entry: HistoryEntry;
}

/** Marks that would overlap are one. */
export function marksOf(entries: readonly HistoryEntry[], xOf: (at_ms: number) => number): Mark[] {
  const rankOf = (entry: HistoryEntry) => kToneRanks.indexOf(toneOf(entry));
  const marks: Mark[] = [];
  for (const entry of [...entries].sort((a, b) => a.at_ms - b.at_ms)) {
    const last = marks.at(-1);
    if (last === undefined || xOf(entry.at_ms) - last.x >= kMarkGap) marks.push({ x: xOf(entry.at_ms), count: 1, entry });
    else Object.assign(last, { count: last.count + 1, entry: rankOf(entry) > rankOf(last.entry) ? entry : last.entry });
  }
  return marks;
}

function Lane({ entries, xOf }: { entries: HistoryEntry[]; xOf: (at_ms: number) => number }) {
  return (
    <>
      {entries.filter(({ count }) => count > 1).map((entry, index) => (
        <line key={index} class={`fold tone-${toneOf(entry)}`} x1={xOf(entry.at_ms)} x2={xOf(entry.last_at_ms)} />
      ))}
      {marksOf(entries, xOf).map(({ x, count, entry }) => (
        <path key={x} class={`tone-${toneOf(entry)}`} d={kShapes[toneOf(entry)]} transform={`translate(${x})`}>
          <title>{momentText(entry.at_ms)}: {entry.text}{count > 1 && `, and ${count - 1} more`}</title>
        </path>
      ))}
    </>
  );
}

export function Timeline({ entries, from_ms, to_ms }: { entries: readonly HistoryEntry[]; from_ms: number; to_ms: number }) {
  const holder = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([seen]) => setWidth(seen?.contentRect.width ?? 0));
    if (holder.current !== null) observer.observe(holder.current);
    return () => observer.disconnect();
  }, []);
  const isNarrow = width < kNarrowWidth;
  const [left, right, laneHeight] = isNarrow ? [8, width - 8, 1.5 * kLaneHeight] : [kTitlesWidth, width - 8, kLaneHeight];
  const scale = scaleTime([from_ms, to_ms], [left, right]).clamp(true);
  const lanes = Object.entries(kLanes).filter(([kind]) => entries.some((entry) => entry.kind === kind));
  const bottom = Math.max(1, lanes.length) * laneHeight;
  // A number at the edge would be cut.
  const ticks = scale.ticks((right - left) / kTickGap).filter((tick) => scale(tick) > 32 && scale(tick) < width - 32);
  const texts = tickTexts(ticks);
  return (
    <div ref={holder} class="timeline">
      <svg width="100%" height={bottom + 22} role="img" aria-label="Timeline. The list below has the same entries in words.">
        <pattern id="away" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <rect width="2" height="7" />
        </pattern>
        {entries.filter(({ kind }) => kind === "away").map(({ at_ms, last_at_ms, text }) => (
          <rect key={at_ms} fill="url(#away)" x={scale(at_ms)} width={Math.max(4, scale(last_at_ms) - scale(at_ms))} height={bottom}>
            <title>{text}</title>
          </rect>
        ))}
        {ticks.map((tick, index) => (
          <g key={tick.getTime()} transform={`translate(${scale(tick)})`}>
            <line y2={bottom + 3} /><text y={bottom + 17} text-anchor="middle">{texts[index]}</text>
          </g>
        ))}
        {lanes.map(([kind, title], index) => (
          <g key={kind} transform={`translate(0 ${(index + 1) * laneHeight - kLaneHeight / 2})`}>
            <text y={isNarrow ? -11 : 4}>{title}</text>
            <line x1={left} x2={right} />
            <Lane entries={entries.filter((entry) => entry.kind === kind)} xOf={scale} />
          </g>
        ))}
      </svg>
    </div>
  );
}
