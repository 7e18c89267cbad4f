#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <tuple>
#include <unordered_map>
#include <variant>

#include "base/ids.hpp"
#include "crypto/identity.hpp"
#include "overlay/limits.hpp"
#include "overlay/peers/bounded_map.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// Verifies votes once: an accusation reaches every member over several paths, and a signature
/// costs 65 to 100 us, a cache lookup less than one. Votes, and what their signature covers:
/// wire/native/FORMAT.md, section 7.1.
///
/// Only valid votes are remembered, so that forgeries displace nothing. Bounded by
/// kVotesVerifiedMax, the oldest displaced; it is verified again when it comes again. Shared like
/// the RecordCache that it belongs to: one per overlay in the daemon, one per world in the
/// simulator.
class VoteCache {
public:
    /// Whether `vote`, about `member` in the life `incarnation`, was signed with the key that
    /// belongs to `voter_key`. The caller must ensure that this is the key of `vote.voter`.
    bool verify(const wire::PublicKey& voter_key, MemberId member, Incarnation incarnation,
                const wire::Vote& vote);

    [[nodiscard]] std::size_t size() const { return verified_.size(); }
    /// Signatures that were computed, true and false ones.
    [[nodiscard]] std::uint64_t verification_count() const { return verification_count_; }

private:
    /// Signed part and signature.
    struct Verified {
        std::array<std::uint8_t, 22> about{};
        wire::Signature signature{};
        friend bool operator==(const Verified&, const Verified&) = default;
    };
    struct Hash {
        std::size_t operator()(const Verified& verified) const;
    };

    BoundedMap<std::unordered_map<Verified, std::monostate, Hash>, kVotesVerifiedMax> verified_;
    std::uint64_t verification_count_ = 0;
};

/// Our own outgoing votes, each signed once. Bounded by kOwnVotesMax; the oldest is displaced.
class OwnVotes {
public:
    /// `is_refused`: see wire::Vote.
    wire::Vote sign(const crypto::Identity& identity, MemberId member, Incarnation incarnation,
                    bool is_refused);

private:
    using Subject = std::tuple<MemberId, Incarnation, bool>;
    BoundedMap<std::map<Subject, wire::Signature>, kOwnVotesMax> signed_;
};

}  // namespace grapevine::overlay
