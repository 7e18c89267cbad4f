// Services of real daemons: the page shows each change without a reload.
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, type Seen } from "./support/browser.ts";
import type { Daemon } from "./support/daemons.ts";

const kOddText = `"><img src=x onerror=alert(1)>`;

let alpha: Daemon;
let beta: Daemon;
let isWorking = true;
let application: Server;
const bed = new Bed(async (daemons) => {
  [alpha, beta] = await daemons.group(["alpha", "beta"]) as [Daemon, Daemon];
}, async () => {
  application = createServer((_, response) => response.writeHead(isWorking ? 200 : 500).end(isWorking ? "fine" : "disk full"));
  await new Promise<void>((resolve) => {
    application.listen(0, "127.0.0.1", resolve);
  });
  const { port } = application.address() as AddressInfo;
  await grapevine(alpha, "register", "web", "--id", "web-1", "--address", "127.0.0.1", "--port", String(port), "--http", "/health",
    "--interval", "1s", "--tag", "blue");
});
afterAll(() => {
  application?.close();
});

async function grapevine(daemon: Daemon, ...words: string[]): Promise<void> {
  const program = daemon.run("service", ...words);
  expect(await new Promise((resolve) => program.on("exit", resolve)), words.join(" ")).toBe(0);
}

const open = (hash: string, token = alpha.token): Promise<Seen> => openPage(bed.browser, bed.server.url, token, hash);

test("the end of a program is on all pages without a reload @smoke", async () => {
  const list = await open("#/o/demo/services");
  const member = await open("#/o/demo/members/beta");
  await list.page.getByRole("row", { name: /^web/ }).getByText("1 of 1").waitFor();
  await member.page.getByText("No service is registered on this host.").waitFor();
  const program = beta.run("service", "run", "job", "--", "sleep", "1000");
  await list.page.getByRole("row", { name: /^job/ }).getByText("1 of 1").waitFor();
  await member.page.getByRole("region", { name: "Services" }).getByText("passing").waitFor();
  await picture(member.page, "member-services");
  const service = await open("#/o/demo/services/job");
  const job = service.page.getByRole("listitem", { name: "job on beta", exact: true });
  await job.getByText("passing").waitFor();
  program.kill("SIGKILL");
  await job.getByText("crashed", { exact: true }).waitFor();
  await list.page.getByRole("row", { name: /^job/ }).getByText("0 of 1").waitFor();
  await member.page.getByRole("region", { name: "Problems" }).getByText("job crashed on beta").waitFor();
  await beta.ask("DELETE", "/v1/overlays/demo/services/job");
  await service.page.getByText("No instance of this service is registered.").waitFor();
  await list.page.getByRole("row", { name: /^job/ }).waitFor({ state: "detached" });
  await member.page.getByText("No service is registered on this host.").waitFor();
  // A page loads the checks of an instance again when it crashes, and the deletion can overtake that request.
  for (const seen of [list, member, service]) await closeClean(seen, /status of 404.*\/local-services\/job\b/);
});

test("checks show their last output and their history", async () => {
  const seen = await open("#/o/demo/services");
  const { page } = seen;
  await page.getByRole("link", { name: "web", exact: true }).click();
  const instance = page.getByRole("listitem", { name: "web-1 on alpha", exact: true });
  await instance.getByText("HTTP 200 OK: fine").first().waitFor();
  isWorking = false;
  await instance.getByText("failing", { exact: true }).waitFor();
  await instance.getByLabel("Last output of http").getByText("disk full").waitFor();
  await instance.getByText(/changes of its status/).click();
  await instance.getByLabel("History of http").getByText("disk full").waitFor();
  await picture(page, "service");
  isWorking = true;
  await page.getByText("1 of 1 available").waitFor();
  await instance.getByLabel("Last output of http").getByText("fine").waitFor();
  await instance.getByRole("button", { name: "Run the checks now: web-1" }).click();
  await page.getByText("The checks of web-1 have run.").waitFor();
  await closeClean(seen);
});

