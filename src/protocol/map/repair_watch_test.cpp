#include "protocol/map/repair_watch.hpp"

#include <gtest/gtest.h>

namespace grapevine::protocol::repair_watch_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kFar{2};
constexpr MemberId kNear{3};

struct RepairWatchTest : ::testing::Test {
    RepairWatch watch;
    Instant now{};

    /// One comparison a second. Each asks for another cell, and every third gets no answer.
    void fail_for(Duration time) {
        for (std::uint64_t second = 0; second * 1s < time; ++second) {
            if (second % 3 != 2) watch.asked(kFar, second);
            watch.attempted(now += 1s);
        }
    }
};

TEST_F(RepairWatchTest, failures_of_different_kinds_add_up) {
    fail_for(RepairWatch::kPatience);
    EXPECT_FALSE(watch.is_stuck(now));
    fail_for(1s);
    EXPECT_TRUE(watch.is_stuck(now));
    EXPECT_FALSE(watch.is_stuck(now + RepairWatch::kMemory));
}

TEST_F(RepairWatchTest, a_host_that_makes_progress_is_not_stuck) {
    for (int round = 0; round < 5; ++round) {
        fail_for(RepairWatch::kPatience);
        watch.arrived();
        EXPECT_FALSE(watch.is_stuck(now));
    }
}

TEST_F(RepairWatchTest, a_report_ends_only_when_nothing_is_missing) {
    fail_for(2 * RepairWatch::kPatience);
    watch.agreed(kNear);
    watch.arrived();
    EXPECT_TRUE(watch.is_stuck(now));
    watch.agreed(kNear);
    EXPECT_FALSE(watch.is_stuck(now));
}

}  // namespace
}  // namespace grapevine::protocol::repair_watch_test
