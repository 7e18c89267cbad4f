// Plain calls on the Unix socket, and the reuse of connections.
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { setImmediate } from "node:timers/promises";
import { Client, Refused, Unavailable } from "grapevine-client";
import { Group } from "grapevine-client/testing";

const JSON_TYPE = "content-type: application/json\r\n";
const PROBLEM = '{"detail": "no", "cure": "wait", "field": "key"}';
const RECEIPT = response("202 Accepted", '{"id": "\xc3\xa4"}');
const READABLE: [string, unknown][] = [
  [RECEIPT, { id: "ä" }],
  [response("200 OK", "text", "content-type: text/plain\r\n"), "text"],
  [
    response("200 OK", "[1]", `x-new: \xc3\xa4\r\nx-connection: close\r\nempty:\r\n${JSON_TYPE}`),
    [1],
  ],
  ["HTTP/1.1 200 \r\nContent-Length:3 \r\nContent-Type:\tapplication/json\r\n\r\n[1]", [1]],
  [response("200 OK", `"${"x".repeat(1 << 20)}"`), "x".repeat(1 << 20)],
  [response("200 OK", "\r\n\r\n", ""), "\r\n\r\n"],
  ["HTTP/1.1 204 No Content\r\ndate: now\r\n\r\n", undefined],
  [withHeadOf(16 << 10), undefined],
];
const UNREADABLE: Record<string, string[]> = {
  "head is longer than 16384 bytes": [withHeadOf((16 << 10) + 1), "x".repeat(16 << 10)],
  "body is longer than 1073741824 bytes": [withLength(`${(1 << 30) + 1}`)],
  'begins with "SSH-2.0': ["SSH-2.0\r\n\r\n"],
  "not with a final status of HTTP/1.1": [
    RECEIPT.replace("1.1", "1.0"),
    `HTTP/1.1 100 Continue\r\n\r\n${RECEIPT}`,
  ],
  "it is a stream": [response("200 OK", "", "transfer-encoding: chunked\r\n")],
  "content-length twice": [response("200 OK", "", "Content-Length: 0\r\n")],
  "no valid content-length": [
    "HTTP/1.1 200 OK\r\n\r\n",
    ...["", "-1", "+1", "0x1", "1, 1", "0".repeat(21)].map(withLength),
  ],
  "further bytes follow": [`${RECEIPT}x`],
  "a header is malformed": ["no colon", " folded: a", "a : b", "a: b\nc: d", "a: \0"].map((each) =>
    response("200 OK", "", `${each}\r\n`),
  ),
};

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

function withHeadOf(size: number): string {
  const padding = "x".repeat(size - response("200 OK", "", "a: \r\n").length);
  return response("200 OK", "", `a: ${padding}\r\n`);
}

