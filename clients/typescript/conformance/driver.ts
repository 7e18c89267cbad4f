// Obeys the lines of the conformance suite.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Client,
  Closed,
  NoAnswer,
  NoInstance,
  NotSent,
  Refused,
  Unavailable,
} from "grapevine-client";
import type * as gv from "grapevine-client";
import { Group } from "grapevine-client/testing";

type GivenCheck = gv.Check &
  Record<"interval_ms" | "timeout_ms" | "ttl_ms" | "remove_after_ms", number>;
type Line = Required<gv.Options & gv.Filter & Omit<gv.Service, "checks">> &
  Record<"do" | "part" | "token_file" | "topic" | "payload" | "key" | "value" | "prefix", string> &
  Record<"member" | "output" | "method" | "path" | "how" | "group" | "gates" | "returns", string> &
  Record<
    "timeout_ms" | "ttl_ms" | "size" | "index" | "first" | "last" | "count" | "amount",
    number
  > &
  Record<"add" | "remove" | "where" | "after" | "command" | "outcomes", string[]> & {
    from_oldest: boolean;
    from_now?: boolean;
    saved?: boolean;
    is_idempotent?: boolean;
    repeat?: number;
    concurrency?: number;
    wait_ms: number;
    checks?: GivenCheck[];
    body: unknown;
  };

let client: Client;
let group: Group;
const parts = new Map<string, { close(): Promise<void> }>();

const keep = (l: Line, part: { close(): Promise<void> }) => void parts.set(l.part, part);
const subscription = (l: Line) => parts.get(l.part) as gv.Subscription;
const registration = (l: Line) => parts.get(l.part) as gv.Registration;
const lookup = (l: Line) => parts.get(l.part) as gv.Lookup;
const followed = (l: Line) => parts.get(l.part) as gv.FollowedKeys;
const publisher = (l: Line) => parts.get(l.part) as gv.Publisher;
const numbers = (l: Line) =>
  Array.from({ length: l.last - l.first + 1 }, (_, at) => `${l.first + at}`.padStart(l.size, "0"));
const payload = (l: Line) => Buffer.from(l.payload.repeat(l.repeat ?? 1), "latin1");
const letters = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
const instance = (one?: gv.Instance) => (one ? `${one.id}@${one.host}:${one.port}` : "none");
const entry = (one?: gv.Entry | null) =>
  one?.value ? letters(one.value) : String(one?.count ?? one?.elements ?? "none");
const picks = (pick: () => gv.Instance | undefined) =>
  [...new Set(Array.from({ length: 500 }, pick).map(instance))].sort();

function describe(item?: gv.Item): string {
  switch (item?.type) {
    case undefined:
      return "none";
    case "event":
      return `event ${item.topic} ${letters(item.payload)}`;
    case "gap":
      return `gap ${item.first} ${item.last}`;
    case "missed":
      return `missed ${item.reason}`;
    case "member":
      return `member ${item.kind} ${item.member.name}`;
    case "key":
      return `key ${item.key} ${entry(item.entry)}`;
    case "service":
      return `service ${item.kind} ${instance(item.instance)}`;
    case "record": {
      const changes = Object.entries(item.changes).map(([key, to]) => `${key}=${to ?? "none"}`);
      return `record ${changes.sort().join()}`;
    }
  }
}

async function tally(l: Line): Promise<string[]> {
  const kinds: string[] = [];
  for (let next = l.first; next <= l.last; ) {
    const item = (await subscription(l).next()).value;
    if (item?.type === "event" && item.text === String(next).padStart(l.size, "0")) next++;
    else if (item?.type === "gap" && item.first === next) next = item.last + 1;
    else if (item?.type !== "missed") return [...kinds, `wrong at ${next}`];
    if (kinds.at(-1) !== item.type) kinds.push(item.type);
  }
  return kinds;
}

async function call(l: Line): Promise<object> {
  const failures: Record<string, Error> = {
    not_sent: new NotSent("not_sent"),
    no_answer: new NoAnswer("no_answer"),
    other: new Error("other"),
  };
  const tried: string[] = [];
  const send = (one: gv.Instance) => {
    const outcome = l.outcomes[tried.length] ?? l.outcomes.at(-1)!;
    tried.push(instance(one));
    if (failures[outcome]) throw failures[outcome];
    return outcome;
  };
  const result = await lookup(l)
    .call(send, { isIdempotent: l.is_idempotent, timeoutMs: l.timeout_ms })
    .catch((error: Error) => (failures[error.message] === error ? error.message : textOf(error)));
  return { result, attempts: tried.length, instances: new Set(tried).size };
}

