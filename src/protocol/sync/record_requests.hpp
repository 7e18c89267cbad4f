#pragma once

#include <cstddef>
#include <set>

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// The records of members that this node has just asked for.
///
/// A daemon that starts meets dozens of peers at once, and each offers it all records. If it asked
/// each of them, megabytes would wait in its socket, and the pings of its observers behind them.
/// A few records are cheap, and asking twice for them repairs a loss sooner.
///
/// It remembers at most kMembersMax requests; further ones are always made.
class RecordRequests {
public:
    /// About six packets.
    static constexpr std::size_t kFewMax = 32;

    /// Whether to ask for this record. All requests are forgotten `life` after the first.
    [[nodiscard]] bool admit(Instant now, MemberId member, Duration life) {
        expire(now);
        if (members_.empty()) until_ = now + life;
        if (members_.contains(member)) return !are_many(now);
        if (members_.size() < kMembersMax) members_.insert(member);
        return true;
    }
    [[nodiscard]] bool are_many(Instant now) const {
        return now < until_ && members_.size() > kFewMax;
    }
    void expire(Instant now) {
        if (now >= until_) members_.clear();
    }

private:
    std::set<MemberId> members_;
    Instant until_{};
};

}  // namespace grapevine::protocol
