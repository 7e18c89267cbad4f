#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "control/gossiperl.hpp"
#include "overlay/limits.hpp"

namespace grapevine::overlay {

/// Counts the messages of an overlay by kind and direction, in the windows of the old REST API:
/// from the last minute to the last day, and since the start.
///
/// A window is a sum of buckets on a ring: of one second for the minute, of one minute for up to an
/// hour, of five minutes for up to a day. The current bucket is not complete, so a window covers at
/// least its length minus one bucket, and at most its length.
///
/// A kind takes 6.5 kB from its first message on. Other hosts choose the names of kinds, so there
/// are at most `kStatisticsSeriesMax` in each direction; further kinds are counted as "other".
/// Counting is one lookup and no allocation.
class Statistics {
public:
    enum class Direction : std::uint8_t { in, out };

    /// Counts a message of this kind. If `now` goes back, the latest time so far is used.
    void count(Instant now, std::string_view kind, Direction direction, std::size_t bytes);
    /// Counts a failure, which has no size. `series` is one of a few names of our own.
    void count_failure(Instant now, std::string_view series);

    /// By name ("digest-in", "digestAck-out", "message-failed-decode-in"), including series without
    /// messages in this window. Nothing if the window is not in `control::gossiperl::kWindows`.
    [[nodiscard]] std::optional<std::vector<control::gossiperl::Series>> view(
        Instant now, std::string_view window) const;

    /// The counts since the last call, by name, without unchanged series. For callers that store
    /// them elsewhere.
    [[nodiscard]] std::vector<control::gossiperl::Series> take_new();

private:
    struct Sum {
        std::uint64_t packets = 0;
        std::uint64_t bytes = 0;
    };
    /// The latest `Count` buckets. Bucket i covers [i * Seconds, (i + 1) * Seconds).
    template <std::int64_t Count, std::int64_t Seconds>
    struct Ring {
        std::array<Sum, Count> buckets{};
        std::int64_t latest = -1;

        static constexpr Duration kWidth = std::chrono::seconds(Seconds);
        static constexpr Duration kLength = Count * kWidth;
        void add(Instant now, std::size_t bytes);
        /// Of the last `length`, the present bucket included.
        [[nodiscard]] Sum sum(Instant now, Duration length) const;
    };
    struct Counter {
        Sum total;
        Sum taken;  ///< The part of the total that `take_new` has returned.
        Ring<60, 1> seconds;
        Ring<60, 60> minutes;
        Ring<288, 300> five_minutes;

        void add(Instant now, std::size_t bytes);
        /// Longer than a day: since the start.
        [[nodiscard]] Sum sum(Instant now, Duration length) const;
    };
    using Counters = std::map<std::string, Counter, std::less<>>;

    template <typename SumOf>
    [[nodiscard]] std::vector<control::gossiperl::Series> list(const SumOf& sum_of) const;
    [[nodiscard]] Counter& counter_of(Counters& counters, std::string_view kind);

    Counters incoming_;
    Counters outgoing_;
    Counters failures_;
    Instant latest_{};
};

/// The statistics as users see them. Refuses an invalid window.
[[nodiscard]] Outcome<control::gossiperl::StatisticsView> view_of(const Statistics& statistics,
                                                                  Instant now,
                                                                  const std::string& window);

}  // namespace grapevine::overlay
