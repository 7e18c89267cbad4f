#include "crypto/identity.hpp"

#include <algorithm>

#include "crypto/sodium.hpp"

namespace grapevine::crypto {

Identity Identity::from_seed(std::span<const std::uint8_t, 32> seed) {
    use_sodium();
    Identity identity;
    identity.seed_ = Secret<32>(seed);
    Secret<crypto_sign_ed25519_SECRETKEYBYTES> pair;
    crypto_sign_ed25519_seed_keypair(identity.public_key_.data(), pair.writable().data(),
                                     seed.data());
    identity.member_ = member_id_of(identity.public_key_);
    return identity;
}

Signature Identity::sign(ByteView message) const {
    Secret<crypto_sign_ed25519_SECRETKEYBYTES> pair;
    std::ranges::copy(public_key_, std::ranges::copy(seed_.view(), pair.writable().begin()).out);
    Signature signature{};
    crypto_sign_ed25519_detached(signature.data(), nullptr, message.data(), message.size(),
                                 pair.view().data());
    return signature;
}

bool verify(const PublicKey& public_key, ByteView message, const Signature& signature) {
    use_sodium();
    return crypto_sign_ed25519_verify_detached(signature.data(), message.data(), message.size(),
                                               public_key.data()) == 0;
}

}  // namespace grapevine::crypto
