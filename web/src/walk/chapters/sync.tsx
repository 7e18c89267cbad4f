import { curves, type Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { beside, isBetween, members, point, rounds, setting } from "../measures";
import { kEnd } from "../recording";

const kEight = "experiment=sync&members=8&seed=4&differences=12";

const plain = { link: `${kEight}&entries=500`, name: "500 entries" };
const lossy = { link: `${kEight}&entries=500&loss=0.3` };
const large = { link: `${kEight}&entries=5000`, name: "5,000 entries" };

const gaps = point("different");
const kilobytes: Look<number> = (run) => point("bytes_per_member")(run) / 1000;
const growth: Look<number> = (...runs) => kilobytes(...runs) / beside(0, kilobytes)(...runs);

export const sync: Chapter = {
  name: "sync",
  title: "Anti-entropy",
  roundMs: 1_600,
  label: (run, member) => String(run.now.numbers[member]),
  numbers: "entries that a member lacks:",
  steps: [
    {
      run: plain, stop: 0,
      says: say`Rumors leave gaps. These ${is("8", members)} members share ${is("500", setting("entries"))} entries, but
        ${is("12", setting("differences"))} more have not spread. The number beside a member says how many it lacks. It
        cannot ask for them, because it does not know that they exist.`,
    },
    {
      run: plain, stop: 1,
      says: say`So in each round, each member *compares its whole store* with a random partner, and both fill their gaps.
        This is *anti-entropy*. The gaps have shrunk from ${is("84", (run) => run.shots[0]?.points["different"] ?? NaN)} to
        ${is("54", gaps)}.`,
      question: {
        asks: say`Will a residue stay, as with rumors?`,
        choices: ["Yes, a small one", that("No, every gap is filled", (run) => gaps(run) === 0)],
      },
    },
    {
      run: plain, stop: kEnd,
      says: say`In round ${is("3", rounds)} ${that("the last gap is filled", (run) => gaps(run) === 0)}. Members do not lose
        interest in comparing, so a gap cannot stay hidden.`,
      question: {
        asks: say`And if the network loses ${is("30", (run) => 100 * setting("loss")(run))} % of the messages?`,
        choices: ["Some gaps stay", that("It only takes longer", (run) => gaps(run) === 0 && rounds(run) > 3)],
      },
    },
    {
      run: lossy, stop: kEnd, roundMs: 900,
      says: say`${is("99", point("lost"))} messages were lost, and it took ${is("7", rounds)} rounds. But
        ${that("no gap is left", (run) => gaps(run) === 0)}: what a comparison misses, the next one finds.`,
      question: {
        asks: say`Comparing sounds expensive. How many more bytes does a store need that is
          ${is("10", (...runs) => setting("entries")(...runs) / beside(0, setting("entries"))(...runs))} times as large?`,
        choices: [that("Less than twice as many", (...runs) => isBetween(growth(...runs), 1, 2)), "10 times as many"],
      },
    },
    {
      run: large, beside: [plain], stop: kEnd, chart: curves("bytes"),
      says: say`It needs ${is("8", kilobytes)} kB per member in place of ${is("5", beside(0, kilobytes))} kB. Members send
        *fingerprints* of ranges of entries, and look closer only where those differ. Use rumors for speed, and
        anti-entropy for certainty.`,
    },
  ],
  playground: {
    link: "experiment=sync&members=30&seed=4&entries=500&differences=60",
    settings: ["members", "entries", "differences", "loss", "seed"],
    charts: ["different", "bytes"],
    tries: [
      "Set the differences to 1 and play, then to 200. How does the number of bytes change?",
      "Cut off some members during the run, wait, and heal. How soon do they catch up?",
    ],
  },
  Theory: () => (
    <>
      <p>
        Let <i>p</i> be the share of members that lack an entry. With <b>pull</b>, a member still
        lacks it after a round only if the member that it asked lacks it too: <i>p</i> becomes{" "}
        <i>p</i><sup>2</sup>. One in ten, one in a hundred, one in ten thousand. With{" "}
        <b>push</b>, <i>p</i> becomes only about <i>p</i>/<i>e</i>: each member that has the entry
        contacts one other member, and a share of 1/<i>e</i> is contacted by none. So a repair
        should always include pull.
      </p>
      <p>
        Comparing all data does not need many bytes. Both members sort their entries and exchange
        one fingerprint of all. If it is equal, they are done. If not, they split the range into
        parts, exchange a fingerprint of each part, and continue only with the parts that differ.
        The cost grows with the number of <em>differences</em>, and only with the logarithm of the
        number of entries: one difference in a million entries needs less than two kilobytes.
      </p>
    </>
  ),
  sources: [
    { title: "A. Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987", where: "section 1.3" },
    { title: "A. Meyer, Range-Based Set Reconciliation, 2022", where: "comparing by fingerprints of ranges" },
  ],
};
