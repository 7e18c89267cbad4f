import { MemberState } from "../../lab/protocol";
import type { Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { inState, members, notes, point, uses } from "../measures";
import type { Shot } from "../recording";

/** A round of these runs is a quarter of a second. Something happens in round 40, after 10 seconds. */
const kGroup = "experiment=detection&members=12&seed=6&profile=lan&interval_ms=250";
const kFaultMs = 10_000;
const kKilled = 7;
/** The first member whose probe of the killed one is not answered. */
const kProber = 3;
const kCutOff = 3;

const crash = { link: `${kGroup}&detector=swim&actions=${kFaultMs}:kill:${kKilled}`, from: 28 };
const shortCut = { link: `${kGroup}&detector=swim&actions=${kFaultMs}:partition:${kCutOff};13000:heal`, from: 38 };
const longCut = { link: `${kGroup}&detector=swim&actions=${kFaultMs}:partition:${kCutOff}`, from: 38 };
const rings = { link: `${kGroup}&detector=rings&actions=${kFaultMs}:kill:${kKilled}`, from: 38 };

const touches = (member: number) => (from: number, to: number) => from === member || to === member;
const isIn = (member: number, state: number): Look<boolean> => (run) => run.now.states[member] === state;
const sent = (shot: Shot, from: number, to: number) => shot.sent.some((each) => each[0] === from && each[1] === to);
const secondsUntil = (kind: string, member: number): Look<number> => (run) =>
  ((notes(run, kind).find((note) => note.member === member)?.at_ms ?? NaN) - kFaultMs) / 1000;

const victim: Look<number> = (run) => notes(run, "killed")[0]?.member ?? NaN;
const isUnnoticed: Look<boolean> = isIn(kKilled, MemberState.down);
const isSilent: Look<boolean> = (run) =>
  run.shots.filter((shot) => shot.round > 40).every((shot) => shot.sent.every(([from]) => from !== kKilled));
const untilDead = secondsUntil("dead_to_all", kKilled);
/** Members that got a message of the prober in the last round, and sent one to the killed member. */
const helpers: Look<number> = ({ now }) =>
  now.states.filter((_, member) => sent(now, kProber, member) && sent(now, member, kKilled)).length;
const isOnlyAccuser: Look<boolean> = (run) => inState(run.now, MemberState.suspected) > 0 &&
  notes(run, "suspected").every((note) => note.by === kCutOff || note.member === kCutOff);
const isCleared: Look<boolean> = (run) =>
  inState(run.now, MemberState.removed) === members(run) && point("false_deaths")(run) === 0;

export const detection: Chapter = {
  name: "detection",
  title: "Failure detection and false accusations",
  roundMs: 400,
  label: (_, member) => String(member),
  draws: touches(kKilled),
  steps: [
    {
      run: crash, stop: 37,
      says: say`A dead member cannot say that it is dead. So each of these ${is("12", members)} members keeps *probing*
        others: “Are you there?” This detector is called ${that("SWIM", uses("detector", "swim"))}. Here
        ${that("members 3 and 7 exchange a probe and its answer", ({ now }) => sent(now, 3, 7) && sent(now, 7, 3))};
        the messages of the others are hidden.`,
    },
    {
      run: crash, stop: 40,
      says: say`Member ${is("7", victim)} crashes. ${that("Nobody has noticed", isUnnoticed)}: you see the cross, but the
        members see only messages.`,
      question: {
        asks: say`Soon a probe gets no answer. What does its sender do?`,
        choices: ["Declares it dead", that("Asks others to try", (run) => helpers(run) > 0 && isUnnoticed(run))],
      },
    },
    {
      run: crash, stop: 47, roundMs: 600, draws: (from, to) => from === kProber || to === kKilled,
      says: say`${that("Member 3 has probed it in vain", (run) => run.shots.slice(-2, -1).some((shot) => sent(shot, kProber, kKilled)))}.
        But perhaps only the link between them is broken. So it asks ${is("3", helpers)} others to probe as well.`,
    },
    {
      run: crash, stop: 50, roundMs: 900, draws: (from) => from === kProber,
      says: say`${that("They get no answer either", isSilent)}.
        ${is("2.4", secondsUntil("suspected", kKilled))} seconds after the crash, member
        ${is("3", (run) => notes(run, "suspected")[0]?.by ?? NaN)} gossips a *suspicion*:
        ${that("member 7 is now a suspect", isIn(kKilled, MemberState.suspected))}. It gets some time to object.`,
    },
    {
      run: crash, stop: 70, roundMs: 220,
      says: say`${that("No objection comes", isSilent)}. ${is("7.5", untilDead)} seconds after the crash,
        ${that("it is dead to all", isIn(kKilled, MemberState.dead))}. Why did they wait so long? The next run shows it.`,
    },
    {
      run: shortCut, stop: 51, draws: touches(kCutOff),
      says: say`${that("Nobody crashes", (run) => notes(run, "killed").length === 0)} in this run; only a cable is loose.
        ${that("Member 3 is alive, and a suspect", isIn(kCutOff, MemberState.suspected))}.
        From its side the others are silent, so
        ${that("it suspects member 9", (run) => notes(run, "suspected").some((note) => note.by === kCutOff && note.member === 9))}.`,
      question: {
        asks: say`The cable is plugged in again. What becomes of the suspects?`,
        choices: [that("They are cleared", isCleared), "They are declared dead"],
      },
    },
    {
      run: shortCut, stop: 53, roundMs: 1_200, draws: touches(kCutOff),
      says: say`Each suspect hears of the suspicion and *refutes* it with a higher *incarnation number*, which only the
        member itself may raise. ${that("All are alive again, and none was declared dead", isCleared)}.`,
      question: {
        asks: say`And if the cable stays loose?`,
        choices: ["It stays a suspect", that("It is declared dead", isIn(kCutOff, MemberState.dead))],
      },
    },
    {
      run: longCut, stop: 71, roundMs: 180, draws: touches(kCutOff),
      says: say`After ${is("7.6", secondsUntil("false_death", kCutOff))} seconds,
        ${that("member 3 is dead to all, although it runs", (run) => isIn(kCutOff, MemberState.dead)(run) && notes(run, "killed").length === 0)}.
        No protocol can tell a dead member from a silent one. Each detector chooses between speed and errors.
        ${that("The triangles are those that member 3 suspects", isOnlyAccuser)}.`,
    },
    {
      run: rings, stop: 43, roundMs: 800,
      says: say`Grapevine's default, ${that("observer rings", uses("detector", "rings"))}, chooses speed: fixed observers
        probe each member and vote. The same crash is known everywhere after ${is("0.7", untilDead)} seconds, and
        ${that("without a suspicion", (run) => notes(run, "suspected").length === 0)}.`,
    },
  ],
  playground: {
    link: "experiment=detection&members=24&seed=6&detector=swim&profile=lan&duration_ms=120000",
    settings: ["detector", "profile", "loss", "members", "seed"],
    charts: ["detection", "verdicts"],
    hasNotes: true,
    tries: [
      "Press Play, and kill five members, one after another. How much do their times differ?",
      "Choose observer rings: the same members are killed again. Which detector has more slow cases?",
      "Set the loss to 0.2. Are there suspicions of living members? Are there false deaths?",
    ],
  },
  Theory: () => (
    <>
      <ul>
        <li>
          <b>Heartbeats</b> (1998): each member raises a counter and gossips it. A member whose
          counter stays the same for too long has failed. This is simple, but slow in large groups.
        </li>
        <li>
          <b>SWIM</b> (2002): in each period, a member probes one other member. Without an answer,
          it asks some others to probe it too, so that one broken link does not look like a death.
          In the model of the paper, a crash is first detected after 1.58 periods on average, in
          groups of any size. But the probed member is random, so detection sometimes takes several
          periods.
        </li>
        <li>
          <b>Phi accrual</b> (2004): the result is not “dead” or “alive”, but how improbable the
          silence is.
        </li>
        <li>
          <b>Observer rings</b>: three fixed observers probe every member in turn and vote. No
          member waits long for a probe, so there are hardly any slow cases.
        </li>
      </ul>
      <p>
        A detector also makes <b>false accusations</b>. A member that is cut off declares all others
        dead. A slow member reads answers too late and accuses the senders. Three methods help.
        First, an accusation is only a <em>suspicion</em>, which also reaches the accused member.
        This member can <em>refute</em> it with a higher incarnation number, which only the member
        itself may raise; the higher number wins. Second, a member whose accusations are wrong
        learns that it is slow itself, and waits longer (Lifeguard, 2017). Third, there is one last
        probe before a member is declared dead, because most false deaths come from lost
        refutations.
      </p>
    </>
  ),
  sources: [
    { title: "R. van Renesse et al., A Gossip-Style Failure Detection Service, 1998", where: "heartbeats" },
    { title: "A. Das et al., SWIM, 2002", where: "sections 3 and 4" },
    { title: "N. Hayashibara et al., The Phi Accrual Failure Detector, 2004", where: "phi" },
    { title: "A. Dadgar et al., Lifeguard, 2017", where: "local health" },
    { title: "L. Suresh et al., Stable and Consistent Membership at Scale with Rapid, 2018", where: "observers" },
  ],
};
