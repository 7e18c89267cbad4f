#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <limits>
#include <set>
#include <utility>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// Follows how much of the kernel's table of neighbours our questions use.
///
/// The kernel needs an entry for each address on the host's own networks to which it sends. While
/// the table is full, no program of the host can reach a further address. Linux then frees the
/// entries that are older than kEntryLife.
class NeighbourTable {
public:
    static constexpr Duration kEntryLife = std::chrono::seconds(5);

    /// The entries that we may use. Without this call there is no limit.
    void set_room(std::size_t room) { room_ = std::max<std::size_t>(room, 1); }
    /// False if the member needs an entry, and there is no room.
    [[nodiscard]] bool admit(Instant now, MemberId member) {
        for (; !order_.empty() && order_.front().first + kEntryLife <= now; order_.pop_front())
            members_.erase(order_.front().second);
        if (members_.contains(member)) return true;
        if (members_.size() >= room_) return false;
        members_.insert(member);
        order_.emplace_back(now, member);
        return true;
    }
    /// After a refusal: when all entries are free again.
    [[nodiscard]] Instant free_at() const { return order_.back().first + kEntryLife; }

private:
    std::size_t room_ = std::numeric_limits<std::size_t>::max();
    std::set<MemberId> members_;
    std::deque<std::pair<Instant, MemberId>> order_;
};

}  // namespace grapevine::protocol
