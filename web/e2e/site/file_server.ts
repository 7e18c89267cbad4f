// build/site on a plain file server, below a path, and tabs that show it.
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { kPatienceMs } from "../support/daemons.ts";
import { listen, type PageServer } from "../support/page_server.ts";

export const kSite = join(dirname(fileURLToPath(import.meta.url)), "..", "..", "..", "build", "site");
const kPath = "/courses/gossip/";
/** Like an old server, it does not know the type of WebAssembly. */
const kTypes: Record<string, string> = {
  ".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml",
};

export async function serveSite(): Promise<PageServer> {
  if (!existsSync(join(kSite, "index.html"))) throw new Error(`there is no site in ${kSite}: run ./dev site`);
  const server = await listen(createServer(({ url = "" }, response) => {
    const file = join(kSite, url.slice(kPath.length) || "index.html");
    if (!url.startsWith(kPath) || !file.startsWith(kSite) || !existsSync(file)) return void response.writeHead(404).end();
    response.writeHead(200, { "Content-Type": kTypes[extname(file)] ?? "application/octet-stream" });
    response.end(readFileSync(file));
  }));
  return { ...server, url: server.url + kPath };
}

/** A window whose tabs record errors, and all requests that leave `url`. */
export class Visitor {
  readonly errors: string[] = [];

  private constructor(readonly context: BrowserContext, private readonly url: string) {
    context.setDefaultTimeout(kPatienceMs);
    context.on("weberror", (error) => this.errors.push(String(error.error())));
    context.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) this.errors.push(`${message.text()} ${message.location().url}`);
    });
    context.on("request", (request) => {
      if (!request.url().startsWith(url) && !request.url().startsWith("data:")) this.errors.push(`asked ${request.url()}`);
    });
    context.on("page", (page) => page.on("websocket", (socket) => this.errors.push(`opened ${socket.url()}`)));
  }

  static async of(browser: Browser, url: string): Promise<Visitor> {
    // With reduced motion, a step of the walk jumps to its end.
    return new Visitor(await browser.newContext({ viewport: { width: 1280, height: 720 }, reducedMotion: "reduce" }), url);
  }

  async open(hash: string): Promise<Page> {
    const page = await this.context.newPage();
    await page.goto(this.url + hash);
    return page;
  }
}
