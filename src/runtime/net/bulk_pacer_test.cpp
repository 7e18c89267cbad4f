#include "runtime/net/bulk_pacer.hpp"

#include <gtest/gtest.h>

namespace grapevine::runtime::bulk_pacer_test {
namespace {

constexpr std::size_t kThin = 1250;  // Bytes in a millisecond: 10 Mbit/s.
constexpr std::size_t kGigabit = 100 * kThin;

/// A sender that always has more, and a kernel that counts each byte twice.
struct Line {
    void run_a_second(std::size_t bytes_per_pause) {
        carried = longest = 0;
        for (int step = 0; step < 1000; ++step, now += BulkPacer::kPause) {
            do {
                queued += pacer.allowance();
                pacer.on_sent(pacer.allowance());
                pacer.on_held(2 * queued + stuck, now);
            } while (pacer.allowance() > 0);
            longest = std::max(longest, queued);
            carried += std::min(queued, bytes_per_pause);
            queued -= std::min(queued, bytes_per_pause);
        }
    }

    BulkPacer pacer;
    BulkPacer::Time now;
    std::size_t queued = 0;
    std::size_t stuck = 0;
    std::size_t carried = 0;
    std::size_t longest = 0;
};

TEST(BulkPacer, a_line_stays_full_and_its_queue_short_when_its_speed_changes) {
    Line line;
    for (const std::size_t speed : {kThin, kGigabit, kThin, 10 * kThin}) {
        line.run_a_second(speed);
        EXPECT_GT(line.carried, 990 * speed);
        line.run_a_second(speed);
        EXPECT_LT(line.longest, 30 * speed);
        EXPECT_LE(line.longest, BulkPacer::kHeldBytesMax / 2 + BulkPacer::kFastAllowanceBytes);
        EXPECT_EQ(line.pacer.is_fast(), speed > kThin);
    }
}

TEST(BulkPacer, stuck_bytes_cost_little_and_are_forgotten_when_they_are_gone) {
    for (const std::size_t speed : {kThin, kGigabit}) {
        Line line;
        line.stuck = 600'000;
        for (int second = 0; second < 3; ++second) {
            line.run_a_second(speed);
            EXPECT_GT(line.carried, 950 * speed);
        }
        line.stuck = 0;
        for (int second = 0; second < 3; ++second) line.run_a_second(speed);
        EXPECT_LT(line.longest, 30 * speed);
    }
}

TEST(BulkPacer, bulk_waits_for_a_full_interface_only_while_that_moves) {
    BulkPacer pacer;
    BulkPacer::Time now;
    EXPECT_TRUE(pacer.on_refused(now));
    pacer.on_sent(1);
    EXPECT_TRUE(pacer.on_refused(now += BulkPacer::kStuckAfter));
    EXPECT_FALSE(pacer.on_refused(now += BulkPacer::kStuckAfter));
    pacer.on_sent(1);
    EXPECT_FALSE(pacer.on_refused(now));
    EXPECT_TRUE(pacer.on_refused(now + BulkPacer::kStuckFor));
}

}  // namespace
}  // namespace grapevine::runtime::bulk_pacer_test