test("an operator drains an instance and restores it", async () => {
  const seen = await open("#/o/demo/services/web");
  const { page } = seen;
  await page.getByRole("button", { name: "Drain web-1 …" }).click();
  await page.getByLabel("Reason").fill("new disk");
  await page.getByRole("button", { name: "Drain", exact: true }).click();
  const instances = page.getByRole("region", { name: "Instances" });
  await instances.getByText("drained", { exact: true }).waitFor();
  await instances.getByText("new disk").waitFor();
  await page.getByText("0 of 1").waitFor();
  await page.getByRole("button", { name: "Restore web-1" }).click();
  await page.getByText("1 of 1").waitFor();
  await instances.getByText("new disk").waitFor({ state: "detached" });
  await alpha.ask("PUT", "/v1/overlays/demo/maintenance", { reason: "new kernel" });
  await instances.getByText("new kernel").waitFor();
  await page.getByRole("button", { name: "Restore web-1" }).click();
  await page.getByText("All services of this host are taken out.").waitFor();
  await alpha.ask("DELETE", "/v1/overlays/demo/maintenance");
  await page.getByText("1 of 1").waitFor();
  await closeClean(seen);
});

test("a restored instance that fails is not called listed, and its output follows", async () => {
  const path = "/v1/overlays/demo/services/ill";
  const fail = (output: string) =>
    alpha.ask("POST", `${path}/report`, { status: "critical", output });
  await alpha.ask("PUT", path, { checks: [{ type: "ttl", ttl_ms: 3_600_000 }] });
  onTestFinished(async () => void await alpha.ask("DELETE", path));
  await fail("first fault");
  await alpha.ask("PUT", `${path}/maintenance`, {});
  const seen = await open("#/o/demo/services/ill");
  const output = seen.page.getByLabel("Last output of");
  await output.getByText("first fault").waitFor();
  await seen.page.getByRole("button", { name: "Restore ill" }).click();
  expect(await seen.page.locator(".notice").textContent()).toContain("stays out of the lists");
  await seen.page.getByRole("button", { name: "Drain ill" }).waitFor();
  await output.getByText("first fault").waitFor();
  await fail("second fault");
  await output.getByText("second fault").waitFor();
  await closeClean(seen);
});

test("who may only read sees no buttons for operators", async () => {
  const { path } = await alpha.ask<{ path: string }>("POST", "/v1/logins", { scopes: ["read"] });
  const seen = await openPage(bed.browser, bed.server.url, "", `${path.slice(path.indexOf("#"))}&to=/o/demo/services/web`);
  await seen.page.getByText("HTTP 200 OK: fine").first().waitFor();
  expect(await seen.page.getByRole("region", { name: "Instances" }).getByRole("button").count()).toBe(0);
  await closeClean(seen);
});

test("the texts of users are shown as text", async () => {
  const name = "n".repeat(63);
  await grapevine(alpha, "register", name, "--id", kOddText, "--tag", "<b>bold</b>");
  const seen = await open("#/o/demo/services");
  await seen.page.getByText("<b>bold</b>").waitFor();
  await seen.page.getByRole("link", { name }).click();
  await seen.page.getByRole("region", { name: "Instances" }).getByText(kOddText, { exact: true }).waitFor();
  await seen.page.getByRole("button", { name: `Drain ${kOddText} …` }).click();
  await seen.page.getByRole("button", { name: "Drain", exact: true }).click();
  await seen.page.getByRole("region", { name: "History" }).locator("li[data-event=drained]").waitFor();
  expect(await seen.page.locator("main img, main b").count()).toBe(0);
  await closeClean(seen);
});

