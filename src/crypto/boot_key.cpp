#include "crypto/boot_key.hpp"

#include "crypto/sodium.hpp"

namespace grapevine::crypto {

BootKey BootKey::from_seed(std::span<const std::uint8_t, 32> seed) {
    use_sodium();
    BootKey pair;
    pair.private_half_ = Secret<32>(seed);
    crypto_scalarmult_curve25519_base(pair.public_half_.data(), seed.data());
    return pair;
}

std::optional<Secret<32>> BootKey::agree(const Public& other) const {
    Secret<32> agreed;
    // libsodium refuses a result of zeros, which points of small order give.
    if (crypto_scalarmult_curve25519(agreed.writable().data(), private_half_.view().data(),
                                     other.data()) != 0)
        return std::nullopt;
    return agreed;
}

}  // namespace grapevine::crypto
