// Draws a run of the experiment rumor as a moving SVG. A member stands in the column of the round
// in which it heard the rumor, so the last moment shows the whole run. The loop begins with that
// moment, for viewers that draw only a still picture.
import { PacketKind, type Frame } from "../../src/lab/protocol.ts";

const [kWidth, kHeight] = [720, 240];
const [kLeft, kRight, kMiddle, kColumnHeight, kGapMax] = [84, 690, 112, 146, 34];
const [kRoundSeconds, kHoldSeconds] = [0.9, 1.5];
/** The share of a round in which its messages travel. */
const kFlight = 0.7;
/** An image cannot see the colours of its page, so these suit both white and black. */
const [kGrey, kGrape, kVine, kMessage] = ["#768090", "#8f6be0", "#3aa57c", "#e69f00"];

type Places = Map<number, readonly [x: number, y: number]>;

interface Round {
  /** The members that heard the rumor in this round, each with its teller. The source has none. */
  tellers: Map<number, number | undefined>;
  messages: Frame["sent"];
}

/** Up to the last round in which a member heard the rumor. */
function roundsOf(frames: readonly Frame[]): Round[] {
  const rounds = frames.map(({ notes, sent }): Round => ({
    tellers: new Map(notes.filter(({ kind }) => kind === "learned").map(({ member, from }) => [member!, from])),
    messages: sent.filter(([, , kind]) => kind === PacketKind.push),
  }));
  while (rounds.at(-1)?.tellers.size === 0) rounds.pop();
  return rounds;
}

const columnOf = (round: number, count: number) => Math.round(kLeft + ((kRight - kLeft) * round) / (count - 1));

/** A column has the order of its tellers, so that few lines cross. */
function placesOf(rounds: readonly Round[]): Places {
  const places: Places = new Map();
  rounds.forEach(({ tellers }, round) => {
    const heightOfTeller = (member: number) => places.get(tellers.get(member) ?? -1)?.[1] ?? 0;
    const gap = Math.min(kGapMax, kColumnHeight / (tellers.size - 1));
    [...tellers.keys()].sort((a, b) => heightOfTeller(a) - heightOfTeller(b)).forEach((member, index) => {
      places.set(member, [columnOf(round, rounds.length), Math.round(kMiddle + gap * (index - (tellers.size - 1) / 2))]);
    });
  });
  return places;
}

function curve(places: Places, from: number, to: number): string {
  const [[x1, y1], [x2, y2]] = [places.get(from)!, places.get(to)!];
  const bend = x1 === x2 ? x1 + 20 : (x1 + x2) / 2;
  return `<path pathLength="1" d="M${x1} ${y1}C${bend} ${y1} ${bend} ${y2} ${x2} ${y2}"/>`;
}

/** The classes of a round: its lines grow, its messages travel, and then its members have heard. */
function animationsOf(round: number, count: number): string {
  const seconds = 2 * kHoldSeconds + count * kRoundSeconds;
  const at = (rounds: number) => `${((100 * (kHoldSeconds + rounds * kRoundSeconds)) / seconds).toFixed(1)}%`;
  const [cleared, sent, arrived, shown] = [at(0.4), at(round), at(round + kFlight), at(round + 0.9)];
  const keyframes = {
    line: `${at(0)}{opacity:1}${cleared}{opacity:0;stroke-dashoffset:0}${at(0.5)}{opacity:0;stroke-dashoffset:1}`
      + `${sent}{opacity:1;stroke-dashoffset:1}${arrived}{stroke-dashoffset:0}`,
    message: `${sent}{opacity:0;stroke-dashoffset:0}${at(round + 0.1)}{opacity:1}`
      + `${arrived}{opacity:1;stroke-dashoffset:-.99}${shown}{opacity:0;stroke-dashoffset:-.99}`,
    heard: `${at(0)},${shown}{opacity:1}${cleared},${arrived}{opacity:0}`,
  };
  return Object.entries(keyframes).map(([name, steps]) =>
    `.${name}${round}{animation:${name}${round} ${seconds.toFixed(1)}s ease-in-out infinite}@keyframes ${name}${round}{${steps}}`).join("\n");
}

/** `frames` has the start of the run, and then one frame for each round. `link` names the run. */
export function rumorPicture(frames: readonly Frame[], link: string): string {
  const rounds = roundsOf(frames);
  const places = placesOf(rounds);
  const each = (draw: (round: Round, index: number) => string) => rounds.map(draw).join("\n");
  const dots = (members: Iterable<number>, radius: number) => [...members].map((member) => places.get(member)!)
    .map(([x, y]) => `<circle cx="${x}" cy="${y}" r="${radius}"/>`).join("");
  const lines = ({ tellers }: Round) => [...tellers].map(([to, from]) => (from === undefined ? "" : curve(places, from, to))).join("");
  const repeats = ({ tellers, messages }: Round) =>
    messages.map(([from, to]) => (tellers.get(to) === from ? "" : curve(places, from, to))).join("");
  const knowing = (index: number) => rounds.slice(0, index + 1).reduce((sum, { tellers }) => sum + tellers.size, 0);
  const figure = (index: number, y: number, value: number) => `<text x="${columnOf(index, rounds.length)}" y="${y}">${value}</text>`;
  const title = `A rumor reaches ${places.size} hosts in ${rounds.length - 1} rounds`;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${kWidth}" height="${kHeight}" viewBox="0 0 ${kWidth} ${kHeight}" role="img"
 font-family="system-ui, Helvetica, Arial, sans-serif" font-size="13" fill="${kGrey}">
<title>${title}</title>
<desc>Made by "npm run picture" in web/, from this run of the lab: ${link.replaceAll("&", "&amp;")}</desc>
<style>@media (prefers-reduced-motion: no-preference) {
.lines{stroke-dasharray:1 2}${each((_, index) => (index === 0 ? "" : animationsOf(index, rounds.length)))}
}</style>
<text x="8" y="20" font-size="15" font-weight="600" fill="${kGrape}">${title}</text>
<text x="8" y="39">Each host that knows it</text><text x="8" y="56">tells another, at random.</text>
<text x="8" y="212">know it</text><text x="8" y="231">round</text>
<g fill="none" stroke="${kGrey}" opacity=".7">${dots(places.keys(), 4.5)}</g>
<g class="lines" fill="none" stroke="${kVine}" stroke-width="1.3" stroke-opacity=".65">
${each((round, index) => `<g class="line${index}">${lines(round)}</g>`)}
</g>
<g text-anchor="middle">${each((_, index) => figure(index, 231, index))}</g>
<g text-anchor="middle" font-size="15" font-weight="600" fill="${kGrape}">
${each(({ tellers }, index) => `<g class="heard${index}">${dots(tellers.keys(), index === 0 ? 9 : 6)}${figure(index, 212, knowing(index))}</g>`)}
</g>
<g fill="none" stroke="${kMessage}" stroke-width="7" stroke-linecap="round" stroke-dasharray=".001 2">
${each((round, index) =>
    `<g class="message${index}" opacity="0"><g stroke="${kGrey}" stroke-width="3.5">${repeats(round)}</g>${lines(round)}</g>`)}
</g>
</svg>
`;
}