test("many changes of one instance are one entry of the history", async () => {
  await grapevine(alpha, "register", "restless");
  const seen = await open("#/o/demo/services/restless");
  const folded = seen.page.getByRole("region", { name: "History" }).getByText(/\d+ changes until/);
  let turn = 0;
  await expect.poll(async () => {
    turn += 1;
    await alpha.ask(turn % 2 === 1 ? "PUT" : "DELETE", "/v1/overlays/demo/services/restless/maintenance", turn % 2 === 1 ? {} : undefined);
    return folded.count();
  }).toBeGreaterThan(0);
  expect(await seen.page.locator(".timeline .fold").count()).toBeGreaterThan(0);
  await closeClean(seen);
});

test("a failover is on the overview and in the history, and its service says which instance is used", async () => {
  const path = "/v1/overlays/demo/services";
  const common = { name: "db", policy: "tag:primary,tag:standby" };
  await alpha.ask("PUT", `${path}/db-1`, { ...common, tags: ["primary"], checks: [{ type: "ttl", ttl_ms: 3_600_000 }] });
  await alpha.ask("POST", `${path}/db-1/report`, { status: "passing" });
  await beta.ask("PUT", `${path}/db-2`, { ...common, tags: ["standby"], address: "127.0.0.1", external: true });
  const service = await open("#/o/demo/services/db");
  const standby = service.page.getByRole("listitem", { name: "db-2 on beta", exact: true });
  await standby.getByText("Avoided by this host: enough instances come before those of tag standby").waitFor();
  await standby.getByText("external, checked on beta").waitFor();
  await service.page.getByText("Used by this host: tag primary comes first").waitFor();
  await service.page.getByText("2 of 2 available").waitFor();
  const overview = await open("#/o/demo?kind=failover");
  await alpha.ask("POST", `${path}/db-1/report`, { status: "critical" });
  await standby.getByText("Used by this host: tag primary has 0 of 1").waitFor();
  await picture(service.page, "service-failover");
  await overview.page.getByRole("region", { name: "Failovers of this host" }).getByText("requests go to tag standby").waitFor();
  await overview.page.getByRole("region", { name: "History" }).getByRole("link", { name: "alpha failed over for db" }).waitFor();
  await overview.page.locator(".timeline").getByText("Failovers").waitFor();
  await picture(overview.page, "failover");
  await alpha.ask("DELETE", `${path}/db-1`);
  await overview.page.getByRole("region", { name: "Failovers of this host" }).waitFor({ state: "detached" });
  await beta.ask("DELETE", `${path}/db-2`);
  // The page of a service polls the checks of an instance until it learns of the deletion.
  await closeClean(service, /status of 404.*\/local-services\/db-[12]\b/);
  await closeClean(overview);
});

test("the death of a host is the end of its services", async () => {
  await grapevine(beta, "register", "web", "--id", "web-2");
  const seen = await open("#/o/demo/services/web");
  await seen.page.getByText("2 of 2").waitFor();
  beta.kill();
  await seen.page.getByText("1 of 2 available").waitFor();
  await seen.page.getByRole("region", { name: "Problems" }).getByText("beta is dead").waitFor();
  await seen.page.getByRole("listitem", { name: "web-2 on beta" }).getByText("lost", { exact: true }).waitFor();
  await closeClean(seen);
});

test("the overview shows earlier and new reconfigurations", async () => {
  const announce = (action: string) => alpha.ask("POST", "/v1/overlays/demo/events", {
    topic: "render.template.web", payload: JSON.stringify({ host: "alpha", action, cause: kOddText }),
  });
  await announce("wrote first.conf");
  const seen = await open("#/o/demo?kind=reconfiguration");
  const newest = seen.page.getByRole("region", { name: "History" }).getByRole("listitem").first();
  await newest.getByText(`wrote first.conf because ${kOddText}`).waitFor();
  await announce("wrote second.conf");
  await newest.getByText("wrote second.conf").waitFor();
  await picture(seen.page, "reconfigurations");
  await closeClean(seen);
});
