// Which instance owns a key: rendezvous hashing, as in clients/conformance/README.md.
import type { Instance } from "./values.js";
import { encoder } from "./wire.js";

/** Keeps for one list of instances the part of each score that does not depend on the key. */
export class Owners {
  readonly #instances: Instance[];
  readonly #seeds: BigUint64Array; // One for each unit of weight, in the order of the instances.

  constructor(byKey: Map<string, Instance>) {
    this.#instances = [...byKey.values()];
    this.#seeds = new BigUint64Array(this.#instances.reduce((sum, { weight }) => sum + weight, 0));
    let at = 0;
    for (const [name, { weight }] of byKey) {
      const own = hash(name);
      for (let draw = 0n; draw < weight; draw++) this.#seeds[at++] = scatter(own + draw);
    }
  }

  of(key: string): Instance | undefined {
    const wanted = hash(key);
    let best = -1n;
    let bestAt = 0;
    for (let at = 0; at < this.#seeds.length; at++) {
      const score = scatter(wanted ^ this.#seeds[at]!);
      if (score > best) [best, bestAt] = [score, at];
    }
    return this.#instances.find(({ weight }) => (bestAt -= weight) < 0);
  }
}

/** One step of splitmix64. */
function scatter(value: bigint): bigint {
  value = BigInt.asUintN(64, value + 0x9e3779b97f4a7c15n);
  value = BigInt.asUintN(64, (value ^ (value >> 30n)) * 0xbf58476d1ce4e5b9n);
  value = BigInt.asUintN(64, (value ^ (value >> 27n)) * 0x94d049bb133111ebn);
  return value ^ (value >> 31n);
}

/** FNV-1a, scattered. */
function hash(text: string): bigint {
  let value = 0xcbf29ce484222325n;
  for (const byte of encoder.encode(text)) {
    value = BigInt.asUintN(64, (value ^ BigInt(byte)) * 0x100000001b3n);
  }
  return scatter(value);
}
