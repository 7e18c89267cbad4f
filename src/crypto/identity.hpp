#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "crypto/secret.hpp"

namespace grapevine::crypto {

using PublicKey = std::array<std::uint8_t, 32>;
using Signature = std::array<std::uint8_t, 64>;

/// Signs with an Ed25519 key, here or in another process.
class Signer {
public:
    [[nodiscard]] virtual const PublicKey& public_key() const = 0;
    [[nodiscard]] virtual Signature sign(ByteView message) const = 0;

protected:
    ~Signer() = default;
};

/// The identity of a node: an Ed25519 key pair (RFC 8032), made once and stored. Ed25519 because
/// signing needs no random numbers: it is deterministic and cannot repeat a nonce.
///
/// The caller provides the random seed, which is the private key. Wiped on destruction.
/// About 25 us a signature.
class Identity final : public Signer {
public:
    static Identity from_seed(std::span<const std::uint8_t, 32> seed);

    [[nodiscard]] const PublicKey& public_key() const override { return public_key_; }
    /// Only for storing it.
    [[nodiscard]] const Secret<32>& seed() const { return seed_; }
    [[nodiscard]] MemberId member() const { return member_; }
    [[nodiscard]] Signature sign(ByteView message) const override;

private:
    Identity() = default;

    Secret<32> seed_;
    PublicKey public_key_{};
    MemberId member_;
};

/// The first eight bytes, big endian, of the SHA-256 of the key (see base/ids.hpp).
MemberId member_id_of(const PublicKey& public_key);

/// Also false for a key that is not a point of the curve, or of small order. About 70 us.
bool verify(const PublicKey& public_key, ByteView message, const Signature& signature);

}  // namespace grapevine::crypto
