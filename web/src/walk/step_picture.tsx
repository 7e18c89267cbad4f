// The picture of a step: members as large marks, and the messages of one round as arrows that stay.

import { useMemo } from "preact/hooks";

import { themeVersion } from "../common/theme";
import { actionsOfLink, cutOffAt } from "../lab/actions";
import { layoutOf, markRadius } from "../lab/layout";
import { markNode } from "../lab/marks";
import { kStateShapes, pagePalette, stateTitle, type Palette } from "../lab/palette";
import { markOf } from "../lab/picture";
import { MemberState } from "../lab/protocol";
import { Mark, ScaleLegend } from "../lab/summary";
import { arrowsOf, kArrowTitles, type Arrow } from "./arrows";
import type { Manner } from "./chapter";
import { kFlightShare } from "./lesson";
import { inState } from "./measures";
import type { Run, Shot } from "./recording";

const kSize = 500;
const kMiddle = kSize / 2;
/** Up to this many members are large, and have labels and arrows. */
const kSmallGroup = 24;
const kLargeRadius = 14;
/** The ring of a small group leaves room for the labels. */
const kRingShare = 0.8;
/** From the middle of a member to the end of an arrow, and to its label. */
const kArrowGap = 27;
const kLabelGap = 44;
/** The shapes of arrows, chosen by eye. */
const kArrowAside = 16;
const kArrowBend = 0.62;
const kLostLength = 40;
/** In a large group, up to this many members without the rumor are circled, so that they are found. */
const kCircledMax = 40;

type Point = readonly [number, number];

function placesOf(count: number): Point[] {
  const { x, y } = layoutOf("circle", count, new Int32Array(0));
  const size = count <= kSmallGroup ? kSize * kRingShare : kSize;
  return Array.from(x, (_, member) => [kMiddle + (x[member]! - 0.5) * size, kMiddle + (y[member]! - 0.5) * size]);
}

/** The point that lies `distance` from one point, in the direction of another. */
function towards([x, y]: Point, [toX, toY]: Point, distance: number): Point {
  const share = distance / (Math.hypot(toX - x, toY - y) || 1);
  return [x + (toX - x) * share, y + (toY - y) * share];
}

function beyond(place: Point, gap: number): Point {
  return towards(place, [kMiddle, kMiddle], -gap);
}

/** Arrows bend towards the middle, past the neighbours, and a little to their right, past their answers. */
function ArrowShape({ from, to, kind }: { from: Point; to: Point; kind: Arrow["kind"] }) {
  const [wayX, wayY] = towards([0, 0], [to[0] - from[0], to[1] - from[1]], kArrowAside);
  const bent = (a: number, b: number) => kMiddle + ((a + b) / 2 - kMiddle) * kArrowBend;
  const bend: Point = [bent(from[0], to[0]) - wayY, bent(from[1], to[1]) + wayX];
  const start = towards(from, bend, kArrowGap);
  const end = kind === "lost" ? towards(start, bend, kLostLength) : towards(to, bend, kArrowGap);
  const local = ([x, y]: Point) => [x - start[0], y - start[1]] as const;
  const [x, y] = local(end);
  const degrees = (Math.atan2(end[1] - bend[1], end[0] - bend[0]) * 180) / Math.PI;
  return (
    <g class={`walk-arrow ${kind}`} transform={`translate(${start.join(" ")})`}>
      <path class="shaft" d={kind === "lost" ? `M0 0L${x} ${y}` : `M0 0Q${local(bend).join(" ")} ${x} ${y}`} />
      <g class="head" style={{ "--way": `${-x}px, ${-y}px` }}>
        <path transform={`translate(${x} ${y}) rotate(${kind === "lost" ? 0 : degrees})`}
          d={kind === "lost" ? "M-5 -5L5 5M5 -5L-5 5" : "M2 0L-9 -4.5V4.5Z"} />
      </g>
    </g>
  );
}

