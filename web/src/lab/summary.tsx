// A run in words and numbers: the legend of the picture, the last changes, and the summary.

import { shortNumber } from "../charts/scale";
import { themeVersion } from "../common/theme";
import type { Bench } from "./bench";
import { markNode, type Shape } from "./marks";
import { kInformedTitle, kStateShapes, packetTitle, pagePalette, scaleColour, stateTitle, type Palette } from "./palette";
import type { ValueScale } from "./picture";
import type { LabPlayer } from "./player";
import { MemberState, PacketKind, type Note } from "./protocol";
import { informedMembers, valueScale } from "./scene";

/** Other names are shown without change. */
const kSummaryTitles: Record<string, string> = {
  rounds: "Rounds",
  infected: "Share that knows the rumor",
  spreading: "Share that still sends it",
  up: "Running members",
  joined: "Share that knows all members",
  residue: "Residue: share that never received the rumor",
  messages_per_member: "Messages per member",
  copies_per_member: "Copies of the rumor per member",
  duplicates: "Duplicates",
  lost: "Lost messages",
  relative_variance: "Variance, relative to the beginning",
  mean: "Mean of the members' numbers",
  true_mean: "True mean",
  factor: "Factor of the variance per round",
  behind: "Members that lack entries",
  copies: "Sent entries",
  needless: "Entries sent without need",
  bytes_per_member: "Bytes per member",
  t_last_ms: "Time until the last member received it (ms)",
  t_mean_ms: "Mean time until a member received it (ms)",
  variance: "Variance",
  different: "Differing entries",
  false_deaths: "False deaths",
  suspicions: "Suspicions",
  requests: "Requests",
  failed_requests: "Failed requests",
};

export function Mark({ shape, colour }: { shape: Shape; colour: string }) {
  return <svg viewBox="0 0 16 16" width="16" height="16" aria-hidden="true">{markNode(shape, colour, 8, 8, 4.5)}</svg>;
}

/** The meaning of the colours, if they show numbers. */
export function ScaleLegend({ scale, palette }: { scale: ValueScale | null; palette: Palette }) {
  if (scale === null) return null;
  return (
    <li class="lab-scale">
      <span class="number">{shortNumber(scale.least)}</span>
      <svg viewBox="0 0 100 12" width="100" height="12" aria-hidden="true">
        {Array.from({ length: 20 }, (_, step) => (
          <rect key={step} x={step * 5} y="0" width="5.2" height="12" fill={scaleColour(palette.scale, step / 19)} />
        ))}
      </svg>
      <span class="number">{shortNumber(scale.most)}</span>
    </li>
  );
}

export function Legend({ bench, player }: { bench: Bench; player: LabPlayer }) {
  void [player.drawn.value, themeVersion.value];
  const palette = pagePalette();
  const counts = player.store.countStates();
  // If colours show numbers, only these two states have their own mark.
  const isShaped = (state: number) =>
    valueScale(player) === null || state === MemberState.down || state === MemberState.joining;
  const informed = informedMembers(player).length;
  const sent = new Set(player.store.shown?.sent.map((each) => each[2]) ?? []);
  return (
    <ul class="lab-legend" aria-label="The marks and their numbers">
      <ScaleLegend scale={valueScale(player)} palette={palette} />
      {counts.map((count, state) =>
        count === 0 || !isShaped(state) ? null : (
          <li key={state}>
            <Mark shape={kStateShapes[state] ?? "ring"} colour={palette.states[state] ?? palette.ink} />
            {stateTitle(state, bench.experimentName)} <b class="number">{count}</b>
          </li>
        ),
      )}
      {informed > 0 && <li><Mark shape="hoop" colour={palette.informed} />{kInformedTitle} <b class="number">{informed}</b></li>}
      {[...sent].sort().map((kind) => (
        <li key={`sent${kind}`} class="quiet">
          <Mark shape={kind === PacketKind.lost ? "cross" : "square"} colour={palette.packets[kind] ?? palette.ink} />
          {packetTitle(kind)}
        </li>
      ))}
    </ul>
  );
}

