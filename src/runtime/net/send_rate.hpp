#pragma once

#include <algorithm>
#include <cassert>
#include <cstdint>

#include "base/time.hpp"

namespace grapevine::runtime {

/// Limits the bytes per second that all streams with this object send together.
///
/// The next piece may leave after the time that the present one takes at this rate. So in any time
/// t at most rate * t bytes leave, plus one piece. Unused time is not saved. Streams take turns in
/// the order in which they ask.
class SendRate {
public:
    /// With less, a frame of 64 KiB would take longer than the idle timeout of a stream.
    static constexpr std::uint64_t kBytesPerSecondMin = 16 * 1024;

    explicit SendRate(std::uint64_t bytes_per_second)
        : nanoseconds_per_byte_(1e9 / static_cast<double>(bytes_per_second)) {
        assert(bytes_per_second >= kBytesPerSecondMin);
    }

    /// Reserves the time for a piece of so many bytes and returns when it may leave: now or later.
    [[nodiscard]] Instant reserve(Instant now, std::size_t bytes) {
        const Instant at = std::max(now, next_);
        const double nanoseconds = nanoseconds_per_byte_ * static_cast<double>(bytes);
        next_ = at + Duration(static_cast<Duration::rep>(nanoseconds));
        return at;
    }

private:
    double nanoseconds_per_byte_;
    Instant next_{};
};

}  // namespace grapevine::runtime
