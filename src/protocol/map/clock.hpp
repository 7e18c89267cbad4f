#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.hpp"
#include "protocol/limits.hpp"
#include "wire/state_ranges.hpp"

namespace grapevine::protocol {

using wire::milliseconds_of;
/// The lowest stamp of that millisecond.
[[nodiscard]] constexpr Stamp stamp_at(std::uint64_t unix_ms) {
    return wire::make_stamp(unix_ms, 0);
}
/// `stamp` minus `milliseconds`; "never" if the result is before 1970.
[[nodiscard]] constexpr Stamp before(Stamp stamp, std::uint64_t milliseconds) {
    const std::uint64_t back = milliseconds << 16U;
    return Stamp(stamp.value() > back ? stamp.value() - back : 0);
}

/// A clock whose stamps have the order of cause and effect, and stay near civil time.
///
/// Source: Kulkarni et al., "Logical Physical Clocks" (OPODIS 2014), figure 5. Each new stamp is
/// above all earlier ones and above all observed ones. So a write that was made with knowledge of
/// another write has a later stamp, even if the clocks of the hosts are wrong.
///
/// A stamp more than kClockAheadMaxMs ahead of civil time is ignored. Otherwise one member whose
/// clock is a year ahead would move all other clocks, and nobody could overwrite its writes.
///
/// It does not read the time: the caller passes civil time.
class HybridClock {
public:
    /// A new stamp. `unix_ms`: civil time now.
    Stamp read(std::uint64_t unix_ms) {
        last_ = std::max(last_.next(), stamp_at(unix_ms));
        return last_;
    }
    /// Notes a stamp that another member used. False, without a change: it is too far ahead.
    bool observe(std::uint64_t unix_ms, Stamp stamp) {
        if (!is_near(unix_ms, stamp)) return false;
        last_ = std::max(last_, stamp);
        return true;
    }
    [[nodiscard]] static bool is_near(std::uint64_t unix_ms, Stamp stamp) {
        return milliseconds_of(stamp) <= unix_ms + kClockAheadMaxMs;
    }
    /// Notes a stamp that we hold, however far ahead it is.
    void follow(Stamp stamp) { last_ = std::max(last_, stamp); }
    /// Returns to civil time, after stamps that lay ahead. Later stamps can be below earlier ones.
    void rewind(std::uint64_t unix_ms) { last_ = std::min(last_, stamp_at(unix_ms)); }
    /// The last stamp that was read or observed.
    [[nodiscard]] Stamp last() const { return last_; }

private:
    Stamp last_{};
};

}  // namespace grapevine::protocol
