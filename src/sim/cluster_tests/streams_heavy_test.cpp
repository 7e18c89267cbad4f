// Streams of events and of the map's writes, while hosts are replaced for weeks.

#include <gtest/gtest.h>

#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::streams_heavy_test {
namespace {

using namespace std::chrono_literals;

constexpr HostIndex kHosts = 4;
constexpr std::size_t kReplacedPerDay = 6;
constexpr std::size_t kDays = 21;

/// Members gossip once a minute, so that weeks take seconds. All lifetimes are the defaults.
WorldConfig slow_world(std::uint64_t seed) {
    WorldConfig config = world_config(kHosts, protocol::Profile::lan, seed);
    protocol::ProtocolConfig& protocol = config.protocol;
    for (Duration* period : {&protocol.probe_period, &protocol.ring_period, &protocol.sync_interval,
                             &protocol.reconnect_interval, &protocol.frontier_interval})
        *period *= 60;
    // The checkers run every simulated second.
    config.is_checked = false;
    return config;
}

void expect_streams(const World& world, std::size_t ended_max) {
    for (HostIndex host = 0; host < kHosts; ++host) {
        const protocol::Node& node = world.overlay(host).node();
        EXPECT_GE(node.bus().events().stream_count(), kHosts);
        EXPECT_LE(node.bus().events().stream_count(), kHosts + ended_max);
        EXPECT_LE(node.state_events().stream_count(), kHosts);
        EXPECT_EQ(node.bus().events().counters().gaps, 0U);
        EXPECT_EQ(node.bus().events().summary(), world.overlay(0).node().bus().events().summary());
    }
}

TEST(Streams, follow_the_living_publishers_while_hosts_come_and_go_for_weeks) {
    grapevine::testing::for_each_seed(1, [](std::uint64_t seed) {
        World world(slow_world(seed));
        ASSERT_TRUE(start_and_converge(world, 1s, 10min));
        std::size_t delivered = 0;
        world.on_deliver([&](HostIndex, const protocol::Event&) { ++delivered; });
        for (std::size_t round = 1; round <= kDays * kReplacedPerDay; ++round) {
            // The first host stays, and sees every publisher.
            const auto replaced = static_cast<HostIndex>(1 + world.random().below(kHosts - 1));
            world.kill(replaced, Crash::disk_lost);
            world.run_for(1h);
            world.start(replaced);
            world.run_for(1h);
            for (HostIndex host = 0; host < kHosts; ++host) {
                ASSERT_TRUE(world.publish(host, "t", Bytes(10)));
                world.put_state(host, "key", "value");
            }
            world.run_for(2h);
            EXPECT_EQ(delivered, round * kHosts * kHosts);
            expect_streams(world, kReplacedPerDay);
            ASSERT_FALSE(::testing::Test::HasFailure()) << "round " << round;
        }
        world.run_for(24h);
        expect_streams(world, 0);
    });
}

}  // namespace
}  // namespace grapevine::sim::streams_heavy_test
