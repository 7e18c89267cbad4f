#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "overlay/peers/bounded_map.hpp"
#include "overlay/peers/vote_cache.hpp"
#include "wire/messages.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::overlay {

/// Verifies signed member records once and shares them: the same bytes give the same pointer. One
/// per overlay in the daemon; one per world in the simulator, where 10,000 nodes would otherwise
/// verify 10^8 signatures and hold 10^8 copies.
///
/// Refuses a record whose id is not the hash of its key (malformed "record.member") or whose
/// signature is false (unauthenticated "record.signature"). Bounded by kRecordCacheMax, oldest
/// displaced first; a displaced record stays in the tables that hold it, and is verified again when
/// it arrives again.
class RecordCache final : public wire::native::RecordIntern {
public:
    /// Three times the members of the largest overlay: records of two lives of each may be in
    /// transit at once.
    /// At the limit: the oldest is verified again when it arrives.
    static constexpr std::size_t kRecordCacheMax = 3 * kMembersMax;

    Result<wire::SharedRecord> intern(ByteView encoded_record) override;

    /// Votes are verified against these records, and shared like them.
    [[nodiscard]] VoteCache& votes() { return votes_; }

    [[nodiscard]] std::size_t size() const { return records_.size(); }
    /// Signatures of records and votes that were computed, true and false ones.
    [[nodiscard]] std::uint64_t verification_count() const {
        return verification_count_ + votes_.verification_count();
    }
    /// Records refused since the start.
    [[nodiscard]] std::uint64_t refused_count() const { return refused_count_; }

private:
    /// By encoded bytes.
    BoundedMap<std::unordered_map<std::string, wire::SharedRecord>, kRecordCacheMax> records_;
    std::uint64_t refused_count_ = 0;
    std::uint64_t verification_count_ = 0;
    VoteCache votes_;
};

}  // namespace grapevine::overlay