/** The exported file contains more notes. */
const kNotesShown = 12;

const kNoteWords: Record<string, (note: Note) => string> = {
  killed: (note) => `member ${note.member} is killed`,
  back: (note) => `member ${note.member} is restarted`,
  suspected: (note) => `member ${note.by} is the first to suspect member ${note.member}`,
  dead: (note) => `member ${note.by} is the first to declare member ${note.member} dead, ${note.after_ms} ms after its death`,
  dead_to_all: (note) => `member ${note.member} is dead to all members, ${note.after_ms} ms after its death`,
  false_death: (note) => `member ${note.by} declares member ${note.member} dead, but it is alive`,
  learned: (note) => (note.hops === 0 ? `member ${note.member} starts a rumor`
    : `member ${note.member} receives the rumor${note.from === undefined ? "" : ` from member ${note.from}`}`),
  refused: (note) => `member ${note.member} cannot start a rumor now`,
};

export function noteWords(note: Note): string {
  const words = kNoteWords[note.kind]?.(note) ?? `${note.kind}: member ${note.member ?? "?"}`;
  return `${(note.at_ms / 1000).toFixed(2)} s: ${words}`;
}

export function Notes({ player }: { player: LabPlayer }) {
  void player.drawn.value;
  const { notes } = player.store;
  if (notes.length === 0) return null;
  return (
    <section class="card" aria-label="Last changes">
      <h2>Last changes</h2>
      <ol class="lab-notes">
        {notes.slice(-kNotesShown).reverse().map((note) => <li key={noteWords(note)}>{noteWords(note)}</li>)}
      </ol>
    </section>
  );
}

function summaryRows(summary: Record<string, unknown>): [string, string][] {
  return Object.entries(summary)
    .filter((entry): entry is [string, number] => typeof entry[1] === "number")
    .map(([name, value]) => [kSummaryTitles[name] ?? name.replace(/_/g, " "),
      Number.isSafeInteger(value) ? String(value) : shortNumber(value)]);
}

export function Summary({ bench }: { bench: Bench }) {
  const players = bench.players.value;
  for (const player of players) void player.drawn.value;
  if (!players.some((player) => player.store.ended !== null)) return null;
  return (
    <section class="card" aria-label="Summary">
      {players.map((player, index) => {
        const ended = player.store.ended;
        if (ended === null) return null;
        return (
          <div key={index}>
            <h2>{bench.runName(index) || "Summary"}</h2>
            <dl class="lab-numbers">
              {summaryRows(ended.summary).map(([name, value]) => (
                <div key={name}><dt>{name}</dt><dd class="number">{value}</dd></div>
              ))}
            </dl>
            <p class="quiet">
              Trace hash <code class="lab-hash">{ended.trace_hash}</code>: the same for every run of this link.
            </p>
          </div>
        );
      })}
    </section>
  );
}

/** Replaces the picture if there are too many members to draw. */
export function Bars({ bench, player }: { bench: Bench; player: LabPlayer }) {
  void [player.drawn.value, themeVersion.value];
  const palette = pagePalette();
  const total = Math.max(1, player.store.memberCount);
  return (
    <div class="lab-bars" role="img"
      aria-label={`The number of members in each state; ${total} members are too many for a picture`}>
      <p class="quiet">{total.toLocaleString("en")} members are too many for a picture.</p>
      {player.store.countStates().map((count, state) =>
        count === 0 ? null : (
          <div key={state} class="lab-bar">
            <span>{stateTitle(state, bench.experimentName)}</span>
            <span class="lab-bar-track">
              <span class="lab-bar-fill" style={{
                width: `${(100 * count) / total}%`, background: palette.states[state] ?? palette.ink,
              }} />
            </span>
            <b class="number">{count}</b>
          </div>
        ),
      )}
    </div>
  );
}
