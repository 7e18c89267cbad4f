// nginx and HAProxy with the recipes of the guide, in front of one address.
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { kPatienceMs, until } from "./daemons.ts";
import { listen, type PageServer } from "./page_server.ts";

export const kProxies = ["nginx", "haproxy"] as const;
type Proxy = (typeof kProxies)[number];

function recipe(proxy: Proxy, upstream: string): string {
  const guide = readFileSync(new URL("../../../docs/guide/dashboard.md", import.meta.url), "utf8");
  const blocks = [...guide.slice(guide.indexOf("## Behind a reverse proxy")).matchAll(/```text\n([^`]*)```/g)];
  return blocks[kProxies.indexOf(proxy)]![1]!.replace("127.0.0.1:9470", new URL(upstream).host);
}

function configuration(proxy: Proxy, address: string, upstream: string): string {
  if (proxy === "haproxy") {
    return `defaults\n mode http\n timeout connect 60s\n timeout client 60s\nfrontend site\n bind ${address}\n${recipe(proxy, upstream)}`;
  }
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join(" ");
  // Root without capabilities cannot give these folders to nginx's default user.
  const user = process.getuid?.() === 0 ? "user root;" : "";
  return `${user} daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${folders} server { listen ${address}; ${recipe(proxy, upstream)} } }`;
}

/** Its `url` ends with /gossip. */
export async function startProxy(proxy: Proxy, upstream: string): Promise<PageServer> {
  // Neither program can listen on port 0.
  const free = await listen(createServer());
  free.stop();
  const folder = mkdtempSync(join(tmpdir(), "grapevine-proxy-"));
  const file = join(folder, "proxy.conf");
  writeFileSync(file, configuration(proxy, new URL(free.url).host, upstream));
  const child = spawn(proxy, proxy === "nginx" ? ["-p", folder, "-c", file, "-e", "stderr"] : ["-db", "-f", file],
    { stdio: ["ignore", "ignore", "inherit"], env: { PATH: `${process.env["PATH"] ?? ""}:/usr/sbin` } });
  const stop = () => {
    child.kill("SIGKILL");
    rmSync(folder, { recursive: true });
  };
  const url = `${free.url}/gossip`;
  try {
    await until(`${proxy} to answer`, kPatienceMs, () => fetch(`${url}/v1/health`).then((answer) => answer.ok, () => false));
  } catch (error) {
    stop();
    throw error;
  }
  return { url, stop };
}
