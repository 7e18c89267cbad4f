#include "crypto/hash.hpp"
#include "crypto/identity.hpp"

// Apart from identity.cpp, because it needs no library: browsers run it too.
namespace grapevine::crypto {

MemberId member_id_of(const PublicKey& public_key) {
    const Digest digest = sha256(public_key);
    std::uint64_t id = 0;
    for (std::size_t index = 0; index < 8; ++index) id = id << 8 | digest[index];
    return MemberId(id);
}

}  // namespace grapevine::crypto
