#include "protocol/feeds/feed_trial.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace grapevine::protocol::feed_trial_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kSource{2};
constexpr std::uint64_t kKnown = 100;
constexpr std::size_t kSlow = 500'000;

struct FeedTrials : ::testing::Test {
    /// A new feed brings so many bytes in a second, and is behind. Returns whether it has yielded.
    bool feed(std::size_t bytes) {
        trial.begin_feed(now);
        trial.count(bytes);
        EXPECT_FALSE(trial.is_feed_too_slow(now + 999ms, 1s));
        const bool is_too_slow = trial.is_feed_too_slow(now += 1s, 1s);
        trial.end_feed(now);
        if (is_too_slow) trial.yield(now, 1s, kSource, kKnown);
        return is_too_slow;
    }
    /// Datagrams bring so many bytes in a second, and not all that is missing.
    bool datagrams(std::size_t bytes) {
        trial.count(bytes);
        EXPECT_FALSE(trial.judge_datagrams(now + 999ms, 1s, kKnown));
        return trial.judge_datagrams(now += 1s, 1s, kKnown).has_value();
    }
    /// Lets datagrams win, and waits for the end of the backoff. Returns its length.
    Duration backoff() {
        EXPECT_TRUE(feed(kSlow));
        const Instant begun = now;
        EXPECT_FALSE(datagrams(kSlow + 1));
        while (!trial.allows_feed(now)) now += 1s;
        return now - begun;
    }

    FeedTrial trial;
    Instant now{};
};

TEST_F(FeedTrials, a_feed_that_is_behind_for_an_interval_yields_unless_it_is_fast) {
    EXPECT_FALSE(feed(FeedTrial::kFastRate));
    EXPECT_TRUE(trial.allows_feed(now));
    EXPECT_TRUE(feed(FeedTrial::kFastRate - 1));
    EXPECT_FALSE(trial.allows_feed(now));
}

TEST_F(FeedTrials, the_path_is_blamed_only_if_datagrams_are_clearly_faster) {
    for (const std::size_t more : {0U, 1U}) {
        EXPECT_TRUE(feed(kSlow));
        EXPECT_EQ(datagrams((FeedTrial::kOutrunFactor * kSlow) + more), more == 1);
        EXPECT_FALSE(trial.allows_feed(now));
        now += 1h;
    }
}

TEST_F(FeedTrials, the_backoff_doubles_up_to_its_limit_and_begins_again_after_good_service) {
    for (Duration wanted = 8s; wanted <= 1024s; wanted *= 2)
        EXPECT_EQ(backoff(), std::min<Duration>(wanted, 512s));
    for (const Duration served : {28s, 29s}) {
        trial.begin_feed(now);
        trial.end_feed(now += served);
        EXPECT_EQ(backoff(), served == 28s ? 512s : 8s);
    }
}

TEST_F(FeedTrials, a_feed_that_has_won_stays_while_it_is_as_fast_as_the_datagrams_were) {
    ASSERT_TRUE(feed(kSlow));
    EXPECT_FALSE(datagrams(kSlow / 2));
    EXPECT_TRUE(trial.allows_feed(now));
    EXPECT_FALSE(feed(kSlow / 2));
    EXPECT_TRUE(feed(kSlow / 2 - 1));
}

TEST_F(FeedTrials, a_feed_that_has_won_is_tried_again_after_the_backoff) {
    ASSERT_TRUE(feed(kSlow));
    EXPECT_FALSE(datagrams(kSlow / 2));
    for (int second = 2; second < FeedTrial::kBackoffIntervalsMin; ++second)
        EXPECT_FALSE(feed(kSlow));
    EXPECT_TRUE(feed(kSlow));
}

TEST_F(FeedTrials, datagrams_that_bring_the_backlog_keep_the_stream_however_small_it_was) {
    ASSERT_TRUE(feed(kSlow));
    trial.count(1);
    EXPECT_FALSE(trial.judge_datagrams(now += 100ms, 1s, kKnown + 1)) << "no reason for a warning";
    EXPECT_FALSE(datagrams(0));
    EXPECT_FALSE(trial.allows_feed(now));
}

TEST_F(FeedTrials, an_outage_of_both_ways_decides_nothing) {
    ASSERT_TRUE(feed(0));
    EXPECT_FALSE(datagrams(0));
    EXPECT_TRUE(trial.allows_feed(now));
    EXPECT_TRUE(feed(kSlow));
}

}  // namespace
}  // namespace grapevine::protocol::feed_trial_test
