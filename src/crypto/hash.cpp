#include "crypto/hash.hpp"

#include <cassert>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "crypto/secret.hpp"

namespace grapevine::crypto {

void wipe(std::span<std::uint8_t> bytes) {
    OPENSSL_cleanse(bytes.data(), bytes.size());
}

Digest sha256(ByteView message) {
    Digest digest{};
    SHA256(message.data(), message.size(), digest.data());
    return digest;
}

Digest hmac_sha256(ByteView key, ByteView message) {
    static constexpr std::uint8_t kNoKey = 0;  // OpenSSL takes a null key for "the last one".
    Digest digest{};
    unsigned size = digest.size();
    const auto* result =
        HMAC(EVP_sha256(), key.empty() ? &kNoKey : key.data(), static_cast<int>(key.size()),
             message.data(), message.size(), digest.data(), &size);
    assert(result != nullptr && size == digest.size());
    return digest;
}

bool constant_time_equal(ByteView a, ByteView b) {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace grapevine::crypto