function withLength(length: string): string {
  return `HTTP/1.1 200 OK\r\ncontent-length: ${length}\r\n\r\n`;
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

/** The result or the error of a call, and whether the next call has the same connection. */
async function outcomeOf(method: string, answer: typeof onRequest): Promise<[unknown, boolean]> {
  const client = new Client({ url });
  let first: Socket | undefined;
  onRequest = (socket) => {
    first = socket;
    onRequest = (next) => next.write(response("200 OK", `${next === first}`));
    answer(socket);
  };
  const outcome = await client.request(method, "/").catch((error: unknown) => error);
  const isKept = await client.request<boolean>("GET", "/");
  await client.close();
  await untilConnections(0);
  return [outcome, isKept];
}

function writing(...pieces: string[]): typeof onRequest {
  return (socket) => write(socket, pieces);
}

async function expectFailure(method: string, answer: typeof onRequest, cause: string) {
  const [error, isKept] = await outcomeOf(method, answer);
  assert(error instanceof Unavailable && error.wasSent && !isKept, cause);
  assert(error.message.includes(cause), `${error.message} lacks: ${cause}`);
}

async function aWholeResponseIsReadAndKeepsItsConnection(): Promise<void> {
  for (const [text, expected] of READABLE)
    assert.deepEqual(await outcomeOf("POST", writing(text)), [expected, true]);
}

async function aResponseCanCloseItsConnection(): Promise<void> {
  const closing = writing(response("200 OK", "[1]", `${JSON_TYPE}Connection: Upgrade, Close\r\n`));
  assert.deepEqual(await outcomeOf("GET", closing), [[1], false]);
  assert.deepEqual(await outcomeOf("HEAD", closing), [undefined, false]);
}

async function aRefusalHasItsFieldsAndKeepsItsConnection(): Promise<void> {
  for (const [text, expected] of [
    [
      response("429 Busy", PROBLEM, `${JSON_TYPE}retry-after: 600\r\n`),
      new Refused(429, "no", "wait", "key", 600_000),
    ],
    ["HTTP/1.1 304 Not Modified\r\n\r\n", new Refused(304, "HTTP 304")],
  ] as const)
    assert.deepEqual(await outcomeOf("POST", writing(text)), [expected, true]);
}

async function anyOtherResponseIsAnErrorWithItsCauseAndIsNotAskedForAgain(): Promise<void> {
  for (const [cause, texts] of Object.entries(UNREADABLE))
    for (const text of texts) await expectFailure("GET", writing(text), cause);
}

async function aBodyThatDiffersFromTheSizeOfItsValueIsAnError(): Promise<void> {
  await using client = new Client({ url, overlay: "test" });
  for (const [size, rest, message] of [
    ["2", "\nx", /has 37 bytes, but its document describes 38/],
    ["2", "\nxyz", /has 39 bytes, but its document describes 38/],
    ["0", "", /document has no end/],
    ["-1", "\n", /no valid size/],
    ["null", "\n", /no valid size/],
  ] as const) {
    const body = `{"type": "value", "value_bytes": ${size}}${rest}`;
    onRequest = writing(response("200 OK", body, "content-type: application/octet-stream\r\n"));
    await assert.rejects(client.get("k"), message);
  }
}

async function aResponseCanBeCutOrSplitAtAnyByte(): Promise<void> {
  const expectCut = (text: string) =>
    expectFailure("POST", (socket) => socket.end(text, "latin1"), "socket hang up");
  for (let at = 0; at < RECEIPT.length; at++) {
    await expectCut(RECEIPT.slice(0, at));
    const split = writing(RECEIPT.slice(0, at), RECEIPT.slice(at));
    assert.deepEqual(await outcomeOf("POST", split), [{ id: "ä" }, true]);
  }
  await expectCut(withLength(`${1 << 30}`));
}

async function laterBytesAreNoResponseToTheNextRequest(): Promise<void> {
  await using client = new Client({ url });
  onRequest = writing(RECEIPT, RECEIPT);
  assert.deepEqual(await client.request("POST", "/", {}), { id: "ä" });
  await untilConnections(0);
}

async function anInterruptedCallLeavesItsResponseToNoOther(): Promise<void> {
  const now = performance.now.bind(performance);
  for (const at of [0, 20, -1]) {
    await using client = new Client({ url });
    const controller = new AbortController();
    const reason = new Refused(400, "of another call");
    onRequest = async (first) => {
      onRequest = (next) => {
        first.write(RECEIPT.slice(at), "latin1");
        next.write(response("200 OK", `${next === first}`));
      };
      await write(first, [RECEIPT.slice(0, at)]);
      controller.abort(reason);
    };
    await assert.rejects(client.request("POST", "/", {}, controller), reason);
    assert.equal(await client.request("POST", "/"), false);

    await using hasty = new Client({ url, timeoutMs: 1 });
    // The clock stands until the client has a part of the response.
    const begun = now();
    Object.defineProperty(performance, "now", { value: () => begun, configurable: true });
    onRequest = async (socket) => {
      await write(socket, [RECEIPT.slice(0, at)]);
      Reflect.deleteProperty(performance, "now");
    };
    await assert.rejects(hasty.request("POST", "/"), { message: /timed out/, wasSent: true });
    await untilConnections(1);
  }
  await untilConnections(0);
}

async function eightIdleConnectionsStayForHalfAMinute(): Promise<void> {
  await using client = new Client({ url });
  const asked: Socket[] = [];
  onRequest = (socket) => {
    if (asked.push(socket) === 9) for (const each of asked) each.write(RECEIPT, "latin1");
    if (asked.length > 9) socket.write(RECEIPT, "latin1");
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

async function aRequestThatHttpCannotCarryIsRefusedAndNotSent(): Promise<void> {
  onRequest = () => assert.fail("the request was sent");
  await using client = new Client({ url });
  for (const path of ["/a b", "/ HTTP/1.1\r\n", "/é", "/\x7f"])
    await assert.rejects(client.request("GET", path), { name: "Refused", field: "path" });
  await assert.rejects(client.request("A\n", "/"), { name: "Refused", field: "method" });
  await using other = new Client({ url, token: "a\r\nb: c" });
  await assert.rejects(other.request("GET", "/"), { name: "Refused", field: "token" });
}

async function eachKindOfResponseOfTheDaemonIsReadWithoutNodesClient(): Promise<void> {
  await using group = await Group.start();
  const client = group.client();
  let count = 0;
  const onParsed = () => count++;
  subscribe("http.client.response.finish", onParsed);
  await Promise.all(["a", "b", "c"].map((topic) => client.publish(topic)));
  const written = await client.put("key", Buffer.from("value"), Infinity);
  assert.deepEqual([written.text, written.value], ["value", new TextEncoder().encode("value")]);
  assert.deepEqual([await client.get("key"), await client.entries()], [written, [written]]);
  assert.equal(await client.request("HEAD", "state/key"), undefined);
  await client.delete("key");
  assert.equal(await client.get("key"), undefined);
  assert.match(await client.request("get", "/metrics"), /# TYPE/);
  assert(JSON.stringify(await client.request("GET", "/v1/openapi.json")).length > 1 << 16);
  await assert.rejects(client.request("HEAD", "state/key"), { status: 404 });
  await assert.rejects(client.request("PATCH", "state/key"), { status: 405 });
  await assert.rejects(client.request("POST", "events", "x".repeat(2 << 20)), { status: 413 });
  await assert.rejects(client.request("HEAD", "x".repeat(9000)), { status: 414 });
  await assert.rejects(client.request("POST", "sessions"), /it is a stream/);
  assert.equal(count, 0);
  await client.ready();
  assert.equal(count, 1); // The stream.
  unsubscribe("http.client.response.finish", onParsed);
}

await aWholeResponseIsReadAndKeepsItsConnection();
await aResponseCanCloseItsConnection();
await aRefusalHasItsFieldsAndKeepsItsConnection();
await anyOtherResponseIsAnErrorWithItsCauseAndIsNotAskedForAgain();
await aBodyThatDiffersFromTheSizeOfItsValueIsAnError();
await aResponseCanBeCutOrSplitAtAnyByte();
await laterBytesAreNoResponseToTheNextRequest();
await anInterruptedCallLeavesItsResponseToNoOther();
await eightIdleConnectionsStayForHalfAMinute();
await aRequestThatHttpCannotCarryIsRefusedAndNotSent();
await eachKindOfResponseOfTheDaemonIsReadWithoutNodesClient();
server.close();
rmSync(folder, { recursive: true });
