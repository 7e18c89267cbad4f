// The page and the API below a path of a real proxy. nginx sends X-Forwarded-Host, HAProxy sends Host.
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage } from "./support/browser.ts";
import type { PageServer } from "./support/page_server.ts";
import { kProxies, startProxy } from "./support/proxies.ts";

const bed = new Bed((daemons) => daemons.group(["alpha"]));

describe.each(kProxies)("behind %s", (name) => {
  let proxy: PageServer;
  beforeAll(async () => {
    proxy = await startProxy(name, bed.server.url);
  });
  afterAll(() => proxy?.stop());

  const ask = (
    method: string, path: string, body?: unknown, headers: Record<string, string> = {},
  ) => fetch(proxy.url + path, {
    method, headers: { Authorization: `Bearer ${bed.daemon.token}`, "Content-Type": "application/json", ...headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });

  test("a link logs in, and the page follows changes over its WebSocket @smoke", async () => {
    const { path } = await bed.daemon.ask<{ path: string }>("POST", "/v1/logins", {});
    // This also fails on any request outside the path.
    const seen = await openPage(bed.browser, proxy.url, "", "");
    const frames: string[] = [];
    seen.page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => frames.push(String(payload))));
    await seen.page.getByLabel("Token").waitFor();
    await seen.page.goto(`${proxy.url}${path}&to=/o/demo/state`);
    await expect.poll(async () => {
      await bed.daemon.ask("PUT", `/v1/overlays/demo/state/through-${name}`, { value: "green" });
      return frames.join();
    }, { interval: 500 }).toContain(`through-${name}`);
    await seen.page.getByText(`through-${name}`).first().waitFor();
    expect(await seen.page.evaluate(() => Object.keys(localStorage))).toContain("grapevine.token/gossip");
    await closeClean(seen);
  });

  test("redirects and locations stay below the path", async () => {
    for (const path of ["", "/", "/ui"]) expect((await fetch(proxy.url + path)).url).toBe(`${proxy.url}/ui/`);
    const created = await ask("POST", "/v1/tokens", { scopes: ["read"] });
    const { id } = await created.json() as { id: string };
    expect(new URL(created.headers.get("location")!, created.url).href).toBe(`${proxy.url}/v1/tokens/${id}`);
  });

  test("a key keeps its slashes", async () => {
    const key = "a//../b c%";
    const written = await ask("PUT", `/v1/overlays/demo/state/${encodeURIComponent(key)}`, { value: "x" });
    expect(await written.json()).toMatchObject({ key });
  });

  test("an event stream is not held back", async () => {
    const stream = await ask("GET", `/v1/overlays/demo/events?topic=${name}`, undefined, { Accept: "text/event-stream" });
    await ask("POST", "/v1/overlays/demo/events", { topic: name, payload: "at once" });
    const reader = stream.body!.pipeThrough(new TextDecoderStream()).getReader();
    let heard = "";
    while (!heard.includes("at once")) {
      const { value } = await reader.read();
      expect(value).toBeDefined();
      heard += value ?? "";
    }
    await reader.cancel();
  });

  test("other sites are refused, and no client counts as a program of the host", async () => {
    const { origin, hostname, port } = new URL(proxy.url);
    expect((await ask("POST", "/v1/logins", {}, { Origin: origin })).status).toBe(201);
    expect((await ask("POST", "/v1/logins", {}, { Origin: "https://other.example" })).status).toBe(403);
    expect((await fetch(`${bed.daemon.url}/metrics`)).status).toBe(200);
    // Without a Host, nginx sends no X-Forwarded-Host either.
    for (const host of ["Host: localhost\r\n", ...(name === "nginx" ? [""] : [])]) {
      const socket = connect(Number(port), hostname);
      socket.write(`GET /gossip/metrics HTTP/1.0\r\n${host}\r\n`);
      expect(await text(socket)).toMatch(/^HTTP\/1.. 401/);
    }
  });
});
