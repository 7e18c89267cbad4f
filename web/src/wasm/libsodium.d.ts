// The package has no types. These are the C functions that we call: a pointer is a number, and a
// length of 64 bits is two numbers, the low half first.
declare module "libsodium-sumo" {
  type Name =
    | "malloc" | "free" | "sodium_init" | "crypto_hash_sha256" | "crypto_shorthash_siphashx24"
    | `crypto_auth_hmacsha256_${"statebytes" | "init" | "update" | "final"}`
    | `crypto_sign_${"seed_keypair" | "detached" | "verify_detached"}`
    | "crypto_scalarmult" | "crypto_scalarmult_base"
    | `crypto_aead_chacha20poly1305_ietf_${"encrypt" | "decrypt"}`;
  export type Sodium = Record<`_${Name}`, (...values: number[]) => number> & { HEAPU8: Uint8Array };
  export default function load(options: {
    getRandomValue(): number;
    instantiateWasm(imports: WebAssembly.Imports, done: (instance: WebAssembly.Instance) => void): void;
  }): Promise<Sodium>;
}
