// Throw-away daemons for the tests of applications. Node only.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { Client } from "./client.js";
import { Closable } from "./closable.js";
import { Unavailable } from "./errors.js";
import { sleep } from "./waiting.js";

// Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
const GUARD = 'exec 3<&0 2>"$0"; (read -r _ <&3; kill -9 $$) & exec "$@"';
const START_MS_MAX = 30_000;

/** Daemons d0, d1, ... on loopback that know each other, in the overlay "test". */
export class Group extends Closable {
  /** The state folders, for `new Client({ state, overlay: "test" })`. */
  readonly states: string[] = [];
  readonly #root = mkdtempSync(`${tmpdir()}/gv`);
  readonly #kills: (() => Promise<unknown>)[] = [];
  readonly #clients: Client[] = [];

  private constructor() {
    super();
  }

  /** The program is GRAPEVINE_BINARY, or `grapevine` on the path. */
  static async start(size = 1): Promise<Group> {
    const group = new Group();
    const flags = [`--key=1:${randomBytes(32).toString("base64url")}`, `--wait-for=${size}`];
    try {
      for (let at = 0; at < size; at++) flags.push(`--seed=${await group.#add(`d${at}`, flags)}`);
      for (let at = 0; at < size; at++) {
        const client = group.client(at);
        await client.request("GET", "/v1/ready");
        await client.follow(""); // A daemon serves followed keys only once it has caught up.
        await client.close();
      }
      return group;
    } catch (error) {
      await group.close();
      throw error;
    }
  }

  /** A new client of one daemon. It is closed with the group. */
  client(index = 0): Client {
    const client = new Client({ state: this.states[index] ?? noDaemon(index), overlay: "test" });
    this.#clients.push(client);
    return client;
  }

  /** Ends one daemon as a crash would. */
  async kill(index: number): Promise<void> {
    await (this.#kills[index] ?? noDaemon(index))();
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#kills.map((kill) => kill()));
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #add(name: string, flags: string[]): Promise<string> {
    const state = `${this.#root}/${name}`;
    mkdirSync(state, 0o700);
    writeFileSync(`${state}/config.toml`, `name = "${name}"\n`);
    const command = ["-c", GUARD, `${state}/log`, process.env.GRAPEVINE_BINARY || "grapevine"];
    command.push("agent", `--state=${state}`, `--config=${state}/config.toml`, ...flags);
    command.push(`--services=${state}/services.d`, "--overlay=test", "--profile=fast");
    command.push("--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0");
    const env = { PATH: process.env.PATH };
    const daemon = spawn("sh", command, { env, stdio: ["pipe", "ignore", "ignore"] });
    const ended = once(daemon, "exit");
    this.states.push(state);
    this.#kills.push(() => {
      daemon.stdin.destroy();
      return ended;
    });
    const deadline = performance.now() + START_MS_MAX;
    while (!existsSync(`${state}/run.json`)) {
      if (daemon.exitCode !== null || performance.now() > deadline) {
        const said = readFileSync(`${state}/log`, "utf8");
        throw new Unavailable(`the daemon did not start (GRAPEVINE_BINARY names it): ${said}`);
      }
      await sleep(10);
    }
    const run = readFileSync(`${state}/run.json`, "utf8");
    return (JSON.parse(run) as { overlays: { test: string } }).overlays.test;
  }
}

function noDaemon(index: number): never {
  throw new RangeError(`the group has no daemon ${index}; the first is 0`);
}