/** Lines from the middle to the places where the ring is cut. */
function Cut({ run, places }: { run: Run; places: readonly Point[] }) {
  const side = cutOffAt(actionsOfLink(run.started.link), run.now.at_ms);
  const path = places.map(([x, y], member) => {
    const next = (member + 1) % places.length;
    if (side.has(member) === side.has(next)) return "";
    return `M${kMiddle} ${kMiddle}L${beyond([(x + places[next]![0]) / 2, (y + places[next]![1]) / 2], kLabelGap).join(" ")}`;
  });
  return <path class="walk-cut" d={path.join("")} />;
}

function Legend({ run, shot, arrows, numbers, palette }: {
  run: Run; shot: Shot; arrows: readonly Arrow[]; numbers: string | undefined; palette: Palette;
}) {
  const experiment = String(run.started.settings["experiment"]);
  return (
    <ul class="lab-legend" aria-label="The marks and their numbers">
      {numbers !== undefined ? <><li>{numbers}</li><ScaleLegend scale={run.scale} palette={palette} /></>
        : kStateShapes.map((shape, state) => inState(shot, state) > 0 && (
          <li key={state}>
            <Mark shape={shape} colour={palette.states[state] ?? palette.ink} />
            {stateTitle(state, experiment)} <b class="number">{inState(shot, state)}</b>
          </li>
        ))}
      {[...new Set(arrows.map((arrow) => arrow.kind))].map((kind) => (
        <li key={kind}>
          <svg viewBox="0 -8 24 16" width="24" height="16" aria-hidden="true" class={`walk-arrow ${kind}`}><path class="shaft" d="M0 0H24" /></svg>
          {kArrowTitles[kind]}
        </li>
      ))}
    </ul>
  );
}

/** While the messages of the last round fly, the members are shown as they were before it. */
export function StepPicture({ run, before, manner, numbers }: {
  run: Run; before: Run | null; manner: Manner; numbers: string | undefined;
}) {
  const settled = before ?? run;
  const shot = settled.now;
  const count = shot.states.length;
  const isSmall = count <= kSmallGroup;
  const palette = useMemo(pagePalette, [themeVersion.value]);
  const places = useMemo(() => placesOf(count), [count]);
  const marks = useMemo(() => {
    const values = run.scale === null ? null : shot.numbers;
    const scene = { states: shot.states, values, palette, scale: run.scale ?? { least: 0, most: 0 } };
    const radius = isSmall ? kLargeRadius : markRadius(count, "circle") * kSize;
    return places.map(([x, y], member) => markNode(...markOf(scene, member), x, y, radius));
  }, [shot, palette]);
  const arrows = isSmall ? arrowsOf(run, manner.draws) : [];
  const labels = isSmall ? places.map((_, member) => manner.label?.(settled, member) ?? "") : [];
  const missed = isSmall || inState(shot, MemberState.unaware) > kCircledMax ? []
    : places.filter((_, member) => shot.states[member] === MemberState.unaware);
  const described = labels.some((label) => label !== "") ? `: ${labels.join(", ")}` : "";
  return (
    <>
      <svg class={`walk-members ${before === null ? "" : "in-flight"}`} viewBox={`0 0 ${kSize} ${kSize}`} role="img"
        aria-label={`${count} members${described}`} style={{ "--flight": `${manner.roundMs * kFlightShare}ms` }}>
        {isSmall && <Cut run={run} places={places} />}
        <g key={run.now.round}>
          {arrows.map(({ from, to, kind }) => <ArrowShape from={places[from]!} to={places[to]!} kind={kind} />)}
        </g>
        <g>{marks}</g>
        {missed.map(([x, y]) => <circle class="walk-missed" cx={x} cy={y} r={8} />)}
        {labels.map((label, member) => {
          const [x, y] = beyond(places[member]!, kLabelGap);
          return <text key={member} x={x} y={y}>{label}</text>;
        })}
      </svg>
      <Legend run={run} shot={shot} arrows={arrows} numbers={numbers} palette={palette} />
    </>
  );
}
