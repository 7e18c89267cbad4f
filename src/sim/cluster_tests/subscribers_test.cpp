#include <gtest/gtest.h>

#include "sim/testing/subscriber_days.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::subscribers_test {
namespace {

TEST(Subscribers, get_each_later_event_once_or_a_notice_through_restarts) {
    grapevine::testing::for_each_seed(
        24, [](std::uint64_t seed) { EXPECT_EQ(subscriber_days(seed), ""); });
}

TEST(Subscribers, get_the_same_with_runs_and_faulty_connections_in_each_layout) {
    grapevine::testing::for_each_seed(
        12, [](std::uint64_t seed) { EXPECT_EQ(busy_subscriber_days(seed), ""); });
}

}  // namespace
}  // namespace grapevine::sim::subscribers_test
