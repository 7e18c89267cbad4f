// The library's own requests on a Unix socket, beside those of Node's client, which sends PATCH.
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { setImmediate } from "node:timers/promises";
import { Client } from "grapevine-client";
import { Group } from "grapevine-client/testing";

const SEED = Number(process.env.GRAPEVINE_SEED ?? 1);
const JSON_TYPE = "content-type: application/json\r\n";
const PROBLEM = '{"detail": "no", "cure": "wait", "field": "key"}';
const USUAL = response("202 Accepted", '{"id": "\xc3\xa4"}');
const RESPONSES = [
  USUAL,
  response("200 OK", "text", 'etag: "1"\r\ncontent-type: text/plain\r\n'),
  response("200 OK", "{}", `${JSON_TYPE}connection: close\r\n`),
  response("200 OK", "{}", `${JSON_TYPE}content-type: text/plain\r\n`),
  response("200 OK", "{}", `${JSON_TYPE}content-length: 1\r\n`),
  response("200 OK", "{}", `${JSON_TYPE}transfer-encoding: chunked\r\n`),
  response("200 OK", `"${"x".repeat(200_000)}"`),
  response("204 No Content", "{}"),
  response("304 Not Modified", "{}"),
  response("404 Not Found", PROBLEM),
  response("429 Busy", PROBLEM, `${JSON_TYPE}retry-after:  600 \r\n`),
  response("504 Unknown", PROBLEM),
  // The heads have 1,024 and 1,025 bytes, and more than Node allows.
  ...[978, 979, 20_000].map((size) => response("200 OK", "a", `etag: ${"e".repeat(size)}\r\n`)),
  "HTTP/1.1 204 No Content\r\ndate: today\r\n\r\n",
  `HTTP/1.1 100 Continue\r\n\r\n${USUAL}`,
  `HTTP/1.1 200 OK\r\n${JSON_TYPE}transfer-encoding: chunked\r\n\r\n1\r\n[\r\n1\r\n]\r\n0\r\n\r\n`,
  `HTTP/1.0 200 OK\r\n${JSON_TYPE}\r\n[1]`,
];

const folder = mkdtempSync(`${tmpdir()}/gv-unix`);
const url = `unix:${folder}/socket`;
const connections = new Set<Socket>();
let onRequest: (socket: Socket) => unknown;
const server = createServer((socket) => {
  connections.add(socket);
  socket.on("data", () => onRequest(socket));
  socket.on("close", () => connections.delete(socket));
  socket.on("error", () => socket.destroy()); // A client closes after a malformed response.
}).listen(`${folder}/socket`);
await once(server, "listening");

function response(status: string, body: string, fields = JSON_TYPE): string {
  return `HTTP/1.1 ${status}\r\n${fields}content-length: ${body.length}\r\n\r\n${body}`;
}

/** The client reads each piece by itself, because it runs in this process. */
async function write(socket: Socket, pieces: string[]): Promise<void> {
  for (const piece of pieces) {
    if (socket.writable) socket.write(piece, "latin1");
    await setImmediate().then(setImmediate);
  }
}

async function untilConnections(count: number): Promise<void> {
  while (connections.size > count) await setImmediate();
  assert.equal(connections.size, count);
}

/** The server writes the pieces, and then closes the connection, unless `silenceMs` is given. */
async function outcomeOf(method: string, pieces: string[], silenceMs = 0): Promise<unknown> {
  const client = new Client({ url, timeoutMs: silenceMs || 60_000 });
  let isRead = false;
  onRequest = async (socket) => {
    onRequest = (again) => again.write(response("200 OK", '"repeated"'));
    await write(socket, pieces);
    isRead = true;
    if (!silenceMs) socket.end();
  };
  const outcome = await client
    .request(method, "/", {})
    .catch((error: Error) => ({ ...error, message: error.message }));
  const wasTooSlow = silenceMs && !isRead;
  await client.close();
  await untilConnections(0);
  return wasTooSlow ? outcomeOf(method, pieces, 2 * silenceMs) : outcome;
}

async function compare(pieces: string[], silenceMs = 0): Promise<void> {
  const expected = await outcomeOf("PATCH", pieces, silenceMs);
  const actual = await outcomeOf("POST", pieces, silenceMs);
  const shown = JSON.stringify({
    pieces: pieces.map((each) => each.slice(0, 200)),
    actual,
    expected,
  });
  assert.deepEqual(actual, expected, `GRAPEVINE_SEED=${SEED}: ${shown.slice(0, 2000)}`);
}

