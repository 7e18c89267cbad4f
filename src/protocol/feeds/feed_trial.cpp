#include "protocol/feeds/feed_trial.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"

namespace grapevine::protocol {

void FeedTrial::restart_sample(Instant now) {
    if (yielded_) return;
    sample_start_ = now;
    sample_bytes_ = 0;
}

std::uint64_t FeedTrial::sample_rate(Instant now) const {
    const auto milliseconds = (now - sample_start_) / std::chrono::milliseconds(1);
    return sample_bytes_ * 1000 /
           static_cast<std::uint64_t>(std::max<std::int64_t>(milliseconds, 1));
}

void FeedTrial::begin_feed(Instant now) {
    feed_start_ = now;
    yielded_.reset();
    restart_sample(now);
}

void FeedTrial::end_feed(Instant now) {
    // A feed that runs during the backoff only proves that datagrams were slower.
    served_ += now - std::min(now, std::max(feed_start_, backoff_end_));
}

bool FeedTrial::is_feed_too_slow(Instant now, Duration interval) {
    if (now - sample_start_ < interval || GV_MUTANT(feed_never_yields)) return false;
    if (sample_rate(now) < rate_min(now)) return true;
    restart_sample(now);
    return false;
}

void FeedTrial::yield(Instant now, Duration interval, MemberId source, std::uint64_t known) {
    if (std::exchange(served_, {}) >= kProvenIntervals * interval) backoff_intervals_ = 0;
    backoff_intervals_ =
        std::clamp(2 * backoff_intervals_, kBackoffIntervalsMin, kBackoffIntervalsMax);
    backoff_end_ = now + (GV_MUTANT(feed_returns_at_once) ? 0 : backoff_intervals_) * interval;
    datagram_rate_ = 0;
    const std::uint64_t rate = sample_rate(now);
    restart_sample(now);
    yielded_ = Yielded{source, rate, known};
}

std::optional<FeedOutrun> FeedTrial::judge_datagrams(Instant now, Duration interval,
                                                     std::uint64_t head) {
    if (!yielded_) return std::nullopt;
    const bool has_caught_up = head > yielded_->known;
    if (!has_caught_up && now - sample_start_ < interval) return std::nullopt;
    const Yielded feed = *std::exchange(yielded_, std::nullopt);
    const std::uint64_t rate = sample_rate(now);
    if (rate > kOutrunFactor * feed.rate) return FeedOutrun{feed.source, feed.rate, rate};
    if (rate > feed.rate) return std::nullopt;
    // The source or the network is down, which says nothing about TCP.
    if (rate == 0) backoff_end_ = now;
    // A short backlog takes a round trip whatever its size, so its rate is too low to compare.
    if (!has_caught_up) datagram_rate_ = rate;
    return std::nullopt;
}

}  // namespace grapevine::protocol
