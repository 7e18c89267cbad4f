#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/time.hpp"

namespace grapevine::runtime {

/// Counts the turns of loops, and keeps the longest of the last minute. A turn is one call of a
/// handler; everything else on its loop waits for it. Any thread.
class TurnMeter {
public:
    static constexpr Duration kLong = std::chrono::milliseconds(1);

    struct Reading {
        std::uint64_t turns = 0;
        std::uint64_t long_turns = 0;  ///< Above kLong.
        Duration longest{};
    };

    void add(Instant now, Duration used) {
        const std::scoped_lock lock(mutex_);
        ++totals_.turns;
        if (used > kLong) ++totals_.long_turns;
        Second& second = seconds_[number_of(now) % seconds_.size()];
        if (second.number != number_of(now)) second = {number_of(now), {}};
        second.longest = std::max(second.longest, used);
    }

    [[nodiscard]] Reading read(Instant now) const {
        const std::scoped_lock lock(mutex_);
        Reading reading = totals_;
        for (const Second& second : seconds_) {
            if (second.number + seconds_.size() <= number_of(now)) continue;
            reading.longest = std::max(reading.longest, second.longest);
        }
        return reading;
    }

private:
    struct Second {
        std::size_t number = 0;
        Duration longest{};
    };
    static std::size_t number_of(Instant now) {
        return static_cast<std::size_t>(now.time_since_epoch() / std::chrono::seconds(1));
    }

    mutable std::mutex mutex_;
    Reading totals_;
    std::array<Second, 60> seconds_;
};

}  // namespace grapevine::runtime
