// The files in which a new client finds its lists while the daemon is away. The calls are
// synchronous, because the files are in memory and a program may exit right after its first call.
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import { join, resolve } from "node:path";
import type { CopyStore, ListStore } from "./platform.js";

// All libraries have these values: see "Saved lists" in clients/conformance/README.md.
const AGE_MS_MAX = 3_600_000;
const MARK_MS_MAX = 5000;
const BYTES_MAX = 16 << 20;
// GRAPEVINE_LISTS can name a folder with other files, which must stay.
const OWN_FILE = /^[0-9a-f]{32,64}\.json/;

const sweptFolders = new Set<string>();
const isExpired = ({ mtimeMs }: fs.Stats) => Date.now() - mtimeMs >= AGE_MS_MAX;

/** Undefined if nothing is to be saved. */
export function findListFolder(): string | undefined {
  const given = process.env.GRAPEVINE_LISTS;
  if (given === "off" || !process.geteuid) return undefined;
  if (given) return resolve(given); // With a final slash, lstat would follow a link.
  return fs.existsSync("/dev/shm") ? `/dev/shm/grapevine-lists-${process.geteuid()}` : undefined;
}

export class ListFolder implements ListStore {
  /** `identity` has all settings that decide which lists the client may see. */
  constructor(
    private readonly folder: string,
    private readonly identity: unknown[],
    private readonly suffix: "json" | "keys" = "json",
  ) {}

  get copies(): CopyStore {
    return new ListFolder(this.folder, this.identity, "keys");
  }

  read(key: string): string | undefined {
    if (!this.#exists()) return undefined;
    const path = this.#pathOf(key);
    const found = fs.statSync(path, { throwIfNoEntry: false });
    if (!found || (this.suffix === "json" && isExpired(found))) return undefined;
    if (found.size > BYTES_MAX) throw new Error(`${path} has more than ${BYTES_MAX} bytes`);
    return fs.readFileSync(path, "utf8");
  }

  write(key: string, content: string): void {
    if (!this.#exists()) {
      // With `recursive` it is no error that another process was faster.
      fs.mkdirSync(this.folder, { mode: 0o700, recursive: true });
      this.#exists();
    }
    const path = this.#pathOf(key);
    fs.rmSync(path, { force: true }); // A write can fail, and must not leave the old list behind.
    const temporary = `${path}.${randomUUID()}`;
    try {
      fs.writeFileSync(temporary, content, { mode: 0o600, flag: "wx" });
      fs.renameSync(temporary, path);
    } finally {
      fs.rmSync(temporary, { force: true });
      this.#sweepOnce(); // Also after a failure, because it can make room for the next write.
    }
  }

  renew(key: string, content: string): void {
    const path = this.#pathOf(key);
    if (this.#exists() && fs.existsSync(path)) fs.utimesSync(path, new Date(), new Date());
    else this.write(key, content);
  }

  delete(key: string): void {
    if (!this.#exists()) return;
    for (const path of [this.#pathOf(key), this.#markOf(key)]) fs.rmSync(path, { force: true });
  }

  has(key: string): boolean {
    return this.#hasRecent(this.#pathOf(key), AGE_MS_MAX);
  }

  markFollowed(key: string): void {
    if (this.has(key)) fs.writeFileSync(this.#markOf(key), "");
  }

  isFollowed(key: string): boolean {
    return this.#hasRecent(this.#markOf(key), MARK_MS_MAX);
  }

  markWaited(key: string): void {
    if (this.#exists()) fs.closeSync(fs.openSync(this.#waitMarkOf(key), "a", 0o600));
  }

  waitedMs(key: string): number {
    const found = this.#exists() && fs.statSync(this.#waitMarkOf(key), { throwIfNoEntry: false });
    return found ? Date.now() - found.mtimeMs : 0;
  }

  unmarkWaited(key: string): void {
    if (this.#exists()) fs.rmSync(this.#waitMarkOf(key), { force: true });
  }

  #waitMarkOf(key: string): string {
    return `${this.#pathOf(key)}.waited`;
  }

  #hasRecent(path: string, ageMsMax: number): boolean {
    const found = this.#exists() && fs.statSync(path, { throwIfNoEntry: false });
    return !!found && Date.now() - found.mtimeMs < ageMsMax;
  }

  #markOf(key: string): string {
    return `${this.#pathOf(key)}.followed`;
  }

  #pathOf(key: string): string {
    const text = JSON.stringify(["typescript", ...this.identity, key]);
    return join(this.folder, `${createHash("sha256").update(text).digest("hex")}.${this.suffix}`);
  }

  /** Throws if others can write there. Any user can create the folder after it was deleted. */
  #exists(): boolean {
    const found = fs.lstatSync(this.folder, { throwIfNoEntry: false });
    if (!found) return false;
    if (found.isDirectory() && found.uid === process.geteuid?.() && !(found.mode & 0o077)) {
      return true;
    }
    const cure = "delete it, or set GRAPEVINE_LISTS";
    throw new Error(`${this.folder} must be a folder of this user with the mode 700; ${cure}`);
  }

  #sweepOnce(): void {
    if (sweptFolders.has(this.folder)) return;
    sweptFolders.add(this.folder);
    for (const name of fs.readdirSync(this.folder).filter((each) => OWN_FILE.test(each))) {
      const path = join(this.folder, name);
      const found = fs.lstatSync(path, { throwIfNoEntry: false }); // Other processes sweep too.
      if (found && isExpired(found)) fs.rmSync(path, { force: true });
    }
  }
}
