#include "control/read_progress.hpp"

#include <gtest/gtest.h>

#include "control/limits.hpp"

namespace grapevine::control::read_progress_test {
namespace {

using namespace std::chrono_literals;

struct ReadProgressTest : ::testing::Test {
    void send(std::uint64_t offset, std::uint64_t length = 1) {
        progress.sent(offset, length, [this] { return now; });
    }

    ReadProgress progress;
    Instant now{1h};
};

TEST_F(ReadProgressTest, only_sent_events_wait_until_a_report_passes_them) {
    send(10, 100);
    send(500);
    EXPECT_EQ(progress.waiting_count(), 101U);
    progress.read_to(now, 11);
    EXPECT_EQ(progress.waiting_count(), 100U);
    progress.read_to(now, 110);
    EXPECT_EQ(progress.waiting_count(), 1U);
    EXPECT_EQ(progress.waiting_from(), 500U);
    progress.read_to(now, 501);
    EXPECT_EQ(progress.waiting_from(), std::nullopt);
}

TEST_F(ReadProgressTest, events_that_are_sent_again_count_once) {
    send(1, 10);
    send(20);
    progress.rewind(6);
    send(6, 5);
    send(20);
    EXPECT_EQ(progress.waiting_count(), 11U);
}

TEST_F(ReadProgressTest, only_a_program_that_has_read_is_stuck_and_only_while_events_wait) {
    send(1);
    EXPECT_FALSE(progress.is_stuck(now += 1h));
    progress.read_to(now, 2);
    EXPECT_FALSE(progress.is_stuck(now += 1h));
    send(5, 2);
    const Instant stuck_at = now + ReadProgress::kStuckTime;
    now += 1min;
    send(9);
    progress.read_to(now, 5);
    EXPECT_FALSE(progress.is_stuck(stuck_at - 1ms));
    EXPECT_TRUE(progress.is_stuck(stuck_at));
    progress.read_to(stuck_at, 6);
    EXPECT_FALSE(progress.is_stuck(stuck_at));
}

TEST_F(ReadProgressTest, a_range_above_the_limit_joins_the_last_one) {
    for (std::uint64_t index = 0; index <= kUnreadRangesMax; ++index) send(10 * index);
    EXPECT_EQ(progress.waiting_count(), kUnreadRangesMax + 1);
    progress.read_to(now, 10 * kUnreadRangesMax);
    EXPECT_EQ(progress.waiting_count(), 1U);
    EXPECT_EQ(progress.waiting_from(), 10 * kUnreadRangesMax);
}

}  // namespace
}  // namespace grapevine::control::read_progress_test
