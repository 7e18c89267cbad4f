import { sweepModel } from "../../lab/sweep_view";
import { curves, type Chapter, type Step } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { beside, isBetween, members, point, sending, setting, unaware } from "../measures";
import { kEnd } from "../recording";

const kPush = "experiment=rumor&algorithm=push&fanout=1&feedback=true&counter=true&latency_ms=1";

const small = { link: `${kPush}&members=16&k=1&seed=7` };
const large = (k: number) => ({ link: `${kPush}&members=1000&k=${k}&seed=3` });
const [one, two, three, four] = [large(1), large(2), large(3), large(4)];

const percent: Look<number> = (run) => 100 * point("residue")(run);
const expected: Look<number> = (run) => 100 * (run.started.theory.residues.find(([k]) => k === setting("k")(run))?.[1] ?? NaN);
const cost = point("copies_per_member");

/** A dot for each run that has ended. */
const residues: NonNullable<Step["chart"]> = (runs) => sweepModel({
  points: runs.filter((run) => sending(run) === 0)
    .map((run) => ({ k: setting("k")(run), residue: point("residue")(run), copies: cost(run), runs: 1 })),
  theory: runs[0]?.started.theory.residues ?? [],
}, []);

export const residue: Chapter = {
  name: "residue",
  title: "Residue and feedback",
  roundMs: 300,
  steps: [
    {
      run: small, stop: 0,
      says: say`A member stops when its partners answer “I know”. That answer is the *feedback*. These
        ${is("16", members)} members are impatient: with k = ${is("1", setting("k"))}, a single such answer is enough.`,
    },
    {
      run: small, stop: 6, roundMs: 700,
      says: say`The rumor is dying down. Only ${is("1", sending)} member still sends it, and ${is("3", unaware)} have not
        heard it yet.`,
      question: {
        asks: say`Will they hear it?`,
        choices: ["Yes, sooner or later", that("No, never", (run) => sending(run) === 0 && unaware(run) === 3)],
      },
    },
    {
      run: small, stop: kEnd, roundMs: 2_000,
      says: say`${that("The last teller has lost interest", (run) => sending(run) === 0)}. The ${is("3", unaware)} members
        that were missed do not even know that there was a rumor. Their share of the group is the *residue*.`,
      question: {
        asks: say`How large is the residue among ${is("1,000", members)} members?`,
        choices: ["Below 1 %", that("About 17 %", (run) => isBetween(percent(run), 15, 19)), "About 50 %"],
      },
    },
    {
      run: one, stop: kEnd, chart: curves("infected"),
      says: say`The rumor missed ${is("16.3", percent)} %, and the theory expects ${is("17.5", expected)} %.
        ${that("A larger group does not help", (run) => percent(run) > 15)}. It cost ${is("1.8", cost)} copies of the rumor per member.`,
      question: {
        asks: say`What does more patience bring, k = ${is("2", setting("k"))}?`,
        choices: ["About 12 %", "About 8 %", that("Below 4 %", (run) => percent(run) < 4)],
      },
    },
    {
      run: two, stop: kEnd, chart: curves("infected"),
      says: say`The residue falls to ${is("3.3", percent)} %; the theory expects ${is("3.7", expected)} %. Each member
        sent ${is("3.3", cost)} copies on average.`,
      question: {
        asks: say`Does k = ${is("4", setting("k"))} reach the whole group?`,
        choices: ["Yes", that("No, a few are still missed", (run) => sending(run) === 0 && isBetween(unaware(run), 1, 9))],
      },
    },
    {
      run: four, beside: [one, two, three], stop: kEnd, roundMs: 240, chart: residues,
      says: say`Just ${is("2", unaware)} members are missed; with k = ${is("1", beside(0, setting("k")))} it was
        ${is("163", beside(0, unaware))}. That cost ${is("5.6", cost)} copies per member. Patience makes the residue
        small, but certainty needs another protocol.`,
    },
  ],
  playground: {
    link: "experiment=rumor&algorithm=push&members=1000&seed=2&k=1&fanout=1&feedback=true&counter=true",
    settings: ["k", "feedback", "counter", "algorithm", "seed"],
    charts: ["infected"],
    hasSweep: true,
    tries: [
      "Press “Measure k = 1 to 5”. Do the dots follow the dashed curve?",
      "Switch feedback off. Which k now gives the same residue?",
      "Switch the counter off to use a coin. Is the residue larger or smaller?",
      "Choose pull with k = 2. How large is the residue now?",
    ],
  },
  Theory: () => (
    <>
      <p>
        Let <i>s</i> be the share of members that do not know the rumor, and <i>i</i> the share that
        sends it. For push with feedback, d<i>s</i>/d<i>t</i> = −<i>si</i> and d<i>i</i>/d<i>t</i>{" "}
        = <i>si</i> − (1−<i>s</i>)<i>i</i>/<i>k</i>. The rumor ends when <i>s</i> =
        e<sup>−(k+1)(1−s)</sup>: 20 % for <i>k</i> = 1, 6 % for 2, 2 % for 3.
      </p>
      <p>
        Table 1 of the paper has a smaller residue than these equations: 18 % for <i>k</i> = 1, 3.7 %
        for 2, 1.1 % for 3. Two rules make the difference. A contact is useful if the
        partner did not know the rumor <em>at the start of the round</em>, even if another member
        sent it in the same round. And only useless contacts <em>in a row</em> are counted. The
        dashed curve in the chart uses these rules.
      </p>
      <p>
        With <b>feedback</b>, a member stops only after contacts that knew the rumor already.
        Without feedback, it stops <em>blindly</em> after <i>k</i> contacts. With a{" "}
        <b>counter</b>, it stops after <i>k</i> useless contacts; with a <b>coin</b>, after each
        useless contact with probability 1/<i>k</i>. One law holds for all variants of push: with{" "}
        <i>m</i> copies per member, a share of e<sup>−m</sup> receives none. So a copy has the same
        effect in all variants. They differ only in how well members decide when to stop.
      </p>
      <p>
        The residue hardly depends on the size of the group, and it is never zero. Another protocol
        must reach the last members: see the next chapter.
      </p>
    </>
  ),
  sources: [
    { title: "A. Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987", where: "section 1.4 and table 1" },
    { title: "M. Jelasity, Gossip (a chapter), 2011", where: "the same equations, derived step by step" },
  ],
};