function echo(query: gv.Query): Uint8Array {
  if (query.text === "fail") throw new Error("asked to fail");
  return Buffer.concat([Buffer.from(`${query.sender} asks `), query.payload]);
}

/** What the workers of each group have done. */
type JobNotes = { begun: string[]; overdue: string[]; running: number; peak: number };
const jobs: Record<string, JobNotes> = {};
const jobsOf = (l: Line) => (jobs[l.group] ??= { begun: [], overdue: [], running: 0, peak: 0 });

async function doJob(l: Line, job: gv.Job): Promise<void> {
  const { payload, text, attempt } = job;
  const noted = jobsOf(l);
  noted.begun.push(`${letters(payload)} ${attempt}`);
  noted.peak = Math.max(noted.peak, ++noted.running);
  try {
    if (attempt > 1) return;
    if (text.startsWith("fail")) throw new Error(`asked to ${text}`);
    if (text === "block") {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 47_000);
      await sleep(10); // The overdue timers run before the job ends.
    }
    while (text.startsWith("hold") && !existsSync(`${l.gates}/${text}`)) {
      if (job.overdue && !noted.overdue.includes(text)) noted.overdue.push(text);
      await sleep(10);
    }
  } finally {
    noted.running--;
  }
}

function beginJob(l: Line, job: gv.Job): unknown {
  function* lazily() {
    yield doJob(l, job);
  }
  if (l.returns === "generator") return lazily();
  return l.returns === "future" ? [doJob(l, job)] : doJob(l, job);
}

function end(how: string): void {
  if (how === "throw") throw new Error("asked to fail");
  if (how !== "signal") process.exit(how === "exit" ? 1 : 0);
  // The exit does not wait for this `close`.
  process.on("SIGTERM", () => {
    void client.close();
    setImmediate(() => process.exit());
  });
  process.kill(process.pid);
}

