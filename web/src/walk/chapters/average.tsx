import { curves, type Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { beside, isBetween, members, rounds } from "../measures";
import type { Shot } from "../recording";

const kPushPull = "experiment=average&method=push-pull&latency_ms=1";

/** With a long interval, the first shot comes before the first exchange. */
const small = { link: `${kPushPull}&members=8&seed=7&interval_ms=2000` };
const hundred = { link: `${kPushPull}&members=100&seed=8`, name: "100" };
const thousand = { link: `${kPushPull}&members=1000&seed=8`, name: "1,000" };
const counting = { link: `${kPushPull}&members=16&seed=2&values=peak&spread=1` };

const sumOf = (shot: Shot | undefined) => shot?.numbers.reduce((sum, number) => sum + number) ?? NaN;
const firstSum: Look<number> = (run) => sumOf(run.shots[0]);
const firstMean: Look<number> = (run) => firstSum(run) / members(run);
const hasMean: Look<boolean> = (run) => run.now.numbers.every((number) => Math.round(number) === Math.round(firstMean(run)));
const hasCount: Look<boolean> = (run) => run.now.numbers.every((number) => Math.round(1 / number) === members(run));
const varianceOf = (shot: Shot | undefined) => shot?.points["relative_variance"] ?? NaN;
const fallsEvenly: Look<boolean> = ({ shots }) =>
  shots.slice(1).every((shot, index) => isBetween(varianceOf(shots[index]) / varianceOf(shot), 2, 5));
const untilMillionth: Look<number> = (run) => run.shots.find((shot) => varianceOf(shot) < 1e-6)?.round ?? NaN;

export const average: Chapter = {
  name: "average",
  title: "Aggregation",
  roundMs: 1_100,
  label: (run, member) => String(Math.round(run.now.numbers[member] ?? 0)),
  numbers: "a member's number:",
  steps: [
    {
      run: small, stop: 0,
      says: say`Gossip can also compute. Each of these ${is("8", members)} members has a number, such as its load, from
        ${is("6", (run) => Math.min(...run.now.numbers))} to ${is("99", (run) => Math.max(...run.now.numbers))}. In each
        round it picks a random partner, and *both take the mean* of their numbers.`,
      question: {
        asks: say`The numbers add up to ${is("448", firstSum)}. What does a round do to this sum?`,
        choices: ["It falls", that("It stays the same", (run) => Math.abs(sumOf(run.now) - firstSum(run)) < 0.01), "It depends on chance"],
      },
    },
    {
      run: small, stop: 1, roundMs: 1_800,
      says: say`The sum is still ${is("448", (run) => sumOf(run.now))}, because a member gains exactly what its partner
        loses. But the numbers have moved closer: they lie between ${is("36", (run) => Math.min(...run.now.numbers))} and
        ${is("73", (run) => Math.max(...run.now.numbers))}.`,
    },
    {
      run: small, stop: 6,
      says: say`After ${is("6", rounds)} rounds, ${that("every member has the true mean", hasMean)},
        ${is("56", firstMean)}. No member has collected the numbers: equal numbers with the same sum can only be the mean.`,
    },
    {
      run: hundred, stop: 11, roundMs: 500, chart: curves("variance"),
      says: say`The *variance* says how far the numbers are apart. ${that("Each round divides it by 2 to 5", fallsEvenly)}.
        With ${is("100", members)} members it is below a millionth after ${is("11", untilMillionth)} rounds.`,
      question: {
        asks: say`How many rounds do ${is("1,000", members)} members need for that?`,
        choices: [that("About 12", (run) => isBetween(untilMillionth(run), 11, 13)), "About 20", "About 110"],
      },
    },
    {
      run: thousand, beside: [hundred], stop: 12, roundMs: 500, chart: curves("variance"),
      says: say`They need ${is("12", untilMillionth)} rounds in place of ${is("11", beside(0, untilMillionth))}.
        ${that("The variance falls about as fast", fallsEvenly)} in a large group as in a small one.`,
      question: {
        asks: say`A single member starts with ${is("1", firstSum)}, and the others with nothing. What can the mean tell them?`,
        choices: [that("How many they are", hasCount), "Who that member is"],
      },
    },
    {
      run: counting, stop: 8,
      label: ({ now: { numbers } }, member) => (numbers[member] === 0 ? "0" : `1/${Math.round(1 / numbers[member]!)}`),
      says: say`After ${is("8", rounds)} rounds ${that("every member has about 1/16", hasCount)}, so each knows that the
        group has ${is("16", members)} members.`,
    },
  ],
  playground: {
    link: "experiment=average&members=200&seed=8&method=push-pull",
    settings: ["method", "values", "members", "loss", "seed"],
    charts: ["variance", "messages"],
    tries: [
      "Choose push-sum. Does the line fall faster or more slowly?",
      "Set the loss to 0.1, once with push-pull and once with push-sum. Which results are right?",
    ],
  },
  Theory: () => (
    <>
      <p>
        Why is the result the <em>true</em> mean? Because an exchange does not change the sum: one
        member gains what the other loses. This is <b>conservation of mass</b>. If each member
        starts one exchange per round, each round multiplies the variance by 1/(2√e) = 0.303
        (Jelasity, Montresor and Babaoglu, 2005). This factor does not depend on the size of the
        group.
      </p>
      <p>
        <b>Push-sum</b> (Kempe, Dobra and Gehrke, 2003) needs no answers. A member keeps half of its
        sum and half of its weight and sends the other halves; its estimate is the sum divided by
        the weight. It needs more rounds. A lost message loses sum and weight together, so the
        estimates stay nearly right. In the push-pull of the paper, a lost answer changes the sum
        for ever, because only one of the two members changes its number. Grapevine repeats an
        exchange until it is answered, and applies it only once.
      </p>
      <p>
        The mean gives more results. If one member starts with 1 and all others with 0, the mean is
        1/<i>N</i>, so every member knows the number of members. Mean times number is the sum.
      </p>
    </>
  ),
  sources: [
    { title: "M. Jelasity, A. Montresor, O. Babaoglu, Gossip-Based Aggregation in Large Dynamic Networks, 2005", where: "the factor, and how to count members" },
    { title: "D. Kempe, A. Dobra, J. Gehrke, Gossip-Based Computation of Aggregate Information, 2003", where: "push-sum" },
  ],
};