async function aResponseMayBeCutOrSplitAtAnyByte(): Promise<void> {
  for (let at = 0; at <= USUAL.length; at++) {
    await compare([USUAL.slice(0, at)]);
    const pieces = [USUAL.slice(0, at), USUAL.slice(at)];
    assert.deepEqual(await outcomeOf("POST", pieces), { id: "ä" });
  }
  for (const end of [0, 20, -1]) await compare([USUAL.slice(0, end)], 50);
}

async function aChangedResponseHasTheOutcomeOfNodesClient(): Promise<void> {
  let state = SEED;
  const below = (count: number) => (state = (state * 48271) % 2147483647) % count;
  const pick = (choices: string[]) => choices[below(choices.length)]!;
  const noise = () => pick([..."\r\n\t\0 :-019a\xff", "", "\r\n", "\r\n\r\n", USUAL]);
  for (const each of RESPONSES) await compare([each]);
  for (let round = 0; round < 400; round++) {
    let text = pick(RESPONSES);
    for (let changes = below(3); changes > 0; changes--) {
      const at = below(Math.min(text.length, 150));
      text = text.slice(0, at) + noise() + text.slice(at + below(2));
    }
    if (!below(4)) text += noise();
    if (!below(4)) text = text.slice(0, below(text.length));
    const at = below(2) ? below(text.length + 1) : Math.max(0, text.length - below(8));
    await compare([text.slice(0, at), text.slice(at)]);
  }
}

async function surplusBytesAreNoResponseToTheNextRequest(): Promise<void> {
  await using client = new Client({ url });
  for (const pieces of [[USUAL, USUAL], [`${USUAL}\r\n`], [USUAL.slice(0, -1), "}\r\n"]]) {
    onRequest = (socket) => write(socket, pieces);
    assert.deepEqual(await client.request("POST", "/", {}), { id: "ä" });
    await untilConnections(0);
  }
}

async function eightIdleConnectionsStayForHalfAMinute(): Promise<void> {
  await using client = new Client({ url });
  const asked: Socket[] = [];
  onRequest = (socket) => {
    if (asked.push(socket) === 9) for (const each of asked) each.write(USUAL, "latin1");
    if (asked.length > 9) socket.write(USUAL, "latin1");
  };
  await Promise.all(Array.from({ length: 9 }, () => client.request("GET", "/")));
  await untilConnections(8);
  await client.request("GET", "/");
  assert.equal(new Set(asked).size, 9);
  const now = performance.now.bind(performance);
  Object.defineProperty(performance, "now", { value: () => now() + 30_000, configurable: true });
  await client.request("GET", "/").finally(() => Reflect.deleteProperty(performance, "now"));
  assert.equal(new Set(asked).size, 10);
  await untilConnections(1);
}

async function aLineBreakCannotEndAHeadEarly(): Promise<void> {
  onRequest = () => assert.fail("the request was sent");
  await using client = new Client({ url, token: "a\r\nb: c" });
  await assert.rejects(client.request("POST", "/"), /Invalid character in header/);
  await using plain = new Client({ url });
  await assert.rejects(plain.request("POST", "/ HTTP/1.1\r\n"), /unescaped characters/);
}

/** A new field in the daemon's head would make each call slow, and nothing else would show it. */
async function theDaemonsUsualResponsesNeedNoParserOfNode(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  let count = 0;
  const onParsed = () => count++;
  subscribe("http.client.response.finish", onParsed);
  await Promise.all(["a", "b", "c"].map((topic) => client.publish(topic)));
  await client.put("key", "value");
  assert.equal((await client.get("key"))?.text, "value");
  await client.delete("key");
  assert.equal(await client.get("key"), undefined);
  assert.equal(count, 0);
  await client.ready();
  assert.equal(count, 1); // The stream.
  unsubscribe("http.client.response.finish", onParsed);
}

await aResponseMayBeCutOrSplitAtAnyByte();
await aChangedResponseHasTheOutcomeOfNodesClient();
await surplusBytesAreNoResponseToTheNextRequest();
await eightIdleConnectionsStayForHalfAMinute();
await aLineBreakCannotEndAHeadEarly();
await theDaemonsUsualResponsesNeedNoParserOfNode();
server.close();
rmSync(folder, { recursive: true });
