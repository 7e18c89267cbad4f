#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/containers/sliding_queue.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/pressure.hpp"

namespace grapevine::protocol {

/// Limits the bytes that a publisher is ahead of its receivers, as the window of TCP does.
///
/// The reports of pressure.hpp take a second, and a fast publisher fills a retention sooner. So
/// when half of the window is used, the publisher asks some members how far they are. While one of
/// them lacks a whole window, it is full and the publisher waits.
///
/// Small events still pass a full window at kSmallRateMin. That is slow enough for the reports, so
/// a dead, far or slow member does not delay the events of an ordinary day.
///
/// A member is left behind if it does not answer for kSilence, or if the window is full and it
/// still lacks an event after `Limits::lag`. It counts again when it has caught up. A member that
/// has just started, and fetches events from before the window, is left behind from the start.
///
/// It sends nothing and chooses no members: `Events` does. Memory: kWindowMembersMax members, and
/// 24 bytes for each event of the last `Limits::lag`.
class SendWindow {
public:
    struct Limits {
        std::size_t bytes = 0;
        Duration lag{};
        Duration retry{};  ///< The longest pause between two questions.
    };
    /// Longer than a busy machine stops a process, and shorter than the timeouts of most clients.
    static constexpr Duration kSilence = std::chrono::seconds(3);

    /// Events a second. The default retention holds more than a second of them.
    static constexpr std::uint32_t kSmallRateMin = 10'000;
    /// A small event has one fragment.
    enum class Size : std::uint8_t { small, large };

    void configure(const Limits& limits) { limits_ = limits; }
    /// Sequences rise.
    void published(Instant now, std::uint64_t sequence, std::size_t bytes, Size size = Size::large);
    /// Why a member is watched: it was picked at random, or it has reported that it falls behind.
    enum class Reason : std::uint8_t { sample, report };
    /// Does nothing at kWindowMembersMax.
    void watch(MemberId member, Reason reason = Reason::sample);
    void forget(MemberId member);
    /// `member` needs no event up to `sequence` any more.
    void confirmed(MemberId member, std::uint64_t sequence);

    /// The members to ask now. Call it at the deadline.
    [[nodiscard]] std::vector<MemberId> advance(Instant now);
    [[nodiscard]] Instant deadline() const { return is_half_full() ? ask_at_ : kNever; }

    [[nodiscard]] bool is_full() const { return !sent_.empty() && bytes_ >= limits_.bytes; }
    /// The next event has to wait.
    [[nodiscard]] bool is_closed(Instant now) const {
        return is_full() && (large_bytes_ >= limits_.bytes || now < small_ready_at_);
    }
    [[nodiscard]] std::size_t watched_count() const { return members_.size(); }
    /// The member that the publisher waits for; nothing unless the window is closed.
    [[nodiscard]] std::optional<Pace::State> state(Instant now) const;
    [[nodiscard]] std::size_t left_behind(Instant now) const;

private:
    struct Sent {
        std::uint64_t sequence = 0;
        std::uint32_t bytes = 0;
        Size size = Size::large;
        Instant at{};
    };
    struct Receiver {
        std::uint64_t confirmed = 0;
        /// The sum of the pauses after unanswered questions. A time in which the publisher did not
        /// ask, or did not run, does not count against the member.
        Duration silence{};
        bool is_left_behind = false;
        bool is_on_trial = false;  ///< Its first answer shows whether it has caught up.
    };

    [[nodiscard]] bool is_half_full() const { return bytes_ > limits_.bytes / 2; }
    void expire(Instant now);
    /// Releases the events that all members have, apart from those left behind.
    void slide();
    void release_oldest();

    Limits limits_;
    SlidingQueue<Sent> sent_;
    std::size_t bytes_ = 0;  ///< Of `sent_`.
    std::size_t large_bytes_ = 0;
    Instant small_ready_at_{};
    std::uint64_t released_ = 0;  ///< The last sequence that has left `sent_`.
    /// A member that was left behind has caught up if it has this one: `released_` when we asked.
    std::uint64_t expected_ = 0;
    std::map<MemberId, Receiver> members_;
    Instant ask_at_{};
};

}  // namespace grapevine::protocol
