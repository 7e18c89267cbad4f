#pragma once

#include <algorithm>
#include <cstddef>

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

    /// A part has come this long after its request.
    void arrived(Duration delay) {
        shortest_ = std::min(shortest_, delay);
        const bool has_queued = delay > shortest_ + shortest_ / 4 + kQueueDelay;
        // A socket's buffer overflows long before it causes such a delay. So what exceeds our share
        // of it must have room on the line.
        const auto on_line = static_cast<std::size_t>(shortest_ / kPartTime);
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
    Duration shortest_ = Duration::max();
};

}  // namespace grapevine::protocol
