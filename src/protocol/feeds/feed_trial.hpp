#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// Datagrams have brought a stream faster than the feed from `source`. Rates are bytes a second.
struct FeedOutrun {
    MemberId source;
    std::uint64_t feed_rate = 0;
    std::uint64_t datagram_rate = 0;
};

/// Decides whether one stream comes faster as a feed or in datagrams.
///
/// TCP slows down at each lost packet, and sends larger packets than we do. So a path can carry our
/// datagrams at the full rate and a connection at a small part of it, and the publisher would wait
/// for that one receiver. A rate shows what a path can carry only while events are missing. So both
/// ways are measured then, for one interval each:
///
///     a feed is behind for an interval, and slower than `rate_min`    it yields; a backoff begins
///     datagrams bring all that was missing then, or are faster        no feed during the backoff
///     datagrams are slower                                            feeds may be as slow as they
///     datagrams bring nothing either                                  the backoff is cancelled
///
/// The backoff doubles with each trial, and begins again when feeds have served for
/// kProvenIntervals without one. It belongs to the stream and not to a source, because the bad part
/// of the path is often the receiver's own line.
///
/// It only decides. `Events` ends the feed, and asks for the next one.
class FeedTrial {
public:
    /// A feed at this rate is never tried against datagrams, so that a flood keeps its feed. Twice
    /// the rate of a busy stream, and a third of what a line of 100 Mbit/s carries.
    static constexpr std::uint64_t kFastRate = 4'000'000;
    /// A trial can hold the publisher up for an interval, which is an eighth of the first backoff.
    static constexpr int kBackoffIntervalsMin = 8;
    /// Feeds return within nine minutes after the repair of a path, with the profile `lan`.
    static constexpr int kBackoffIntervalsMax = 512;
    /// Nothing special in this value. A connection on a lossy path slows down within seconds.
    static constexpr int kProvenIntervals = 30;

    /// On an overloaded host both ways are slow, and either can win narrowly. A path that is bad
    /// for TCP leaves it a sixth or less.
    static constexpr std::uint64_t kOutrunFactor = 3;

    /// New bytes of the stream have arrived, by either way.
    void count(std::size_t bytes) { sample_bytes_ += bytes; }
    /// The stream has just fallen behind, or its feed could not have brought anything until now.
    void restart_sample(Instant now);

    [[nodiscard]] bool allows_feed(Instant now) const {
        return now >= backoff_end_ || datagram_rate_ > 0;
    }
    /// A feed below this many bytes a second is about to yield.
    [[nodiscard]] std::uint64_t rate_min(Instant now) const {
        return now < backoff_end_ ? datagram_rate_ : kFastRate;
    }

    void begin_feed(Instant now);
    void end_feed(Instant now);
    /// Call it regularly while a feed runs and events are missing. True if the feed must `yield`.
    [[nodiscard]] bool is_feed_too_slow(Instant now, Duration interval);
    /// The feed from `source` has ended because it was too slow or silent. `known` is the highest
    /// event that is known to exist.
    void yield(Instant now, Duration interval, MemberId source, std::uint64_t known);
    /// Call it regularly while events are missing, and when some have arrived. `head` is the first
    /// missing event. Has a result once for each trial that datagrams win by kOutrunFactor.
    [[nodiscard]] std::optional<FeedOutrun> judge_datagrams(Instant now, Duration interval,
                                                            std::uint64_t head);

private:
    /// The feed that has yielded, while datagrams are measured.
    struct Yielded {
        MemberId source;
        std::uint64_t rate = 0;
        std::uint64_t known = 0;
    };

    [[nodiscard]] std::uint64_t sample_rate(Instant now) const;

    Instant sample_start_{};
    std::uint64_t sample_bytes_ = 0;
    std::optional<Yielded> yielded_;
    std::uint64_t datagram_rate_ = 0;  ///< The rate with which datagrams lost the last trial, or 0.
    int backoff_intervals_ = 0;
    Instant backoff_end_ = Instant::min();
    Instant feed_start_{};
    Duration served_{};  ///< How long feeds have run since the last backoff.
};

}  // namespace grapevine::protocol
