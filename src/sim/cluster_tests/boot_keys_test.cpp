// Members agree on the keys of their pairs, on a network that loses datagrams.

#include <gtest/gtest.h>

#include "sim/testing.hpp"
#include "support/pooled.hpp"
#include "support/seeds.hpp"

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using grapevine::testing::Samples;
using grapevine::testing::StandardDeviation;

namespace grapevine::sim::boot_keys_test {
namespace {

std::uint64_t unpaired(const World& world) {
    std::uint64_t count = 0;
    for (const HostIndex host : world.members()) {
        count += world.overlay(host).counters().dropped_unpaired;
    }
    return count;
}

TEST(BootKeys, few_datagrams_lack_their_key_while_members_join_fail_and_return) {
    Samples dropped("datagrams without their key, of thousands");
    for_each_seed(40, [&](std::uint64_t seed) {
        WorldConfig config = world_config(16, protocol::Profile::fast, seed);
        config.network.loss = 0.05;
        World world(std::move(config));
        ASSERT_TRUE(start_and_converge(world, 1s, 20s)) << world.why_not_converged();
        world.run_for(10s);
        for (const HostIndex host : {HostIndex{2}, HostIndex{3}}) {
            world.kill(host, Crash::process);
            ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, 10s)) << host;
            world.start(host);
            ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, 10s)) << host;
        }
        world.run_for(5s);
        dropped.add(static_cast<double>(unpaired(world)));
        EXPECT_EQ(violations_of(world), "");
    });
    // The mean and the deviation were measured with 300 seeds.
    EXPECT_TRUE(dropped.mean_is_at_most(16, StandardDeviation{5.9}));
}

}  // namespace
}  // namespace grapevine::sim::boot_keys_test
