// What is special about fetch. The suite has the tests that all adapters share.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type RequestListener, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { text } from "node:stream/consumers";
import { NoAnswer, NoInstance, NotSent } from "grapevine-client";
import { fetchByName } from "grapevine-client/fetch";
import { Group } from "grapevine-client/testing";

await using group = await Group.start();
const client = group.client();
const fetch = fetchByName(client);
const servers: Server[] = [];
const get = async (...given: Parameters<typeof fetch>) => (await fetch(...given)).text();
const causedBy = (type: new () => Error) => (error: Error) => error.cause instanceof type;
const streamOf = (body: string) => ({ body: new Blob([body]).stream(), duplex: "half" });
const echo: RequestListener = (request, response) => void request.pipe(response);

async function register(name: string, port: number) {
  const registration = await client.register({ name, address: "127.0.0.1", port });
  for await (const instances of await client.lookup(name)) {
    if (instances.some((each) => each.port === port)) break;
  }
  return registration;
}

async function serve(name: string, server: Server) {
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return register(name, (server.address() as AddressInfo).port);
}

async function redirectsKeepTheName(): Promise<void> {
  const server = createServer(({ url, headers }, response) => {
    if (url === "/") response.writeHead(302, { location: "/moved" });
    response.end(`${headers.host} ${headers.authorization}`);
  });
  await serve("moving", server);
  const request = new Request("http://moving", { headers: { authorization: "mine" } });
  for (const response of [await fetch(request), await fetch(request.url, request)]) {
    assert.equal(response.url, "http://moving/moved");
    assert.equal(await response.text(), "moving mine");
  }
}

async function aLocationLosesOnlyThePortOfItsInstance(): Promise<void> {
  const server = createServer(({ headers }, response) => {
    response.writeHead(201, { Location: headers.wanted }).end();
  });
  await serve("made", server);
  const { port } = server.address() as AddressInfo;
  for (const [wanted, seen = wanted] of [
    [`http://MADE:${port}/a?b`, "http://MADE/a?b"],
    [`//made:${port}`, "//made"],
    ["http://made:1/"],
    [`http://other:${port}`],
    [`/?to=http://made:${port}`],
  ] as [string, string?][]) {
    const { headers } = await fetch("http://made:80/", { headers: { wanted } });
    assert.equal(headers.get("location"), seen);
  }
}

function newCertificate() {
  const command =
    "req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=test -addext " +
    "subjectAltName=DNS:secure,DNS:slow,IP:127.0.0.1";
  const pem = execFileSync("openssl", command.split(" "), { stdio: "pipe" });
  // Node does not export its Agent, and that of the package fits only some versions of Node.
  const known = (version: number): unknown =>
    Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`));
  const Agent = (known(2) ?? known(1))!.constructor as new (options: object) => object;
  return {
    pem,
    init: { method: "POST", body: "x", dispatcher: new Agent({ connect: { ca: pem } }) },
  };
}

async function aSlowHandshakeIsNoFailure(): Promise<void> {
  const { pem, init } = newCertificate();
  const reached = new Set<number>();
  const fronts = [0, 1].map((index) => {
    const secure = createSecureServer({ key: pem, cert: pem }, (_request, response) =>
      response.setHeader("connection", "close").end("late"),
    );
    return createTcpServer({ pauseOnConnect: true }, (socket) => {
      reached.add(index);
      setTimeout(() => secure.emit("connection", socket), 2500);
    });
  });
  for (const front of fronts) {
    await once(front.listen(0, "127.0.0.1"), "listening");
    await register("slow", (front.address() as AddressInfo).port);
  }
  assert.equal(await get("https://slow:443/", init), "late");
  assert.equal(reached.size, 1);
  for (const front of fronts) front.close();
}

async function certificatesMustHaveTheName(): Promise<void> {
  const { pem, init } = newCertificate();
  for (const name of ["secure", "wrong"]) {
    await serve(name, createSecureServer({ key: pem, cert: pem }, echo));
  }
  assert.equal(await get("https://secure/", init), "x");
  await assert.rejects(get("https://wrong/", init), causedBy(NotSent));
  await assert.rejects(get("https://secure/"), causedBy(NotSent));
}

async function onlyCopiedBodiesAreRepeated(): Promise<void> {
  const sizes: number[] = [];
  const busy: RequestListener = (request, response) =>
    void text(request).then(({ length }) => {
      sizes.push(length);
      response.writeHead(503).end("busy");
    });
  await serve("busy", createServer(busy));
  await serve("busy", createServer(busy));
  const limit = 16 << 20;
  for (const [init, expected] of [
    [{ body: new Uint8Array(limit) }, [limit, limit]],
    [{ body: new Uint8Array(limit + 1) }, [limit + 1]],
    [streamOf("x"), [1]],
  ] as const) {
    assert.equal(await get("http://busy/", { method: "PUT", ...init }), "busy");
    assert.deepEqual(sizes.splice(0), expected);
  }
}

async function anUnsentStreamGoesToAnotherInstance(): Promise<void> {
  await serve("half", createServer(echo));
  const lookup = await client.lookup("half");
  lookup.failed(lookup.pick()!);
  const gone = createServer();
  await serve("half", gone);
  gone.close();
  assert.equal(await get("http://half/", { method: "POST", ...streamOf("whole") }), "whole");
}

async function aClosedIdleConnectionIsReplaced(): Promise<void> {
  const used = new WeakSet();
  let closed = 0;
  const server = createServer(({ socket }, response) => {
    if (used.has(socket)) {
      closed++;
      socket.destroy();
    } else response.end("hello");
    used.add(socket);
  });
  await serve("closing", server);
  while (!closed) assert.equal(await get("http://closing/"), "hello");
}

const arrival = async (server: Server) => (await once(server, "request"))[1] as ServerResponse;

async function aRefusalShowsThatTheHostLives(): Promise<void> {
  const leaving = createServer();
  const registration = await serve("leaving", leaving);
  const [answer, response] = [get("http://leaving/"), await arrival(leaving)];
  await serve("leaving", createServer(echo));
  leaving.close();
  await registration.close();
  setTimeout(() => response.end("drained"), 2500); // Time for three connections.
  assert.equal(await answer, "drained");
}

async function answersAreStreamed(): Promise<void> {
  const server = createServer((_request, response) => response.write("first"));
  await serve("streaming", server);
  const begin = (signal?: AbortSignal) =>
    Promise.all([arrival(server), fetch("http://streaming/", { signal })]);
  const abort = new AbortController();
  const [sent, response] = await begin(abort.signal);
  const rejected = assert.rejects(response.text(), { name: "AbortError" });
  abort.abort();
  await Promise.all([rejected, once(sent, "close")]);
  const [broken, cut] = await begin();
  broken.destroy();
  await assert.rejects(cut.text(), causedBy(NoAnswer));
}

async function namesDoNotFillTheSession(): Promise<void> {
  for (let at = 0; at < 257; at++) {
    await assert.rejects(fetch(`http://none-${at}/`), causedBy(NoInstance));
  }
}

await redirectsKeepTheName();
await aLocationLosesOnlyThePortOfItsInstance();
await certificatesMustHaveTheName();
await onlyCopiedBodiesAreRepeated();
await anUnsentStreamGoesToAnotherInstance();
await aClosedIdleConnectionIsReplaced();
await Promise.all([aRefusalShowsThatTheHostLives(), aSlowHandshakeIsNoFailure()]);
await answersAreStreamed();
await namesDoNotFillTheSession();
for (const server of servers) {
  server.close();
  server.closeAllConnections();
}
