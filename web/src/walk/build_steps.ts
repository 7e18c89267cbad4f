// The five steps of "Build your own". Their code, settings, output and links to the lab come from
// examples/gossip, which tests/system/test_build_your_own.py runs.

const kFiles = import.meta.glob<string>("../../../examples/gossip/step*", {
  query: "?raw", import: "default", eager: true,
});

export const kLanguages = { py: "Python", rs: "Rust" };
export type Language = keyof typeof kLanguages;

export interface BuildStep {
  /** Of its files, without the ending. */
  name: string;
  title: string;
  /** Paragraphs. Code stands between backticks, here and in the other texts. */
  words: readonly string[];
  /** What to see in the output. */
  result: string;
  /** What the run in the lab shows. */
  inLab: string;
  exercise: string;
}

export const kBuildSteps: readonly BuildStep[] = [
  {
    name: "step1_push",
    title: "Push",
    words: [
      "One member knows a rumor. In each round, every member that knows it tells one other, chosen at random. That is the whole algorithm, and it is in `Member`: `speak` says what to send, and `hear` takes in what arrives.",
      "The rest hardly changes in later steps. It gives 100 members a UDP socket each and lets them take turns. You need nothing but the standard library.",
    ],
    result: "At first the number doubles in each round. All know the rumor after 12 rounds.",
    inLab: "Push among 100 members. With k = 20 they stop only long after all know.",
    exercise: "Run it with `MEMBERS=400`. How many more rounds do four times as many members need?",
  },
  {
    name: "step2_fanout",
    title: "Fan-out",
    words: [
      "To be faster, a member tells several others in each round. Their number is the fan-out.",
      "One problem remains: no member ever stops. The program ends only because `main` looks into all members, and in a real network nobody can do that.",
    ],
    result: "With three partners, all know the rumor after 5 rounds.",
    inLab: "The same run as before, with a fan-out of 3.",
    exercise: "Try `FANOUT=9`. Does three times the fan-out need a third of the rounds?",
  },
  {
    name: "step3_interest",
    title: "Losing interest",
    words: [
      "Now each member decides for itself when to stop. A member that hears the rumor for the first time answers `thanks`. After `K` rounds in a row without thanks, the sender concludes that the rumor is old.",
      "The rumor now ends by itself, but it can end before it has reached everybody. The share of members that it misses is the residue.",
    ],
    result: "The rumor ends when 96 of 100 know it. The others will never hear it.",
    inLab: "Push with k = 2, beside the residue that theory predicts.",
    exercise: "Try `K=1` and `K=3`, each with `SEED=1`, `SEED=2` and `SEED=3`. What does a smaller residue cost?",
  },
  {
    name: "step4_pull",
    title: "Pull",
    words: [
      "Near the end, a push rarely finds one of the few members that lack the rumor. But if such a member asks anybody, it almost always finds one that knows.",
      "A member cannot tell that it has missed something, so all members ask `news?` in every round. Only those that still spread the rumor answer.",
    ],
    result: "All know the rumor after 7 rounds, but the questions cost datagrams.",
    inLab: "Push and pull together, with k = 2.",
    exercise: "Pull makes the residue small, but not zero. Try `K=1 SEED=2`.",
  },
  {
    name: "step5_repair",
    title: "Repair",
    words: [
      "Rumors are fast, but promise nothing. So every `REPAIR` rounds, each member compares what it knows with one other, even if both have lost interest. This is anti-entropy, and it reaches everybody in the end.",
      "Here a member sends all that it knows. With much data, it would send a fingerprint first. The command turns pull off, so that there is something to repair.",
    ],
    result: "The rumor ends at 96, as in step 3. The comparison in round 15 finds the others.",
    inLab: "Repair alone: one member has an entry that all others lack.",
    exercise: "Try `K=0 PULL=0 REPAIR=1`, which is repair alone. Then make a network that loses every fifth message.",
  },
];

function fileOf(name: string): string {
  const text = kFiles[`../../../examples/gossip/${name}`];
  if (text === undefined) throw new Error(`examples/gossip has no file ${name}`);
  return text;
}

export function sourceOf(step: BuildStep, language: Language): string {
  return fileOf(`${step.name}.${language}`);
}

export interface Run {
  commands: string[];
  output: string;
  /** The part of the address after `#/lab?`. */
  labLink: string;
}

export function runOf({ name }: BuildStep, language: Language): Run {
  const parts = /^settings:(.*)\nlab: (.*)\n----\n([^]*)\n$/.exec(fileOf(`${name}.txt`));
  if (parts === null) throw new Error(`${name}.txt must have the lines "settings:", "lab:" and "----"`);
  const [, settings = "", labLink = "", output = ""] = parts;
  const start = (program: string): string => `${settings} ${program}`.trim();
  const commands = language === "py" ? [start(`python3 ${name}.py`)] : [`rustc ${name}.rs`, start(`./${name}`)];
  return { commands, output, labLink };
}
