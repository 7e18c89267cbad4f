#include <gtest/gtest.h>

#include "sim/testing/service_scenarios.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::service_world_test {
namespace {

using grapevine::testing::for_each_seed;
using grapevine::testing::is_soak;

TEST(Lists, are_true_after_each_single_fault) {
    for_each_seed(4, [](std::uint64_t seed) {
        for (const ServiceScenario& scenario : service_scenarios())
            EXPECT_EQ(scenario.run(seed), "") << scenario.name;
    });
}

// In this run, a host starts from an old disk, below the incarnation at which another forgot it.
TEST(Lists, get_a_host_back_that_only_one_member_has_forgotten) {
    EXPECT_EQ(service_chaos(1'965'790'998), "");
}

// Two tests, so that they run side by side. A soak has ten times these seeds: 5,000 together.
TEST(Lists, are_true_after_chaos_without_zones) {
    for_each_seed(is_soak() ? 250 : 25,
                  [](std::uint64_t seed) { EXPECT_EQ(service_chaos(2 * seed), ""); });
}

TEST(Lists, are_true_after_chaos_in_small_zones) {
    for_each_seed(is_soak() ? 250 : 25,
                  [](std::uint64_t seed) { EXPECT_EQ(service_chaos(2 * seed + 1), ""); });
}

}  // namespace
}  // namespace grapevine::sim::service_world_test
