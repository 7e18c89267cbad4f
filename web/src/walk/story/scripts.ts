// The three stories. The moments belong to their runs: if a change of the protocol moves them,
// e2e/story.e2e.ts fails, and the fields `messages` and `listed` of the stream show the new ones.

import type { Message } from "../../lab/protocol";
import type { Run, Script } from "./script";
import { tapeOfRumor, tapeOfTold } from "./tape";

const from = (member: number) => (message: Message) => message.from === member;
const to = (member: number) => (message: Message) => message.to === member;

const kJoining: Run = {
  link: "experiment=story&members=1&seed=1&profile=lan&duration_ms=24000&actions=1000:add:1;4000:add:1;10000:kill:0;18000:add:1",
  from_ms: 0, tapeOf: tapeOfTold, killed: "no power",
};

const story: Script = {
  name: "story",
  title: "How a group finds itself",
  names: ["Seed", "A", "B", "C"],
  keeps: "members",
  wide: [[570, 56, "right"], [330, 404, "left"], [744, 404, "right"], [256, 56, "left"]],
  narrow: [[304, 114, "above"], [56, 356, "below"], [304, 356, "below"], [56, 114, "above"]],
  steps: [
    {
      text: "With gossip, no server knows who belongs to a group: each member keeps its own list. This is the first member, called the seed, and it knows nobody yet.",
      run: kJoining, between: [0, 500], shows: [],
    },
    {
      text: "A starts and knows one thing only, the address of the seed. It says hello there.",
      run: kJoining, between: [500, 1019], shows: ["hello", "challenge"],
    },
    {
      text: "The two introduce themselves. Each writes the other into its own list.",
      run: kJoining, between: [1019, 1039], shows: ["alive"],
    },
    {
      text: "B starts and introduces itself to the seed in the same way. For a moment the lists disagree: only the seed knows everybody.",
      run: kJoining, between: [3900, 4029], shows: ["hello", "alive"],
    },
    {
      text: "The seed passes on what it knows. This is gossip: A and B learn of each other from somebody else.",
      run: kJoining, between: [4029, 4059], shows: ["alive"], only: from(0),
    },
    {
      text: "Now everybody knows everybody, and they keep checking on each other. The seed has no special job any more.",
      run: kJoining, between: [8700, 8980], shows: ["ping"],
    },
    {
      text: "The seed dies: it loses power and cannot say goodbye. So the lists of A and B are now wrong.",
      run: kJoining, between: [9900, 10_000], shows: [],
    },
    {
      text: "A and B check on the seed as usual, and get no answer. Networks lose messages, so B asks again before it believes the worst.",
      run: kJoining, between: [10_000, 10_311], shows: ["ping"], only: to(0),
    },
    {
      text: "Perhaps only B’s own connection is broken. So B asks A for a second opinion, and both keep trying.",
      run: kJoining, between: [10_311, 10_353], shows: ["check", "ping"],
    },
    {
      text: "A gets no answer either, so B declares the seed dead and passes that on. About a second after the failure, both lists are right again.",
      run: kJoining, between: [10_600, 11_040], shows: ["silent", "dead"],
    },
    {
      text: "A and B simply go on. They needed the seed to find each other, and for nothing else.",
      run: kJoining, between: [11_600, 11_634], shows: ["ping", "ack"],
    },
    {
      text: "C knows only the address of the dead seed, so it cannot join, although the group is alive. That is why real groups give newcomers the addresses of several seeds.",
      run: kJoining, between: [17_900, 24_000], shows: ["hello"], only: from(3),
    },
  ],
};

/** Frames end in the middle of a round; see `tapeOfRumor`. */
const rumorRun = (seed: number): Run =>
  ({ link: `experiment=rumor&members=5&seed=${seed}&algorithm=push&fanout=1&k=1`, from_ms: 100, tapeOf: tapeOfRumor });
const kLucky = rumorRun(52);
const kUnlucky = rumorRun(35);

