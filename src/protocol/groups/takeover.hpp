#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/time.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// A host that becomes the owner of a stream must not begin a job that has begun elsewhere. So it
/// first collects the whole state from the *witnesses*, which are the members that may know more.
class Takeover {
public:
    /// A witness that has not replied in twelve rounds has no link to us, or lacks the group.
    static constexpr Duration kTimeout = std::chrono::seconds(3);

    /// We are not the owner, or have become it anew.
    void reset() { *this = {}; }
    /// Counts a page of the whole state. Before the first round, only a leaving sender counts.
    void handle(MemberId from, const wire::JobNote& note);
    /// One round as the owner. Returns the witnesses to ask.
    [[nodiscard]] std::vector<MemberId> advance(Instant now,
                                                const std::vector<MemberId>& witnesses);

    [[nodiscard]] bool is_complete() const { return is_complete_; }
    [[nodiscard]] bool has_state_of(MemberId member) const;

private:
    static constexpr std::uint8_t kWhole = UINT8_MAX;

    Instant begun_at_ = kNever;
    std::map<MemberId, std::uint8_t> next_pages_;  ///< kWhole after the last page.
    bool is_complete_ = false;
};

}  // namespace grapevine::protocol
