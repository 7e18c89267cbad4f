#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "crypto/boot_key.hpp"
#include "crypto/key_ring.hpp"
#include "overlay/limits.hpp"
#include "overlay/peers/bounded_map.hpp"

namespace grapevine::overlay {

/// The secret that we share with one life of a member only.
struct PairKey {
    /// A subkey, and the key of the ring that it was derived from; none after the ring has changed.
    struct Way {
        std::optional<KeyId> key_id;
        crypto::SubKey key;
    };
    Boot boot;  ///< Of the other.
    crypto::Secret<32> agreed;
    Way out;
    Way in;
};

/// The keys of pairs: one key agreement per member and boot, when the first datagram between the
/// two needs it. Holds the private half of our own boot key.
///
/// Bounds: kPairKeysMax are kept, the oldest is displaced. kAgreementsAtOnceMax are made at one
/// moment, and kAgreementsPerSecond in the long run, so that a flood costs a fifth of a core.
class PairKeys {
public:
    static constexpr double kAgreementsPerSecond = 5000;

    explicit PairKeys(const std::array<std::uint8_t, 32>& seed)
        : own_(crypto::BootKey::from_seed(seed)) {}

    [[nodiscard]] const crypto::BootKey& own() const { return own_; }
    [[nodiscard]] PairKey* find(MemberId member, Boot boot) {
        PairKey* pair = keys_.find(member);
        return pair == nullptr || pair->boot != boot ? nullptr : pair;
    }
    /// Null if `theirs` is of small order, or above the rate limit. A key
    /// that was agreed on with another life of the member is displaced.
    PairKey* agree(Instant now, MemberId member, Boot boot, const crypto::BootKey::Public& theirs) {
        if (!agreements_.take(now)) return nullptr;
        auto agreed = own_.agree(theirs);
        return agreed ? &keys_.put(member, {boot, *agreed, {}, {}}) : nullptr;
    }
    /// Forgets the derived keys, because the ring has changed.
    void forget_subkeys() {
        for (auto& [member, pair] : keys_) {  // order-free: every pair is treated alike
            pair.out.key_id.reset();
            pair.in.key_id.reset();
        }
    }

    [[nodiscard]] std::size_t size() const { return keys_.size(); }

private:
    crypto::BootKey own_;
    TokenBucket agreements_{kAgreementsPerSecond, kAgreementsAtOnceMax};
    BoundedMap<std::unordered_map<MemberId, PairKey>, kPairKeysMax> keys_;
};

}  // namespace grapevine::overlay
