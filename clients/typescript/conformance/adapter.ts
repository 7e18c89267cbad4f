// The driver of the adapter for fetch.
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { Client } from "grapevine-client";
import { fetchByName } from "grapevine-client/fetch";

interface Line {
  do: string;
  url: string;
  method?: string;
  body?: string;
  headers?: Record<string, string>;
  timeout_ms?: number;
  rate: number;
  count: number;
  is_plain?: boolean;
}

const byName = fetchByName(new Client());
const textOf = ({ message, cause }: Error): string =>
  cause instanceof Error ? `${message}: ${textOf(cause)}` : message;

async function send({ url, method, body, headers, timeout_ms = 30_000, is_plain }: Line) {
  const signal = AbortSignal.timeout(timeout_ms);
  const response = await (is_plain ? fetch : byName)(url, {
    method,
    body: body || undefined,
    headers,
    signal,
  });
  return { status: response.status, body: await response.text() };
}

/** Returns the function that stops it. */
function startLoad(l: Line): () => Promise<object> {
  const counts = { gets: 0, failed_gets: 0, posts: 0, failed_posts: 0 };
  const errors: string[] = [];
  async function request(kind: "gets" | "posts"): Promise<void> {
    counts[kind]++;
    const post = kind === "posts" && { method: "POST", body: randomUUID() };
    const result = await send({ ...l, ...post, timeout_ms: 10_000 }).catch(textOf);
    if (typeof result !== "string" && result.status === 200) return;
    counts[`failed_${kind}`]++;
    if (!post && errors.length < 5) errors.push(JSON.stringify(result));
  }
  const requests: Promise<void>[] = [];
  const begun = performance.now();
  const timer = setInterval(() => {
    const due = ((performance.now() - begun) * l.rate) / 1000;
    while (requests.length < due)
      requests.push(request(requests.length % 10 === 9 ? "posts" : "gets"));
  }, 1000 / l.rate);
  return async () => {
    clearInterval(timer);
    await Promise.all(requests);
    return { ...counts, errors };
  };
}

let stopLoad: () => Promise<object>;
const commands: Record<string, (l: Line) => Promise<unknown> | undefined> = {
  send,
  start: (l) => void (stopLoad = startLoad(l)),
  stop: () => stopLoad(),
  async time(l) {
    const get = l.is_plain ? fetch : byName;
    const begun = performance.now();
    for (let at = 0; at < l.count; at++) await (await get(l.url)).text();
    return (performance.now() - begun) / 1000;
  },
};

for await (const line of createInterface(process.stdin)) {
  const l = JSON.parse(line) as Line;
  const answer = await commands[l.do]!(l)?.catch((error: Error) => `error: ${textOf(error)}`);
  console.log(JSON.stringify(answer ?? null));
}
process.exit();
