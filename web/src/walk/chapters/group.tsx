import { MemberState } from "../../lab/protocol";
import type { Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { inState, notes, point, setting } from "../measures";
import type { Run } from "../recording";

const kSeeds = 2;
const kHealMs = 6_000;
/** The members on the two sides of the partition. */
const kEast = [2, 3, 4, 5, 6];
const kWest = [7, 8, 9, 10, 11];

/** A round of this run is a tenth of a second. */
const life = {
  link: `experiment=group&members=12&seed=10&seeds=${kSeeds}&profile=fast&dissemination=tree&interval_ms=100` +
    `&actions=2000:kill:0;2000:kill:1;3500:rumor:9;4000:partition:${kEast.join(",")};5500:rumor:9;${kHealMs}:heal`,
};

/** The members that know the newest rumor, which member 9 has started. */
function informed(run: Run): number[] {
  const learned = notes(run, "learned").map((note) => note.member ?? -1);
  return learned.slice(Math.max(0, learned.lastIndexOf(9))).sort((a, b) => a - b);
}

const running = point("up");
const isKnownTo = (group: readonly number[]): Look<boolean> => (run) => informed(run).join() === group.join();
const isKnownToAll = isKnownTo([...kEast, ...kWest]);
const declaresDead = (run: Run, side: readonly number[], others: readonly number[]) =>
  others.every((member) => notes(run, "false_death").some((note) => note.member === member && side.includes(note.by ?? -1)));
const isMutual: Look<boolean> = (run) => declaresDead(run, kEast, kWest) && declaresDead(run, kWest, kEast);
const haveAskedSeeds: Look<boolean> = (run) => [...kEast, ...kWest].every((member) =>
  (run.shots.flatMap((shot) => shot.sent).find(([from]) => from === member)?.[1] ?? kSeeds) < kSeeds);
const named = (_: Run, member: number) => (member < kSeeds ? "seed" : String(member));
const rumors: Look<number> = (run) => notes(run, "learned").filter((note) => note.member === 9).length;
/** Marks the members that know the first or the second rumor. */
const ticked = (rumor: number) => (run: Run, member: number) =>
  `${named(run, member)}${rumors(run) === rumor && informed(run).includes(member) ? " ✓" : ""}`;

export const group: Chapter = {
  name: "group",
  title: "Seeds, partitions and healing",
  roundMs: 300,
  label: named,
  steps: [
    {
      run: life, stop: 1,
      says: say`In the chapters so far, members knew each other from the start. A real member starts with only the
        addresses of the *seeds*. Here the ${is("2", setting("seeds"))} seeds ${that("are the only members that run", (run) => running(run) === kSeeds)}.`,
    },
    {
      run: life, stop: 10, roundMs: 600, draws: (_, to) => to < kSeeds,
      says: say`${that("Each newcomer asks a seed", haveAskedSeeds)} for the list of members, and gossip tells the others
        about the newcomer. After
        ${is("1", (run) => run.now.at_ms / 1000)} second, ${is("12", running)} members run and
        ${that("all know each other", (run) => point("joined")(run) === 1)}.`,
      question: {
        asks: say`${that("Both seeds crash", (run) => notes(run, "killed").map((note) => note.member).join() === "0,1")}.
          Then ${that("member 9", (run) => notes(run, "learned")[0]?.member === 9)} starts a rumor. Whom does it reach?`,
        choices: ["Nobody", that("All that run", isKnownToAll)],
      },
    },
    {
      run: life, stop: 35, roundMs: 200, label: ticked(1),
      says: say`The ${is("10", running)} survivors ${that("all have the rumor (✓)", isKnownToAll)}, and they
        ${that("know that the seeds are dead", (run) => inState(run.now, MemberState.dead) === kSeeds)}. A seed is needed
        only to join.`,
      question: {
        asks: say`Now the network splits: a *partition*. Which side declares the other dead?`,
        choices: ["Neither", "Only one", that("Both", isMutual)],
      },
    },
    {
      run: life, stop: 50,
      says: say`${that("Each side has declared the other dead", isMutual)}, although ${is("10", running)} members still
        run. Gossip needs no majority, so neither side is the right one.`,
      question: {
        asks: say`${that("Member 9", (run) => rumors(run) === 2)} starts
          another rumor. Whom does it reach?`,
        choices: ["Nobody", that("Its own side", isKnownTo(kWest)), "All that run"],
      },
    },
    {
      run: life, stop: 55, roundMs: 500, label: ticked(2),
      says: say`${that("Its own side has the rumor (✓), and the other has not", isKnownTo(kWest))}. Both sides go on working.
        That is the strength of gossip, and its price: for a while they believe different things.`,
      question: {
        asks: say`The network heals. Does the other side get the rumor that it missed?`,
        choices: [that("Yes, by itself", isKnownToAll), "No, it is too late"],
      },
    },
    {
      run: life, stop: 64, roundMs: 600, label: ticked(2),
      says: say`Members keep trying the dead now and then, so the sides meet again. Anti-entropy does the rest:
        ${is("0.2", (run) => ((notes(run, "learned").at(-1)?.at_ms ?? NaN) - kHealMs) / 1000)} seconds after the healing,
        ${that("all have the rumor", isKnownToAll)}, and ${is("10", (run) => inState(run.now, MemberState.removed))} members
        are a group again.`,
    },
  ],
  playground: {
    link: "experiment=group&members=40&seed=10&seeds=3&profile=fast&dissemination=tree&duration_ms=60000",
    settings: ["members", "seeds", "dissemination", "profile", "loss", "seed"],
    charts: ["joined", "infected"],
    hasNotes: true,
    tries: [
      "Add 10 members while the seeds are alive. Then kill the seeds, members 0 to 2, and add 10 more. Which of them join?",
      "Cut off half of the members, start a rumor on each side, and heal. Does the second rumor reach all members?",
    ],
  },
  Theory: () => (
    <>
      <p>
        During a partition, both sides continue to work. Gossip has no quorum, and neither side is
        the right one. This is the advantage: no side ever stops. It is also the price: for actions
        that must not happen twice, you need another tool.
      </p>
      <p>
        How do the sides find each other again after they have declared each other dead? From time
        to time, a member contacts a dead member or a seed. One answer is enough: the member that
        answers raises its incarnation, and this news spreads like every rumor. Anti-entropy then
        repairs the data that each side has missed.
      </p>
      <p>
        What happens without seeds? Running members have the list in memory and on disk. If all
        seeds die, the group continues to work, but new members cannot join. So configure more than
        one seed.
      </p>
    </>
  ),
  sources: [
    { title: "R. van Renesse et al., A Gossip-Style Failure Detection Service, 1998", where: "how the sides of a partition find each other again" },
    { title: "A. Das et al., SWIM, 2002", where: "section 4: incarnations" },
    { title: "J. Leitão et al., Epidemic Broadcast Trees, 2007", where: "the tree that carries events" },
  ],
};
