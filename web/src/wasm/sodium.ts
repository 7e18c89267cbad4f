// The cryptography that src/browser/sodium.cpp imports. libsodium has a memory of its own, so each
// function copies its inputs there, and its result back.
import loadSodium, { type Sodium } from "libsodium-sumo";

const kKeyBytes = 32;
const kDigestBytes = 32;
const kSignatureBytes = 64;
const kSipHashBytes = 16;
const kNonceBytes = 12;
const kTagBytes = 16;

/** A view of the lab's memory, which is valid until that memory grows. */
export type BytesAt = (address: number, size: number) => Uint8Array;

/** The room that one call uses in libsodium's memory. */
class Scratch {
  private readonly taken_: number[] = [];

  constructor(private readonly sodium_: Sodium, private readonly bytesAt_: BytesAt) {}

  room(size: number): number {
    const address = this.sodium_._malloc(size);
    if (address === 0) throw new Error("libsodium has no memory left");
    this.taken_.push(address);
    return address;
  }

  /** Copies bytes of the lab, and returns the address of the copy. */
  copy(from: number, size: number, to = this.room(size)): number {
    this.sodium_.HEAPU8.set(this.bytesAt_(from, size), to);
    return to;
  }

  /** Lets `compute` write a result, and copies that to the lab. libsodium returns 0 for success. */
  result(to: number, size: number, compute: (out: number) => number): boolean {
    const out = this.room(size);
    const isDone = compute(out) === 0;
    if (isDone) this.bytesAt_(to, size).set(this.sodium_.HEAPU8.subarray(out, out + size));
    this.free();
    return isDone;
  }

  /** For a function that fails only by a bug of ours. */
  sure(to: number, size: number, compute: (out: number) => number): void {
    if (!this.result(to, size, compute)) throw new Error("libsodium refused its arguments");
  }

  private free(): void {
    for (const address of this.taken_.splice(0)) this.sodium_._free(address);
  }
}

function hashes(sodium: Sodium, scratch: Scratch) {
  return {
    sha256: (digest: number, message: number, size: number) => scratch.sure(digest, kDigestBytes, (out) =>
      sodium._crypto_hash_sha256(out, scratch.copy(message, size), size, 0)),
    hmac: (digest: number, key: number, keySize: number, message: number, size: number) =>
      scratch.sure(digest, kDigestBytes, (out) => {
        const state = scratch.room(sodium._crypto_auth_hmacsha256_statebytes());
        return sodium._crypto_auth_hmacsha256_init(state, scratch.copy(key, keySize), keySize)
          || sodium._crypto_auth_hmacsha256_update(state, scratch.copy(message, size), size, 0)
          || sodium._crypto_auth_hmacsha256_final(state, out);
      }),
    siphash: (hash: number, key: number, message: number, size: number) => scratch.sure(hash, kSipHashBytes, (out) =>
      sodium._crypto_shorthash_siphashx24(out, scratch.copy(message, size), size, 0, scratch.copy(key, kSipHashBytes))),
  };
}

function keyPairs(sodium: Sodium, scratch: Scratch) {
  return {
    signingKey: (publicKey: number, seed: number) => scratch.sure(publicKey, kKeyBytes, (out) =>
      sodium._crypto_sign_seed_keypair(out, scratch.room(2 * kKeyBytes), scratch.copy(seed, kKeyBytes))),
    sign: (signature: number, seed: number, publicKey: number, message: number, size: number) =>
      scratch.sure(signature, kSignatureBytes, (out) => {
        // libsodium's secret key is the seed, followed by the public key.
        const secret = scratch.copy(seed, kKeyBytes, scratch.room(2 * kKeyBytes));
        scratch.copy(publicKey, kKeyBytes, secret + kKeyBytes);
        return sodium._crypto_sign_detached(out, 0, scratch.copy(message, size), size, 0, secret);
      }),
    verify: (signature: number, publicKey: number, message: number, size: number) => scratch.result(0, 0, () =>
      sodium._crypto_sign_verify_detached(scratch.copy(signature, kSignatureBytes), scratch.copy(message, size), size, 0,
        scratch.copy(publicKey, kKeyBytes))),
    publicHalf: (half: number, secret: number) => scratch.sure(half, kKeyBytes, (out) =>
      sodium._crypto_scalarmult_base(out, scratch.copy(secret, kKeyBytes))),
    agree: (agreed: number, secret: number, other: number) => scratch.result(agreed, kKeyBytes, (out) =>
      sodium._crypto_scalarmult(out, scratch.copy(secret, kKeyBytes), scratch.copy(other, kKeyBytes))),
  };
}

function seals(sodium: Sodium, scratch: Scratch) {
  return {
    seal: (sealed: number, key: number, nonce: number, associated: number, associatedSize: number, plain: number,
           size: number) => scratch.sure(sealed, size + kTagBytes, (out) =>
      sodium._crypto_aead_chacha20poly1305_ietf_encrypt(out, 0, scratch.copy(plain, size), size, 0,
        scratch.copy(associated, associatedSize), associatedSize, 0, 0,
        scratch.copy(nonce, kNonceBytes), scratch.copy(key, kKeyBytes))),
    open: (plain: number, key: number, nonce: number, associated: number, associatedSize: number, sealed: number,
           size: number) => scratch.result(plain, size, (out) =>
      sodium._crypto_aead_chacha20poly1305_ietf_decrypt(out, 0, 0, scratch.copy(sealed, size + kTagBytes),
        size + kTagBytes, 0, scratch.copy(associated, associatedSize), associatedSize, 0,
        scratch.copy(nonce, kNonceBytes), scratch.copy(key, kKeyBytes))),
  };
}

export async function sodiumImports(module: WebAssembly.Module, bytesAt: BytesAt): Promise<WebAssembly.ModuleImports> {
  const sodium = await loadSodium({
    // libsodium wants random numbers at its start. No result of the lab depends on them.
    getRandomValue: () => crypto.getRandomValues(new Uint32Array(1))[0]!,
    instantiateWasm: (imports, done) => done(new WebAssembly.Instance(module, imports)),
  });
  if (sodium._sodium_init() < 0) throw new Error("libsodium did not start");
  const scratch = new Scratch(sodium, bytesAt);
  return { ...hashes(sodium, scratch), ...keyPairs(sodium, scratch), ...seals(sodium, scratch) };
}
