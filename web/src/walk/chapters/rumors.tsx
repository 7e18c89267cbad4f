import { MemberState, PacketKind } from "../../lab/protocol";
import { curves, type Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import {
  beside, copies, inState, knowing, members, roundOfShare, rounds, sending, setting, unaware, uses, wasted,
} from "../measures";
import { kEnd } from "../recording";

const kSmall = "experiment=rumor&fanout=1&latency_ms=1&members=16";
/** With such a large k, members do not stop before all know the rumor. */
const kLarge = "experiment=rumor&fanout=1&latency_ms=1&members=1000&k=20&seed=4";

const forever = { link: `${kSmall}&algorithm=push&k=20&seed=8` };
const tiring = { link: `${kSmall}&algorithm=push&k=2&seed=8` };
const asking = { link: `${kSmall}&algorithm=pull&k=2&seed=2` };
const [push, pull, both] = [
  { link: `${kLarge}&algorithm=push`, name: "push" },
  { link: `${kLarge}&algorithm=pull`, name: "pull" },
  { link: `${kLarge}&algorithm=push-pull`, name: "push-pull" },
] as const;

const lastRound = roundOfShare(1);
const lastTenth: Look<number> = (run) => lastRound(run) - roundOfShare(0.9)(run);
const questions: Look<number> = (run) => run.now.sent.filter(([, , kind]) => kind === PacketKind.question).length;

export const rumors: Chapter = {
  name: "rumors",
  title: "Rumor mongering",
  roundMs: 800,
  steps: [
    {
      run: forever, stop: 10,
      says: say`The rule of the first chapter has a flaw: it has no end. In this run, ${that("all members", (run) => unaware(run) === 0)}
        have known the rumor since round ${is("6", lastRound)}. They skip earlier partners, yet round
        ${is("10", rounds)} costs ${is("13", copies)} messages, and ${that("none of them", (run) => wasted(run) === copies(run))} tells anything new.`,
    },
    {
      run: tiring, stop: 6,
      says: say`People drop a story when they keep hearing “I know”. So a member now *loses interest* after
        k = ${is("2", setting("k"))} such answers in a row.
        ${that("The first, in blue, has just stopped", (run) => run.shots.map((shot) => inState(shot, MemberState.removed)).join("").endsWith("01"))}.`,
      question: {
        asks: say`No member can see the whole group. Will the talk end?`,
        choices: [that("Yes, by itself", (run) => sending(run) === 0), "No, a few go on for ever"],
      },
    },
    {
      run: tiring, stop: kEnd,
      says: say`After ${is("10", rounds)} rounds ${that("the last teller has stopped", (run) => sending(run) === 0)},
        and ${is("16", knowing)} members know the rumor. Each has decided alone when to stop. This is *rumor mongering*.`,
    },
    {
      run: asking, stop: 1, roundMs: 1_800,
      says: say`So far, members with news have sent it: *push*. With ${that("pull", uses("algorithm", "pull"))}, each member
        asks another for news. Of these ${is("16", questions)} questions, ${is("2", copies)} found the member that knows.`,
      question: {
        asks: say`In a group of ${is("1,000", members)}, which is quicker to reach the last tenth?`,
        choices: ["Push", that("Pull", (...runs) => lastTenth(...runs) < beside(0, lastTenth)(...runs)), "They are equal"],
      },
    },
    {
      run: pull, beside: [push], stop: 16, roundMs: 340, chart: curves("infected"),
      says: say`For the last tenth, pull needs ${is("2", lastTenth)} rounds and push needs ${is("4", beside(0, lastTenth))}.
        Push must hit the last members by chance. With pull they ask, and nearly any partner knows.`,
      question: {
        asks: say`And if each contact does both, push and pull?`,
        choices: [that("Faster than either", (run, ...others) => others.every((other) => lastRound(run) < lastRound(other))), "As fast as pull"],
      },
    },
    {
      run: both, beside: [push, pull], stop: 16, roundMs: 340, chart: curves("infected"),
      says: say`*Push-pull* reaches the last member in round ${is("9", lastRound)}, pull in round
        ${is("14", beside(1, lastRound))} and push in round ${is("16", beside(0, lastRound))}. The price of asking is
        that members also ask when there is no news.`,
    },
  ],
  playground: {
    link: "experiment=rumor&algorithm=push&members=200&seed=5&k=2&fanout=1",
    settings: ["algorithm", "members", "fanout", "k", "seed"],
    charts: ["infected", "spreading", "messages"],
    tries: [
      "Change the algorithm from push to pull. Which of them needs more messages?",
      "After the rumor has ended, start another with the tool “Start a rumor”. Does it reach the same members?",
      "Set k to 1, then to 5. How many members do not know the rumor at the end?",
    ],
  },
  Theory: () => (
    <>
      <p>
        Demers and his colleagues at Xerox gave a member three states. It does not know the rumor. Or
        it sends it: the rumor is <em>hot</em>. Or it knows the rumor and no longer sends it: the
        rumor is <em>removed</em>.
      </p>
      <p>A contact can work in both directions:</p>
      <ul>
        <li><b>Push</b>: a member with news sends it. This is fast at the beginning.</li>
        <li>
          <b>Pull</b>: a member asks for news. This is slow at the beginning, when few members have
          news. At the end nearly every question gets an answer, so the last members are reached
          quickly.
        </li>
        <li><b>Push-pull</b>: both in one exchange, with both advantages.</li>
      </ul>
      <p>
        With pull, members also ask when there is no news. In a quiet group these messages are an
        extra cost; in a busy group they are not. The rumors of Grapevine use push-pull with{" "}
        <i>k</i> = 3 and three partners per interval.
      </p>
    </>
  ),
  sources: [
    { title: "A. Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987", where: "section 1.4, tables 1 to 3" },
    { title: "R. Karp et al., Randomized Rumor Spreading, 2000", where: "push and pull together" },
  ],
};
