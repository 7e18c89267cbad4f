// A bad night: 8 daemons in 2 zones with 25 instances, five faults and a drain.
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { OverlayStatus } from "../../src/daemon/openapi.ts";
import { kPatienceMs, kSlowDeaths, until, type Daemon, type Daemons } from "./daemons.ts";

const kZones = { "lb-1": "ams", "web-1": "ams", "web-2": "ams", "db-1": "ams", "lb-2": "fra", "web-3": "fra", "app-1": "fra", "app-2": "fra" };
type Host = keyof typeof kZones;

/** The instances without checks. With four of web, two of search and one of payments they are 25. */
const kPlain: Record<string, Host[]> = {
  api: ["app-1", "app-2", "web-1", "web-3"],
  cache: ["db-1", "app-1", "app-2", "web-1", "web-2"],
  db: ["db-1"],
  nginx: ["lb-1", "lb-2"],
  queue: ["web-2", "web-3", "app-1"],
  worker: ["app-1", "app-2", "web-1"],
};
const kPath = "/v1/overlays/shop";
const kRefusal = "no connection to the database\ntried db-1:5432 three times\nthe pool is exhausted";

export class Outage {
  private hosts!: Record<Host, Daemon>;
  private web: Server | undefined;
  private isWebBroken = false;
  private flapper: ReturnType<typeof setInterval> | undefined;
  private payments = 0;

  host(name: Host): Daemon {
    return this.hosts[name];
  }

  status(): Promise<OverlayStatus> {
    return this.hosts["lb-1"].ask("GET", `${kPath}/status`);
  }

  /** Returns when all is well. */
  async start(daemons: Daemons): Promise<void> {
    // A zone is unreachable after ten intervals, which a busy machine must not reach.
    const flagsOf = (name: Host) => ["--zone-label", "zone", "--zone-interval", "600ms", "--label", `zone=${kZones[name]}`, ...kSlowDeaths];
    const first = await daemons.start("lb-1", ["--overlay", "shop", ...flagsOf("lb-1")]);
    const { token } = await first.ask<{ token: string }>("POST", `${kPath}/invite`, {});
    await Promise.all((Object.keys(kZones) as Host[]).slice(1).map((name) => daemons.start(name, ["--join", token, ...flagsOf(name)])));
    this.hosts = Object.fromEntries(daemons.all.map((daemon) => [daemon.name, daemon])) as Record<Host, Daemon>;
    await this.register();
    await until("25 available instances on 8 members", kPatienceMs, async () => {
      const { is_ok, available, members } = await this.status();
      return is_ok && available === 25 && members === 8;
    });
    this.render("lb-1", "exit 0");
  }

  /** Returns when the first daemon lists all five problems and the drain. */
  async break(): Promise<void> {
    this.hosts["db-1"].signal("SIGSTOP");
    process.kill(this.payments, "SIGKILL");
    this.isWebBroken = true;
    this.render("lb-2", "echo 'nginx: [emerg] bind() to port 443 failed' >&2; exit 1");
    await this.hosts["app-1"].ask("PUT", `${kPath}/services/api/maintenance`, { reason: "new kernel, back at noon" });
    let turn = 0;
    this.flapper = setInterval(() => {
      turn += 1;
      // The daemons are stopped before this timer.
      this.report("web-3", turn % 2 === 0 ? "passing" : "critical").catch(() => undefined);
    }, 400);
    // Not the ids: that of the flapping service depends on which symptom was seen first.
    const wanted = "condition member_dead service_crashed service_failing service_flapping";
    await until(wanted, kPatienceMs, async () => {
      const { problems, drains } = await this.status();
      return drains.length === 1 && problems.map(({ kind }) => kind).sort().join(" ") === wanted;
    });
  }

  stop(): void {
    clearInterval(this.flapper);
    this.web?.closeAllConnections();
    this.web?.close();
  }

  private report(host: Host, status: string): Promise<unknown> {
    return this.hosts[host].ask("POST", `${kPath}/services/search/report`,
      { status, output: status === "passing" ? "" : "the index is locked" });
  }

  private async register(): Promise<void> {
    const put = (host: Host, id: string, body: object) => this.hosts[host].ask("PUT", `${kPath}/services/${id}`, body);
    const web = createServer(({ url }, response) => {
      const isBroken = this.isWebBroken && url === "/health/web-2";
      response.writeHead(isBroken ? 503 : 200).end(isBroken ? kRefusal : "fine");
    });
    this.web = web;
    await new Promise<void>((resolve) => web.listen(0, "127.0.0.1", resolve));
    const { port } = web.address() as AddressInfo;
    const program = this.hosts["app-2"].run("service", "run", "payments", "--", "sh", "-c", "echo $$; exec sleep 600");
    program.stdout?.once("data", (text: Buffer) => {
      this.payments = Number(text.toString());
    });
    await Promise.all([
      ...Object.entries(kPlain).flatMap(([name, hosts]) => hosts.map((host) => put(host, name, {}))),
      ...(["web-1", "web-2", "web-3", "app-2"] as const).map((host) => put(host, "web", {
        address: "127.0.0.1", port, checks: [{ type: "http", target: `/health/${host}`, interval_ms: 2_000, timeout_ms: 2_000 }],
      })),
      ...(["web-3", "app-1"] as const).map(async (host) => {
        await put(host, "search", { checks: [{ type: "ttl", ttl_ms: 3_600_000 }] });
        await this.report(host, "passing");
      }),
      until("payments to print its process id", kPatienceMs, () => this.payments > 0),
    ]);
  }

  private render(host: Host, reload: string): void {
    const folder = join(this.hosts[host].folder, "..", `${host}-render`);
    mkdirSync(folder, { mode: 0o700 });
    writeFileSync(join(folder, "render.toml"), `[template.nginx]
target = "web.conf"
format = "words"
read.web = { service = "web" }
text = "{{#web}}{{host}} {{/web}}"
reload = ["sh", "-c", ${JSON.stringify(reload)}]
announce = true
quiet = "100ms"
interval = "1s"
`, { mode: 0o600 });
    this.hosts[host].run("render", "--config", join(folder, "render.toml"), "--state", join(folder, "state"));
  }
}
