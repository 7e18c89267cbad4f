#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>

#include "base/time.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// Gives instants of this daemon their time in the overlay: the civil time of this host, corrected
/// if its clock differs from those of the others (protocol::Clocks).
///
/// An instant keeps its time until the clock steps or has drifted by kSlackMs. So what is derived
/// from instants does not change by itself.
class OverlayTime {
public:
    static constexpr std::int64_t kSlackMs = 1000;

    explicit OverlayTime(Moment moment) { follow(moment); }

    void correct(std::int64_t correction_ms) { correction_ms_ = correction_ms; }
    void follow(Moment moment) {
        const std::int64_t zero_ms = moment.wall.unix_ms + correction_ms_ - elapsed_ms(moment.now);
        if (std::abs(zero_ms - zero_ms_) > kSlackMs) zero_ms_ = zero_ms;
    }

    [[nodiscard]] std::int64_t ms_of(Instant instant) const {
        return zero_ms_ + elapsed_ms(instant);
    }
    [[nodiscard]] Instant instant_of(std::int64_t time_ms) const {
        // A time that was stored under a very wrong clock must not overflow the instant.
        constexpr std::int64_t kDistanceMaxMs = 1'000'000'000'000;
        return Instant(std::chrono::milliseconds(
            std::clamp(time_ms - zero_ms_, -kDistanceMaxMs, kDistanceMaxMs)));
    }
    /// What must be added to the civil time of this host.
    [[nodiscard]] std::int64_t correction_ms() const { return correction_ms_; }

private:
    static std::int64_t elapsed_ms(Instant instant) {
        return instant.time_since_epoch() / std::chrono::milliseconds(1);
    }

    std::int64_t correction_ms_ = 0;
    std::int64_t zero_ms_ = 0;
};

}  // namespace grapevine::service
