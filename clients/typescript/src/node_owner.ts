// After a crash of the daemon, any user can listen on its port. That user must not get its token.
import { existsSync, readFileSync } from "node:fs";
import { readFile, realpath, stat } from "node:fs/promises";
import { BlockList, isIPv4 } from "node:net";
import { endianness, networkInterfaces } from "node:os";
import { dirname } from "node:path";

export type Peer = { address: string; port: number; localPort?: number };

const TABLES = ["/proc/net/tcp", "/proc/net/tcp6"];
// A line has the address and port of a socket, the port of its other end, its state and its user.
const SOCKET = /^ *\d+: (\w+):(\w+) \w+:(\w+) (\w+) \S+ \S+ \S+ +(\d+) /gm;
const LISTENING = "0A";

/** The user of the daemon, if this file is in its state folder. */
export async function ownerOfToken(file: string): Promise<number | undefined> {
  for (const path of [file, await realpath(file).catch(allowMissing)]) {
    const store = path && (await stat(`${dirname(path)}/state.db`).catch(allowMissing));
    if (store) return store.uid;
  }
  return undefined;
}

/** Throws if another user listens at that address of this host. */
export async function checkListeners(peer: Peer, owner: number): Promise<void> {
  for (const path of TABLES.filter(existsSync)) check(await readFile(path, "utf8"), peer, owner);
}

/** For the exit, when the event loop has ended. */
export function checkListenersSync(peer: Peer, owner: number): void {
  for (const path of TABLES.filter(existsSync)) check(readFileSync(path, "utf8"), peer, owner);
}

function check(table: string, peer: Peer, owner: number): void {
  const trusted = [owner, 0, process.geteuid?.()];
  for (const [, address = "", port = "", otherPort = "", state, user] of table.matchAll(SOCKET)) {
    if (parseInt(port, 16) !== peer.port || trusted.includes(Number(user))) continue;
    // A program can close its listener after it has accepted our connection.
    if (state !== LISTENING && parseInt(otherPort, 16) !== peer.localPort) continue;
    if (!addressesOf(address).check(peer.address, familyOf(peer.address))) continue;
    throw new Error(
      `user ${user} listens on port ${peer.port}, but the daemon belongs to user ${owner}, ` +
        "so its token was not sent; end that program, and start the daemon",
    );
  }
}

/** Where a listener accepts connections. The set also matches IPv4 addresses in IPv6 form. */
function addressesOf(hex: string): BlockList {
  const addresses = new BlockList();
  const add = (address: string) => addresses.addAddress(address, familyOf(address));
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  add(bytes.length === 4 ? bytes.join(".") : bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:"));
  if (addresses.check("0.0.0.0") || addresses.check("::", "ipv6")) {
    addresses.addSubnet("127.0.0.0", 8);
    for (const own of Object.values(networkInterfaces()).flat()) if (own) add(own.address);
  }
  return addresses;
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv4(address) ? "ipv4" : "ipv6";
}

function allowMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
