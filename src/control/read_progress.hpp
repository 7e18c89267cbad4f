#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.hpp"

namespace grapevine::control {

/// The events that were sent to one subscription, and that its application has not taken yet. They
/// wait in the socket or in the library, which reports positions in the log now and then.
///
/// Memory: kUnreadRangesMax ranges.
class ReadProgress {
public:
    /// Longer than a handler should take for one event, with its timeouts and retries.
    static constexpr Duration kStuckTime = std::chrono::minutes(2);

    /// `count` events from `offset` on. Offsets rise. `now` is only called
    /// when no other event waits, which spares most events a look at the clock.
    void sent(std::uint64_t offset, std::uint64_t count, const auto& now) {
        if (unread_.empty()) moved_at_ = now();
        add({offset, offset + count, count});
    }
    /// The application has taken all items before `offset`.
    void read_to(Instant now, std::uint64_t offset);
    /// The items from `offset` on will be sent again.
    void rewind(std::uint64_t offset);

    [[nodiscard]] std::uint64_t waiting_count() const;
    /// The offset of the oldest waiting event.
    [[nodiscard]] std::optional<std::uint64_t> waiting_from() const;
    /// When it last took an event, or when the first one began to wait.
    [[nodiscard]] Instant moved_at() const { return moved_at_; }
    /// A program that has never taken an event may subscribe first, and read much later.
    [[nodiscard]] bool is_stuck(Instant now) const {
        return has_read_ && !unread_.empty() && now - moved_at_ >= kStuckTime;
    }

private:
    struct Range {
        std::uint64_t first = 0;
        std::uint64_t end = 0;
        std::uint64_t count = 0;  ///< Less than its length only at kUnreadRangesMax.
    };

    void add(const Range& range);

    std::vector<Range> unread_;
    Instant moved_at_{};
    bool has_read_ = false;
};

}  // namespace grapevine::control
