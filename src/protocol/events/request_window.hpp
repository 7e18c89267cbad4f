#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

/// How many parts of one stream may be requested at once. A fixed number would either leave a long
/// line idle, or fill the queues of a thin one.
///
/// As in TCP Vegas (Brakmo et al., 1994), the delay of the answers shows whether they have waited
/// in a queue. The window doubles in a round trip without such a delay, and otherwise shrinks.
class RequestWindow {
public:
    [[nodiscard]] std::size_t size() const { return size_; }

    /// Whether a part is certainly the answer to our last request for it. A part that was pushed,
    /// or that answers an earlier request, can come at once. If its delay counted as the shortest,
    /// all later ones would look like a queue, and the window would stay at its least size for
    /// good.
    enum class Sample : std::uint8_t { certain, ambiguous };

    /// A part has come this long after its request.
    void arrived(Duration delay, Sample sample = Sample::certain) {
        if (sample == Sample::certain) shortest_ = std::min(shortest_.value_or(delay), delay);
        const Duration shortest = shortest_.value_or(delay);
        const bool has_queued = delay > shortest + shortest / 4 + kQueueDelay;
        // A socket's buffer overflows long before it causes such a delay. So what exceeds our share
        // of it must have room on the line.
        const auto on_line = static_cast<std::size_t>(shortest / kPartTime);
        size_ = std::clamp(has_queued ? size_ - 1 : size_ + 1, kRequestRangesMax,
                           std::min(kBufferedPartsMax + on_line, kRequestWindowMax));
    }
    /// Requests have got no answer.
    void lost() { size_ = std::max(size_ / 2, kRequestRangesMax); }

private:
    /// Far below the timeout of a probe that waits in the same queue.
    static constexpr Duration kQueueDelay = std::chrono::milliseconds(10);
    /// Of one part at 200 Mbit/s.
    static constexpr Duration kPartTime = std::chrono::microseconds(40);

    std::size_t size_ = kRequestRangesMax;
    std::optional<Duration> shortest_;
};

}  // namespace grapevine::protocol
