// Real daemons on loopback, each with its own folder and with free ports.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The wait for something that must happen. Only a failing test waits this long. */
export const kPatienceMs = 60_000;
const kStepMs = 50;
export const kSlowDeaths = ["--profile", "fast", "--ring-pause", "3s"];

export function programPath(): string {
  const path = process.env["GRAPEVINE"] ?? "";
  if (path === "" || !existsSync(path)) {
    throw new Error("GRAPEVINE must name the program, such as GRAPEVINE=../build/dev/grapevine");
  }
  return path;
}

export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Waits until `look` finds something, at most `limitMs`. */
export async function until<T>(what: string, limitMs: number,
                               look: () => Promise<T | null | false> | T | null | false): Promise<T> {
  const end = Date.now() + limitMs;
  for (;;) {
    const found = await look();
    if (found !== null && found !== false) return found;
    if (Date.now() > end) throw new Error(`waited ${limitMs} ms without success for: ${what}`);
    await pause(kStepMs);
  }
}

export class Daemon {
  url = "";
  token = "";
  private log = "";
  private process!: ChildProcess;
  private readonly commands: ChildProcess[] = [];

  constructor(readonly name: string, readonly folder: string, private readonly flags: string[]) {
    this.spawn();
  }

  private spawn(): void {
    this.process = spawn(programPath(), [
      "agent", "--name", this.name, "--state", this.folder, "--http-bind", "127.0.0.1:0", "--bind", "127.0.0.1:0", ...this.flags,
    ], { stdio: ["ignore", "pipe", "pipe"] });
    const note = (text: Buffer) => {
      this.log = (this.log + text.toString()).slice(-8_000);
    };
    this.process.stderr?.on("data", note);
    this.process.stdout?.on("data", note);
  }

  /** Stops it cleanly, waits for `meanwhile`, and starts it with other ports. */
  async restart(meanwhile: () => Promise<unknown>): Promise<void> {
    this.signal("SIGTERM");
    await Promise.all([once(this.process, "exit"), meanwhile()]);
    rmSync(join(this.folder, "run.json"), { force: true });
    this.spawn();
    await this.ready();
  }

  /** Starts `grapevine WORDS` as a client of this daemon. */
  run(...words: string[]): ChildProcess {
    const command = spawn(programPath(), words, { stdio: ["ignore", "pipe", "ignore"],
      env: { ...process.env, GRAPEVINE_URL: this.url, GRAPEVINE_TOKEN: this.token } });
    this.commands.push(command);
    return command;
  }

  async ready(): Promise<void> {
    const file = join(this.folder, "run.json");
    const run = await until(`${this.name} to start; it said: ${this.log}`, kPatienceMs, () => {
      if (this.process.exitCode !== null) throw new Error(`${this.name} ended: ${this.log}`);
      return existsSync(file) && (JSON.parse(readFileSync(file, "utf8")) as { http: string });
    });
    this.url = `http://${run.http}`;
    this.token = readFileSync(join(this.folder, "token"), "utf8").trim();
    await until(`${this.name} to be ready`, kPatienceMs, async () =>
      (await fetch(`${this.url}/v1/ready`).catch(() => null))?.ok ?? false);
  }

  async ask<T>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await fetch(this.url + path, {
      method,
      headers: { Authorization: `Bearer ${this.token}`, "Content-Type": "application/json", Accept: "application/json" },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return (text === "" ? undefined : JSON.parse(text)) as T;
  }

  signal(name: NodeJS.Signals): void {
    this.process.kill(name);
  }

  /** Like a crash of its host. */
  kill(): void {
    [this.process, ...this.commands].forEach((each) => each.kill("SIGKILL"));
  }
}

/** The daemons of one test. `stop` ends only these. */
export class Daemons {
  private readonly root = mkdtempSync(join(tmpdir(), "grapevine-e2e-"));
  readonly all: Daemon[] = [];

  async start(name: string, flags: string[]): Promise<Daemon> {
    const daemon = new Daemon(name, join(this.root, name), flags);
    this.all.push(daemon);
    await daemon.ready();
    return daemon;
  }

  /**
   * One overlay named demo with these members in two racks; all know each other. With this
   * detector, a member that a busy machine stops for a moment stays alive.
   */
  async group(names: string[]): Promise<Daemon[]> {
    const [first = "alpha", ...others] = names;
    const founder = await this.start(first, ["--overlay", "demo", "--label", "rack=r1", ...kSlowDeaths]);
    const { token } = await founder.ask<{ token: string }>("POST", "/v1/overlays/demo/invite", {});
    await Promise.all(others.map((name, index) =>
      this.start(name, ["--join", token, "--label", `rack=r${(index % 2) + 1}`, ...kSlowDeaths])));
    for (const daemon of this.all) {
      await until("all members to be alive", kPatienceMs, async () =>
        (await daemon.ask<{ members_alive: number }>("GET", "/v1/overlays/demo")).members_alive === names.length);
    }
    return this.all;
  }

  stop(): void {
    this.all.forEach((daemon) => daemon.kill());
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 });
  }
}
