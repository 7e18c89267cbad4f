#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>

namespace grapevine::runtime {

/// Decides how many bulk bytes a socket may pass to the kernel, so that the queue of the interface
/// stays short. It has no clock and no socket.
///
/// The socket sends its allowance, and then reports how much the kernel still holds (SIOCOUTQ,
/// which counts up to twice the payload). If it gets no new allowance, it reports again after
/// `kPause`.
class BulkPacer {
public:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::milliseconds kPause{1};
    /// The kernel may hold what the line sends in this time, within the two bounds below.
    static constexpr std::chrono::milliseconds kQueueTime{10};
    /// Bytes that do not move for so long wait for something else, such as an answer to ARP.
    static constexpr std::chrono::milliseconds kStuckAfter{20};
    /// That judgement may be wrong or outdated, so it is made again after this time.
    static constexpr std::chrono::seconds kStuckFor{1};
    static constexpr std::size_t kHeldBytesMin = std::size_t{32} * 1024;
    static constexpr std::size_t kHeldBytesMax = std::size_t{512} * 1024;
    static constexpr std::size_t kSlowAllowanceBytes = std::size_t{16} * 1024;
    static constexpr std::size_t kFastAllowanceBytes = 62'000;  ///< Fits in one message.

    [[nodiscard]] std::size_t allowance() const { return allowance_; }
    /// Only a fast line gets runs as one message. On a slow one, a long message would look stuck,
    /// and a short queue would drop a part of it without an error.
    [[nodiscard]] bool is_fast() const { return is_fast_; }

    void on_sent(std::size_t bytes) {
        allowance_ -= std::min(allowance_, bytes);
        refused_since_.reset();
    }

    void on_held(std::size_t bytes, Time now) {
        stuck_bytes_ = now < stuck_until_ ? std::min(stuck_bytes_, bytes) : 0;
        const std::size_t moving = bytes - stuck_bytes_;
        if (!lowest_) {
            if (moving < kSlowAllowanceBytes / 4) is_fast_ = true;
            lowest_ = {bytes, now};
        } else if (bytes < lowest_->bytes) {
            // A line that ran empty may be faster than it seems.
            const std::size_t least = moving == 0 ? held_bytes_max_ : kHeldBytesMin;
            set_limit(std::max(least, limit_for(lowest_->bytes - bytes, now - lowest_->time)));
            lowest_ = {bytes, now};
        } else if (now - lowest_->time >= kStuckAfter) {
            if (now >= stuck_until_) stuck_until_ = now + kStuckFor;
            stuck_bytes_ = lowest_->bytes;
            set_limit(kHeldBytesMin);
            return allow();
        }
        if (moving < held_bytes_max_) allow();
    }

    /// The queue of an interface was full. Returns whether all bulk should wait for it. It should
    /// not if that queue is stuck, because other peers may be behind other interfaces.
    [[nodiscard]] bool on_refused(Time now) {
        set_limit(kHeldBytesMin);
        allow();
        if (now < no_waiting_until_) return false;
        if (!refused_since_) refused_since_ = now;
        if (now - *refused_since_ < kStuckAfter) return true;
        no_waiting_until_ = now + kStuckFor;
        return false;
    }

private:
    struct Sample {
        std::size_t bytes;
        Time time;
    };

    /// At most twice the present one: the kernel frees a long message at once, however slow the
    /// line.
    [[nodiscard]] std::size_t limit_for(std::size_t drained, Time::duration elapsed) const {
        const std::chrono::duration<double> time = std::max<Time::duration>(elapsed, kPause);
        const auto bytes =
            static_cast<std::size_t>(static_cast<double>(drained) * (kQueueTime / time));
        return std::min({bytes, 2 * held_bytes_max_, kHeldBytesMax});
    }

    void set_limit(std::size_t bytes) {
        held_bytes_max_ = bytes;
        is_fast_ = bytes >= 2 * kFastAllowanceBytes;
    }

    void allow() {
        allowance_ = is_fast_ ? kFastAllowanceBytes : kSlowAllowanceBytes;
        lowest_.reset();
    }

    std::size_t allowance_ = kSlowAllowanceBytes;
    std::size_t held_bytes_max_ = kHeldBytesMin;
    bool is_fast_ = false;
    std::optional<Sample> lowest_;  ///< The least that the kernel has held in this pause.
    std::size_t stuck_bytes_ = 0;
    Time stuck_until_;
    std::optional<Time> refused_since_;
    Time no_waiting_until_;
};

}  // namespace grapevine::runtime