const five: Script = {
  name: "five",
  title: "One rumor among five",
  names: ["Ada", "Ben", "Cleo", "Dev", "Eve"],
  keeps: "rumor",
  wide: [[280, 56, "left"], [720, 56, "right"], [500, 408, "right"], [790, 316, "right"], [210, 316, "left"]],
  narrow: [[62, 96, "above"], [298, 96, "above"], [180, 378, "below"], [308, 296, "below"], [52, 296, "below"]],
  steps: [
    {
      text: "Five members know each other, and Ada has news. The rule is simple: in every round, whoever is telling the rumor picks one other member at random.",
      run: kLucky, between: [100, 100], shows: [],
    },
    {
      text: "In round 1, Ada picks Dev. Now two members know the rumor, and both will tell it.",
      run: kLucky, between: [100, 299], shows: ["rumor"],
    },
    {
      text: "Dev answers that the rumor was new. As long as Ada hears that, she keeps telling it.",
      run: kLucky, between: [299, 300], shows: ["new"],
    },
    {
      text: "In round 2, Ada picks Eve, and Dev picks Ben. One, two, four: this doubling makes gossip fast.",
      run: kLucky, between: [300, 500], shows: ["rumor"],
    },
    {
      text: "In round 3, Ben tells Cleo, while Ada and Eve tell Ben what he knows already. Dev picks an earlier partner, and nobody tells the same member twice.",
      run: kLucky, between: [500, 699], shows: ["rumor"],
    },
    {
      text: "Whoever hears “I knew that” stops telling the rumor, as Ada and Eve do now. Ben stops too, because he has nobody left to tell.",
      run: kLucky, between: [699, 700], shows: ["known", "new"],
    },
    {
      text: "In round 4, Cleo and Dev hear “I knew that” too, and all is quiet. The rumor was sent eight times and reached everybody, with nobody in charge.",
      run: kLucky, between: [700, 900], shows: ["known"],
    },
    {
      text: "Does that always work? With the same rules and other random choices, four members know the rumor after two rounds, as before.",
      run: kUnlucky, between: [100, 500], shows: ["rumor"],
    },
    {
      text: "But this time nobody picks Cleo before all four have stopped, so she never hears the news. The next chapters show how often that happens among hundreds, and what helps.",
      run: kUnlucky, between: [500, 1100], shows: ["known"],
    },
  ],
};

const kShop = "experiment=service&members=4&seed=1&profile=lan";
const kCrash: Run = {
  link: `${kShop}&crash=program&duration_ms=11000&actions=6100:kill:2;10100:restart:2`,
  from_ms: 0, tapeOf: tapeOfTold, killed: "crashed",
};
const kPowerCut: Run = {
  link: `${kShop}&crash=machine&duration_ms=17000&actions=12100:kill:3`, from_ms: 0, tapeOf: tapeOfTold, killed: "no power",
};
const kRequests = ["request", "failed_request"];

const service: Script = {
  name: "service",
  title: "A service that crashes",
  names: ["Client", "Web 1", "Web 2", "Web 3"],
  keeps: "instances",
  wide: [[290, 72, "left"], [710, 72, "right"], [710, 388, "right"], [290, 388, "left"]],
  narrow: [[56, 136, "above"], [304, 136, "above"], [304, 334, "below"], [56, 334, "below"]],
  steps: [
    {
      text: "A web service will run on three machines, and a client wants to use it. Each machine has a gossip daemon, which keeps a list of the places where the service works.",
      run: kCrash, between: [0, 200], shows: [],
    },
    {
      text: "Each web program reports to the daemon on its own machine. Gossip carries that to all others, and so to the client.",
      run: kCrash, between: [200, 1950], shows: ["service"], only: (message) => message.to === 0 && message.at_ms < 1700,
    },
    {
      text: "The client sends its requests to the three in turn. It only looks at its own list, and asks no registry on the way.",
      run: kCrash, between: [3000, 6000], shows: kRequests,
    },
    {
      text: "The program on Web 2 crashes. Its machine and its daemon still run, and all lists still say that it works.",
      run: kCrash, between: [6050, 6100], shows: [],
    },
    {
      text: "The daemon on Web 2 sees the connection of its program close, and tells the others. In this network that takes less than 20 milliseconds.",
      run: kCrash, between: [6100, 6115], shows: ["service"],
    },
    {
      text: "The requests now avoid Web 2, and none of them fails.",
      run: kCrash, between: [6115, 9115], shows: kRequests,
    },
    {
      text: "The program is started again, and the good news travels the same way. Nobody had to edit a configuration.",
      run: kCrash, between: [10_050, 10_350], shows: ["service"],
    },
    {
      text: "Now a harder case: the whole machine of Web 3 loses power. No daemon is left there to tell anybody.",
      run: kPowerCut, between: [12_050, 12_100], shows: [],
    },
    {
      text: "The client’s list is out of date, so a request goes to Web 3 and fails. Gossip cannot prevent that: a client should try again elsewhere.",
      run: kPowerCut, between: [12_100, 12_884], shows: kRequests,
    },
    {
      text: "Meanwhile Web 3 has not answered the usual checks. The others declare it dead and pass that on, about a second after the failure.",
      run: kPowerCut, between: [12_884, 13_090], shows: ["dead"], only: (message) => message.at_ms < 12_920,
    },
    {
      text: "The requests avoid Web 3. Members that keep lists, check on each other and pass on news: that is enough to keep a service reachable, without a central server.",
      run: kPowerCut, between: [13_090, 16_090], shows: kRequests,
    },
  ],
};

export const kScripts: readonly Script[] = [story, five, service];
