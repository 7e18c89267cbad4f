import { curves, type Chapter } from "../chapter";
import { is, say, that, type Look } from "../claims";
import { beside, copies, isBetween, knowing, members, roundOfShare, rounds, setting, unaware, wasted } from "../measures";

/** With such a large k, members do not stop before all know the rumor. */
const kForever = "experiment=rumor&algorithm=push&fanout=1&k=20&latency_ms=1";

const small = { link: `${kForever}&members=16&seed=28` };
const large = { link: `${kForever}&members=1000&seed=1`, name: "no loss" };
const lossy = { link: `${kForever}&members=1000&seed=1&loss=0.2`, name: "with loss" };

const lastRound = roundOfShare(1);
const expectedRounds: Look<number> = (run) => Math.log2(members(run)) + Math.log(members(run));
const delay: Look<number> = (...runs) => lastRound(...runs) - beside(0, lastRound)(...runs);

export const gossip: Chapter = {
  name: "gossip",
  title: "What gossip is",
  roundMs: 1_400,
  steps: [
    {
      run: small, stop: 0,
      says: say`Here are ${is("16", members)} members, and only ${is("1", knowing)} of them knows a rumor. There is no
        server to ask. There is just a rule: in each round, whoever knows the rumor tells *one other member, chosen at
        random*.`,
    },
    {
      run: small, stop: 1,
      says: say`That was a round. Now ${is("2", knowing)} members know the rumor, and both follow the same rule.`,
      question: {
        asks: say`How many will know it after round ${is("3", rounds)}?`,
        choices: ["4", is("8", knowing), "16"],
      },
    },
    {
      run: small, stop: 3,
      says: say`Each listener becomes a teller, so the number has
        ${that("doubled in every round: 1, 2, 4, 8", (run) => run.shots.every((now) => knowing({ ...run, now }) === 2 ** now.round))}.
        Epidemics begin in the same way.`,
      question: {
        asks: say`Will it double again in round ${is("4", rounds)}?`,
        choices: ["Yes, all 16 will know", that("No, some will be missed", (run) => unaware(run) > 0)],
      },
    },
    {
      run: small, stop: 4,
      says: say`Only ${is("12", knowing)} know it. A teller cannot see who knows already, so ${is("4", wasted)} of the
        ${is("8", copies)} messages told nothing new. They are the grey arrows.`,
    },
    {
      run: small, stop: 7,
      says: say`The end is slow, because a random choice seldom hits the last members. In round ${is("7", lastRound)},
        ${is("14", wasted)} of ${is("15", copies)} messages were wasted, and ${that("the last member heard it", (run) => unaware(run) === 0)}.`,
      question: {
        asks: say`How many rounds does a group of ${is("1,000", members)} need?`,
        choices: [that("Fewer than 20", (run) => lastRound(run) < 20), "About 100", "About 400"],
      },
    },
    {
      run: large, stop: 17, roundMs: 380, chart: curves("infected"),
      says: say`It took ${is("17", lastRound)} rounds. The theory, log₂ N + ln N, gives ${is("16.9", expectedRounds)}.
        A much larger group needs only a few more doublings.`,
      question: {
        asks: say`Now the network loses ${is("20", (run) => 100 * setting("loss")(run))} % of the messages. What happens?`,
        choices: ["Many never hear it", that("It takes a few rounds more", (...runs) => isBetween(delay(...runs), 1, 7))],
      },
    },
    {
      run: lossy, beside: [large], stop: 23, roundMs: 280, chart: curves("infected"),
      says: say`It reached ${that("all members", (run) => unaware(run) === 0)}, ${is("6", delay)} rounds later. No member
        had to notice a loss or repair it: another teller came by. That is why gossip is used where machines fail
        every day.`,
    },
  ],
  playground: {
    link: `${kForever}&members=60&seed=3`,
    settings: ["members", "fanout", "loss", "seed"],
    charts: ["infected", "messages"],
    tries: [
      "Set the fan-out to 3: each member sends to three others per round. How much faster is it?",
      "Kill some members while the rumor spreads. Does it still reach the others?",
      "Set the loss to 0.5. How many more rounds does it need?",
    ],
  },
  Theory: () => (
    <>
      <p>
        A member that knows the rumor is also called <em>infected</em>.
        The beginning needs about log<sub>2</sub> <i>N</i> rounds, because
        the number of infected members doubles. The end needs about ln <i>N</i> rounds: when all
        other members send, a member still receives nothing in a round with probability 1/<i>e</i>.
        The sum is log<sub>2</sub> <i>N</i> + ln <i>N</i> (Pittel, 1987). A thousand times as many
        members need only 17 more rounds.
      </p>
      <p>
        No member is essential. If you kill any member, the rumor takes other ways. If one message
        in five is lost, the rumor needs a few more rounds. No member has to detect or repair these
        faults. Therefore gossip is used where machines fail every day.
      </p>
      <p>
        These runs use the code of the daemon, which saves a message when it draws a partner that
        has told it the rumor or has confirmed it. So a small group can have fewer arrows than tellers.
      </p>
    </>
  ),
  sources: [
    { title: "A. Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987", where: "section 1.3" },
    { title: "B. Pittel, On Spreading a Rumor, 1987", where: "the sum of both logarithms" },
  ],
};
