#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/time.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// Limits the bytes that are under way on one connection, so that they do not queue in the network.
///
/// TCP sends until a router drops packets. On a thin line with a large buffer, the probes of the
/// failure detector would then wait for seconds, and the publisher would be declared dead. So the
/// sender puts pings between its bytes, and the delay of their acks shows a queue, as in TCP Vegas
/// (Brakmo et al., 1994). The window doubles in a round trip without a queue, and otherwise halves.
///
/// Memory: about four pings for each window, and ten for each second without an ack.
class ConnectionWindow {
public:
    /// 65 ms on a line of 2 Mbit/s.
    static constexpr std::size_t kBytesMin = std::size_t{16} * 1024;
    /// Far below the timeout of a probe, and above the time for which a busy host delays an ack.
    static constexpr Duration kQueueDelay = std::chrono::milliseconds(25);

    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] bool has_room() const { return sent_ - acked_ < size_; }
    void sent(std::size_t bytes) { sent_ += bytes; }

    /// Returns true if a ping must follow the bytes so far, and notes that it was sent. The first
    /// ping precedes all bytes, and measures the line without a queue of our own.
    [[nodiscard]] bool take_ping(Instant now) {
        constexpr Duration kPingPause = std::chrono::milliseconds(100);
        const bool is_due = pinged_at_ == kNever || sent_ - pinged_ >= size_ / 4 ||
                            (sent_ > pinged_ && now - pinged_at_ >= kPingPause);
        if (!is_due) return false;
        pings_.push_back({sent_, now});
        pinged_ = sent_;
        pinged_at_ = now;
        return true;
    }

    /// Returns false if no ping waits for this ack.
    [[nodiscard]] bool acked(Instant now) {
        if (pings_.empty()) return false;
        const Ping ping = pings_.front();
        pings_.pop_front();
        const Duration delay = now - ping.at;
        shortest_ = std::min(shortest_, delay);
        const auto bytes = static_cast<std::size_t>(ping.sent - acked_);
        // While TCP itself starts up, it holds a larger window back for up to a round trip.
        if (delay > 2 * shortest_ + kQueueDelay) {
            size_ = std::max(size_ - std::min(size_, bytes / 2), kBytesMin);
        } else if (sent_ - acked_ >= size_ / 2) {
            size_ = std::min(size_ + bytes, kFeedWindowBytesMax);
        }
        acked_ = ping.sent;
        return true;
    }

    /// When the oldest ping without an ack was sent; kNever if there is none.
    [[nodiscard]] Instant waiting_since() const {
        return pings_.empty() ? kNever : pings_.front().at;
    }

private:
    struct Ping {
        std::uint64_t sent = 0;  ///< The bytes before it.
        Instant at;
    };

    std::size_t size_ = 2 * kBytesMin;
    std::uint64_t sent_ = 0;
    std::uint64_t acked_ = 0;
    std::uint64_t pinged_ = 0;
    Instant pinged_at_ = kNever;
    std::deque<Ping> pings_;
    Duration shortest_ = Duration::max();
};

}  // namespace grapevine::protocol