const commands: Record<string, (l: Line) => unknown> = {
  connect(l) {
    client = new Client({ ...l, tokenFile: l.token_file, timeoutMs: l.timeout_ms });
  },
  disconnect: () => client?.close(),
  ready: () => client.ready(),
  async group_start(l) {
    group = await Group.start(l.size);
    client = group.client();
    return group.states[0];
  },
  group_kill: (l) => group.kill(l.index),
  group_close: () => group.close(),
  spawn: (l) => spawn(l.command[0]!, l.command.slice(1)).pid,
  end: (l) => new Promise(() => setTimeout(end, 0, l.how)),
  request: (l) => client.request(l.method, l.path, l.body),
  publish: (l) => client.publish(l.topic, payload(l), l.after),
  publish_numbers: async (l) =>
    new Set(await Promise.all(numbers(l).map((each) => client.publish(l.topic, each)))).size,
  publisher: (l) => keep(l, client.publisher()),
  send: (l) => publisher(l).publish(l.topic, payload(l)),
  async send_numbers(l) {
    for (const each of numbers(l)) await publisher(l).publish(l.topic, each);
  },
  flush: (l) =>
    publisher(l)
      .flush()
      .then(
        () => [],
        ({ failures }: gv.PublishError) =>
          failures.map(({ first, last, error }) => `${first}-${last} ${textOf(error)}`),
      ),
  members: async () => (await client.members()).map((each) => `${each.name} ${each.status}`),
  record: (l) => client.record(l.member),
  set_record: (l) => client.setRecord(l.key, l.value),
  delete_record: (l) => client.deleteRecord(l.key),
  get: (l) => client.get(l.key).then(entry),
  put: (l) => client.put(l.key, payload(l), l.ttl_ms).then(entry),
  add: (l) => client.add(l.key, l.amount).then(entry),
  change_set: (l) => client.changeSet(l.key, l.add, l.remove).then(entry),
  delete: (l) => client.delete(l.key),
  entries: async (l) => (await client.entries(l.prefix)).length,
  list: async (l) => (await client.entries(l.prefix)).map(entry),
  set_size: async (l) => (await client.changeSet(l.key, l.add)).element_count,
  follow: async (l) => keep(l, await client.follow(l.prefix, { saved: l.saved })),
  has_copy: (l) => followed(l).hasCopy,
  is_connected: (l) => subscription(l).isConnected,
  missed_cause: (l) => subscription(l).missedCause,
  text: (l) => followed(l).text(l.key, "none"),
  copy: (l) => followed(l).entries.map(entry),
  changes: async (l) => (await followed(l).changes()).map(describe),
  async ask(l) {
    const result = await client.ask(l.name, payload(l), {
      where: l.where,
      timeoutMs: l.timeout_ms,
    });
    const answers = result.answers.map((each) => `${each.member}: ${letters(each.payload)}`);
    return [...answers, ...Object.keys(result.missing).map((name) => `${name} is missing`)].sort();
  },
  serve: async (l) => keep(l, await client.serve(l.name, echo)),
  async work(l) {
    const options = { concurrency: l.concurrency, timeoutMs: l.timeout_ms };
    keep(l, await client.work(l.topic, l.group, (job) => beginJob(l, job), options));
  },
  declare: (l) => client.declare(l.topic, l.group, { fromNow: l.from_now }),
  jobs: (l) => ({ ...jobsOf(l), begun: jobsOf(l).begun.sort(), overdue: jobsOf(l).overdue.sort() }),
  subscribe: async (l) => keep(l, await client.subscribe({ ...l, fromOldest: l.from_oldest })),
  next: async (l) => describe((await subscription(l).next()).value),
  tally,
  cursor: (l) => subscription(l).cursor,
  async register(l) {
    const { name, id, address, port, tags, metadata, weight, status, needs, policy, external } = l;
    const checks = l.checks?.map(
      ({ interval_ms, timeout_ms, ttl_ms, remove_after_ms, ...rest }) => ({
        ...rest,
        intervalMs: interval_ms,
        timeoutMs: timeout_ms,
        ttlMs: ttl_ms,
        removeAfterMs: remove_after_ms,
      }),
    );
    const service = { name, id, port, tags, metadata, weight, status, checks, needs };
    keep(l, await client.register({ ...service, address, policy, external }));
  },
  report: (l) => registration(l).report(l.status, l.output),
  wait_for_drain: (l) => registration(l).waitForDrain(),
  drain: (l) => registration(l).drain(l.wait_ms),
  async drain_readers(l) {
    const { is_confirmed, readers, behind } = await registration(l).drain({
      timeoutMs: l.timeout_ms,
    });
    return {
      is_confirmed,
      readers: readers
        .map((each) => `${each.host} ${each.kind} ${each.count} ${each.state}`)
        .sort(),
      behind: [...new Set(behind.map(({ host }) => host))].sort(),
    };
  },
  endpoints: (l) =>
    lookup(l)
      .instances.map((each) => `${each.id} ${each.endpoint} ${each.url}`)
      .sort(),
  lookup: async (l) => keep(l, await client.lookup(l.name, l.tags)),
  wait: (l) => lookup(l).wait(l.count),
  instances: (l) => lookup(l).instances.map(instance).sort(),
  random: (l) => picks(() => lookup(l).random()),
  nearest: (l) => picks(() => lookup(l).nearest()),
  pick: (l) => picks(() => lookup(l).pick()),
  is_stale: (l) => lookup(l).isStale,
  failed: (l) => lookup(l).failed(lookup(l).instances.find(({ id }) => id === l.id)!),
  async lookup_each(l) {
    let found = 0;
    for (let at = 0; at < l.count; at++) if ((await client.lookup(l.name)).pick()) found++;
    return found;
  },
  async call(l) {
    for (let at = 1; at < (l.count ?? 1); at++) await call(l);
    return call(l);
  },
  owners: (l) => Array.from({ length: l.count }, (_, key) => lookup(l).owner(`é${key}`)?.id),
  close: (l) => parts.get(l.part)!.close(),
};

function textOf(error: unknown): string {
  if (error instanceof NoInstance) return "error: no instance";
  if (error instanceof Refused) return `error: refused ${error.status} ${error.field}`.trim();
  if (error instanceof Closed) return "error: closed";
  console.error(error);
  if (!(error instanceof Unavailable)) return "error: invalid";
  return error.wasSent ? "error: unknown outcome" : "error: unavailable";
}

async function obey(l: Line): Promise<unknown> {
  try {
    return await commands[l.do]!(l);
  } catch (error) {
    return textOf(error);
  }
}

for await (const line of createInterface(process.stdin)) {
  console.log(JSON.stringify((await obey(JSON.parse(line) as Line)) ?? null));
}
process.exit();
