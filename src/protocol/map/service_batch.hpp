#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/token_bucket.hpp"
#include "protocol/map/cell.hpp"

namespace grapevine::protocol {

/// Our changes of services that wait to be sent together, while the group makes many changes.
///
/// A datagram wakes every member, which costs more than the change in it. A batch leaves when no
/// further change has come for a pause that grows with the group. In a calm or small group nothing
/// waits.
class ServiceBatch {
public:
    static constexpr std::size_t kMembersMin = 24;
    static constexpr Duration kPausePerMember = std::chrono::milliseconds(4);
    /// So that a single change is everywhere within a second.
    static constexpr Duration kPauseMax = std::chrono::milliseconds(900);
    static constexpr int kPausesMax = 4;
    /// The group is calm up to this rate of writes, after a burst.
    static constexpr double kWritesPerSecond = 10;
    static constexpr double kWritesAtOnce = 40;
    static constexpr Duration kBusyFor = std::chrono::seconds(2);
    /// A fuller batch leaves at once: large events do not use the tree.
    static constexpr std::size_t kBytesMax = 8192;

    [[nodiscard]] static Duration pause_for(std::size_t members) {
        if (members < kMembersMin) return {};
        return std::min(kPausePerMember * static_cast<int>(members), kPauseMax);
    }

    /// Any member has written a cell of services.
    void note_write(Instant now) {
        if (!writes_.take(now)) busy_until_ = now + kBusyFor;
    }
    [[nodiscard]] bool is_busy(Instant now) const { return now < busy_until_; }
    [[nodiscard]] bool is_open() const { return !cells_.empty(); }

    /// Replaces a waiting cell with the same id.
    void add(Instant now, Duration pause, Bytes cell) {
        std::erase_if(cells_,
                      [&](const Bytes& old) { return encoded_id(old) == encoded_id(cell); });
        cells_.push_back(std::move(cell));
        std::size_t bytes = 0;
        for (const Bytes& each : cells_) bytes += each.size();
        latest_ = std::min(latest_, now + kPausesMax * pause);
        deadline_ = bytes > kBytesMax ? now : std::min(latest_, now + pause);
    }
    [[nodiscard]] Instant deadline() const { return deadline_; }
    [[nodiscard]] std::vector<Bytes> take() {
        deadline_ = latest_ = kNever;
        return std::exchange(cells_, {});
    }

private:
    TokenBucket writes_{kWritesPerSecond, kWritesAtOnce};
    Instant busy_until_{};
    std::vector<Bytes> cells_;
    Instant deadline_ = kNever;
    Instant latest_ = kNever;
};

}  // namespace grapevine::protocol
