#include <algorithm>
#include <cassert>

#include "crypto/hash.hpp"
#include "crypto/secret.hpp"

// Apart from hash.cpp, because it needs no library: browsers run it too.
namespace grapevine::crypto {

void hkdf_sha256(ByteView secret, ByteView salt, ByteView info, std::span<std::uint8_t> out) {
    assert(out.size() <= 255 * sizeof(Digest));
    // Section 2.2: PRK = HMAC-Hash(salt, IKM); no salt means HashLen zeros, which is what HMAC
    // makes of an empty key.
    Secret<sizeof(Digest)> pseudorandom(hmac_sha256(salt, secret));
    // Section 2.3: T(n) = HMAC-Hash(PRK, T(n-1) | info | n).
    Secret<sizeof(Digest)> block;
    Bytes input;
    input.reserve(sizeof(Digest) + info.size() + 1);
    std::uint8_t number = 0;
    for (std::size_t done = 0; done < out.size();) {
        input.clear();
        if (number > 0) input.insert(input.end(), block.view().begin(), block.view().end());
        input.insert(input.end(), info.begin(), info.end());
        input.push_back(++number);
        block = Secret<sizeof(Digest)>(hmac_sha256(pseudorandom.view(), input));
        const std::size_t count = std::min(sizeof(Digest), out.size() - done);
        std::ranges::copy(block.view().first(count), out.begin() + static_cast<long>(done));
        done += count;
    }
    wipe(input);
}

}  // namespace grapevine::crypto
