#include "daemon/sql/disk_gauge.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <thread>

#include "runtime/testing.hpp"

namespace grapevine::daemon::disk_gauge_test {
namespace {

using namespace std::chrono_literals;

/// Calls for /dead hang until `repair` is set, or until the test ends.
struct DeadMount : ::testing::Test {
    std::promise<void> repair;
    std::shared_ptr<std::atomic<int>> dead_calls = std::make_shared<std::atomic<int>>(0);
    std::atomic<bool> is_cancelled = false;
    DiskGauge gauge{[repaired = repair.get_future().share(),
                     calls = dead_calls](const std::string& path) -> Outcome<double> {
        if (path != "/dead") return 1;
        ++*calls;
        repaired.wait();
        return 2;
    }};
};

TEST_F(DeadMount, costs_one_wait_and_one_thread_and_no_other_path) {
    EXPECT_TRUE(gauge.free_bytes("/dead", 1ms, is_cancelled).error().message.contains("/dead"));
    EXPECT_FALSE(gauge.free_bytes("/dead", 24h, is_cancelled));
    EXPECT_EQ(gauge.free_bytes("/", runtime::kTestPatience, is_cancelled).value(), 1);
    repair.set_value();
    while (!gauge.free_bytes("/dead", runtime::kTestPatience, is_cancelled))
        std::this_thread::yield();
    EXPECT_EQ(*dead_calls, 2);
}

TEST_F(DeadMount, does_not_delay_the_end) {
    is_cancelled = true;
    EXPECT_FALSE(gauge.free_bytes("/dead", 24h, is_cancelled));
}

}  // namespace
}  // namespace grapevine::daemon::disk_gauge_test
