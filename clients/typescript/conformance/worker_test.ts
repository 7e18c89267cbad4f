// Workers with wrong arguments, and closes that the scenarios cannot ask of every language.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, type Job } from "grapevine-client";
import { Group } from "grapevine-client/testing";

const group = await Group.start(1);
const observer = group.client();

async function expectGroup(name: string, wanted: Record<string, number>): Promise<void> {
  type Groups = { groups: Record<string, unknown>[] };
  for (const end = performance.now() + 60_000; ; await sleep(10)) {
    const { groups } = await observer.request<Groups>("GET", "groups");
    const found = groups.find((each) => each.name === name);
    if (Object.entries(wanted).every(([key, value]) => found?.[key] === value)) return;
    assert.ok(performance.now() < end, JSON.stringify(found));
  }
}

async function wrongArgumentsAreRefused(): Promise<void> {
  for (const work of [
    undefined,
    "send",
    { concurrency: 2 },
    function* () {},
    async function* () {},
  ])
    await assert.rejects(observer.work("t", "wrong", work as never), TypeError);
  const wrong = [4, { slots: 4 }, { concurrency: 0 }, { concurrency: 2, timeout: 5 }, () => {}];
  for (const options of wrong)
    await assert.rejects(observer.work("t", "wrong", String, options as never), TypeError);
}

async function onlyASecondParameterThatIsACallbackIsRefused(): Promise<void> {
  type Done = (error?: Error) => void;
  const passing = (_: Job, done: Done) => setTimeout(done);
  const calling = ({ id, text }: Job, end: Done) => end(new Error(id + text));
  const mixed = async (_: Job, cb: Done) => setTimeout(cb, await sleep(0));
  for (const work of [passing, calling, mixed, passing.bind(null)])
    await assert.rejects(observer.work("t", "wrong", work as never), /no callback/);
  const optional = (job: Job, sender?: string) => console.log(job.id, sender);
  const awaiting = async (job: Job, token?: string) => optional(job, await sleep(0, token));
  for (const work of [optional, awaiting, awaiting.bind(null), promisify(passing)])
    await (await observer.work("t", "right", work)).close();
}

async function aJobCanCloseItsClientAndStillUseIt(): Promise<void> {
  const client = group.client();
  await client.publish("closing");
  const worker = await client.work("closing", "closing", async () => {
    void client.close();
    await expectGroup("closing", { slots: 0 });
    await client.publisher().publish("after");
  });
  await worker.wait();
  await expectGroup("closing", { done: 1, failed: 0, workers: 0 });
  await client.close();
}

async function aLongCloseIsLoggedAndAnAbortedOneGoesOn(): Promise<void> {
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  const onError = ({ message }: Error) => void (message.includes("still waits") && release());
  const client = new Client({ state: group.states[0], timeoutMs: 500, onError });
  let begin = () => {};
  const begun = new Promise<void>((resolve) => (begin = resolve));
  await observer.publish("long");
  const worker = await client.work("long", "long", () => (begin(), released));
  await begun;
  await assert.rejects(worker.close({ signal: AbortSignal.abort() }), { name: "AbortError" });
  await expectGroup("long", { done: 1, failed: 0, workers: 0 });
  await client.close();
}

async function anyThrownValueReachesTheListOfJobs(): Promise<void> {
  const fail = () => assert.fail("asked to fail");
  const cases: [unknown, RegExp][] = [
    [new TypeError("a", { cause: new Error("b") }), /^TypeError: a \(caused by Error: b\)$/],
    [new Error("a\ud800\0b"), /^Error: a\ufffd.b$/],
    [new Error("😀".repeat(100_000)), /^Error: (😀){126}$/],
    ["a text", /^a text$/],
    [undefined, /^undefined$/],
    [{ code: 7 }, /^{"code":7}$/],
    [{ message: "a", token: "secret" }, /^a$/],
    [Object.create(null), /^an unprintable object$/],
    [Object.assign(new Error(), { toString: fail }), /^an unprintable object$/],
    [Object.defineProperty(new Error("a"), "cause", { get: fail }), /^Error: a$/],
  ];
  const client = new Client({ state: group.states[0], onError: () => {} });
  for (const index of cases.keys()) await client.publish("thrown", String(index));
  const begun = new Set<string>();
  const worker = await client.work("thrown", "thrown", ({ text }) => {
    if (begun.add(text).size === cases.length) void client.close();
    throw cases[Number(text)]![0];
  });
  await worker.wait();
  type Jobs = { jobs: { payload: string; failure: { error: string } }[] };
  const { jobs } = await observer.request<Jobs>("GET", "groups/thrown/jobs");
  assert.equal(jobs.length, cases.length);
  for (const { payload, failure } of jobs) assert.match(failure.error, cases[Number(payload)]![1]);
}

async function aJobThatBlocksTheLoopSeesThatItIsOverdue(): Promise<void> {
  await observer.publish("overdue");
  const spin = (job: Job) => {
    while (!job.overdue);
  };
  const worker = await observer.work("overdue", "overdue", spin, { timeoutMs: 100 });
  await expectGroup("overdue", { done: 1 });
  await worker.close();
}

try {
  await anyThrownValueReachesTheListOfJobs();
  await aJobThatBlocksTheLoopSeesThatItIsOverdue();
  await wrongArgumentsAreRefused();
  await onlyASecondParameterThatIsACallbackIsRefused();
  await aJobCanCloseItsClientAndStillUseIt();
  await aLongCloseIsLoggedAndAnAbortedOneGoesOn();
} finally {
  await observer.close();
  await group.close();
}
