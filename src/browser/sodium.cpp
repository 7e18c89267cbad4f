#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstddef>
#include <cstdint>

#include "base/reader.hpp"
#include "crypto/aead.hpp"
#include "crypto/boot_key.hpp"
#include "crypto/hash.hpp"
#include "crypto/identity.hpp"
#include "crypto/keyed_hash.hpp"

// The second body of the headers of src/crypto, on libsodium in place of OpenSSL. It gives the same
// bytes. It is for simulations only, whose keys follow from a public seed: nothing is wiped, and
// times are not constant.

/// Implemented in web/src/wasm/sodium.ts. Keys have 32 bytes, unless a size is given.
namespace grapevine::browser::sodium {

using In = const std::uint8_t*;
using Out = std::uint8_t*;
using Size = std::size_t;

#define GV_SODIUM(name) [[clang::import_module("sodium"), clang::import_name(#name)]]
GV_SODIUM(sha256) void sha256(Out digest, In message, Size size);
GV_SODIUM(hmac) void hmac(Out digest, In key, Size key_size, In message, Size size);
/// The key and the hash have 16 bytes.
GV_SODIUM(siphash) void siphash(Out hash, In key, In message, Size size);
GV_SODIUM(signingKey) void signing_key(Out public_key, In seed);
GV_SODIUM(sign) void sign(Out signature, In seed, In public_key, In message, Size size);
GV_SODIUM(verify) bool verify(In signature, In public_key, In message, Size size);
GV_SODIUM(publicHalf) void public_half(Out half, In secret);
GV_SODIUM(agree) bool agree(Out agreed, In secret, In other);
/// `size` is that of the plain text in both.
GV_SODIUM(seal)
void seal(Out sealed, In key, In nonce, In associated, Size associated_size, In plain, Size size);
GV_SODIUM(open)
bool open(Out plain, In key, In nonce, In associated, Size associated_size, In sealed, Size size);
#undef GV_SODIUM

}  // namespace grapevine::browser::sodium

namespace grapevine::crypto {

namespace sodium = browser::sodium;

// -- Hashes --------------------------------------------------------------------------------------

void wipe(std::span<std::uint8_t>) {}

Digest sha256(ByteView message) {
    Digest digest{};
    sodium::sha256(digest.data(), message.data(), message.size());
    return digest;
}

Digest hmac_sha256(ByteView key, ByteView message) {
    Digest digest{};
    sodium::hmac(digest.data(), key.data(), key.size(), message.data(), message.size());
    return digest;
}

bool constant_time_equal(ByteView a, ByteView b) {
    return std::ranges::equal(a, b);
}

KeyedHash::KeyedHash() = default;

KeyedHash::Value KeyedHash::operator()(const Key& key, ByteView message) const {
    std::array<std::uint8_t, sizeof(Value)> out{};
    sodium::siphash(out.data(), key.data(), message.data(), message.size());
    Reader reader(out);
    return {.high = *reader.integer<std::uint64_t>("high"),
            .low = *reader.integer<std::uint64_t>("low")};
}

// -- Key pairs -----------------------------------------------------------------------------------

Identity Identity::from_seed(std::span<const std::uint8_t, 32> seed) {
    Identity identity;
    identity.seed_ = Secret<32>(seed);
    sodium::signing_key(identity.public_key_.data(), seed.data());
    identity.member_ = member_id_of(identity.public_key_);
    return identity;
}

Signature Identity::sign(ByteView message) const {
    Signature signature{};
    sodium::sign(signature.data(), seed_.view().data(), public_key_.data(), message.data(),
                 message.size());
    return signature;
}

bool verify(const PublicKey& public_key, ByteView message, const Signature& signature) {
    return sodium::verify(signature.data(), public_key.data(), message.data(), message.size());
}

BootKey BootKey::from_seed(std::span<const std::uint8_t, 32> seed) {
    BootKey pair;
    pair.private_half_ = Secret<32>(seed);
    sodium::public_half(pair.public_half_.data(), seed.data());
    return pair;
}

std::optional<Secret<32>> BootKey::agree(const Public& other) const {
    Secret<32> agreed;
    if (sodium::agree(agreed.writable().data(), private_half_.view().data(), other.data())) {
        return agreed;
    }
    return std::nullopt;
}

// -- Sealing -------------------------------------------------------------------------------------

namespace {

std::array<std::uint8_t, 12> nonce_for(const SubKey& key, std::uint64_t counter) {
    assert(key.cipher == Cipher::chacha20_poly1305 && "libsodium has no AES in WebAssembly");
    std::array<std::uint8_t, 12> nonce{};
    const auto big_endian = std::bit_cast<std::array<std::uint8_t, 8>>(std::byteswap(counter));
    std::ranges::copy(big_endian, nonce.begin() + 4);
    return nonce;
}

}  // namespace

class Aead::Direction {};

Aead::Aead() = default;
Aead::~Aead() = default;
Aead::Aead(Aead&&) noexcept = default;
Aead& Aead::operator=(Aead&&) noexcept = default;

void Aead::seal(const SubKey& key, std::uint64_t counter, ByteView associated, ByteView plain,
                Bytes& out) {
    const std::size_t start = out.size();
    out.resize(start + plain.size() + kTagBytes);
    sodium::seal(out.data() + start, key.secret.view().data(), nonce_for(key, counter).data(),
                 associated.data(), associated.size(), plain.data(), plain.size());
}

Result<void> Aead::open(const SubKey& key, std::uint64_t counter, ByteView associated,
                        ByteView sealed, Bytes& out) {
    if (sealed.size() < kTagBytes) {
        return std::unexpected(Error{Error::Code::truncated, "datagram.tag", 0});
    }
    const std::size_t start = out.size();
    const std::size_t size = sealed.size() - kTagBytes;
    out.resize(start + size);
    if (sodium::open(out.data() + start, key.secret.view().data(), nonce_for(key, counter).data(),
                     associated.data(), associated.size(), sealed.data(), size)) {
        return {};
    }
    out.resize(start);
    return std::unexpected(Error{Error::Code::unauthenticated, "datagram", 0});
}

}  // namespace grapevine::crypto
