// A host warns when it has lost events, and for nothing else.
#include <algorithm>
#include <gtest/gtest.h>
#include <optional>

#include "control/clients.hpp"
#include "overlay/join_watch.hpp"
#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/seeds.hpp"

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;

namespace grapevine::sim::loss_warning_test {
namespace {

constexpr HostIndex kPublisher = 0;
constexpr HostIndex kWatched = 1;

/// Three hosts that keep events for 20 seconds.
struct Bus {
    explicit Bus(std::uint64_t seed) : world(config_of(seed)) {}

    static WorldConfig config_of(std::uint64_t seed) {
        WorldConfig config = world_config(3, protocol::Profile::lan, seed);
        config.protocol.retention_age = 20s;
        return config;
    }
    void watch_anew() { watch.emplace(world.clock(kWatched)); }
    /// Publishes an event each second, and returns for how long the warning was shown.
    Duration run_for(Duration time) {
        Duration warned{};
        for (Duration passed{}; passed < time; passed += 1s) {
            EXPECT_TRUE(world.publish(kPublisher, "orders", {1}));
            world.run_for(1s);
            const auto present = watch->look(world.clock(kWatched), world.overlay(kWatched),
                                             Network::endpoint_of(kWatched));
            // Nothing: no change, or the host's clock is slow and the look comes too early.
            if (present) {
                is_warning = std::ranges::count(*present, control::ConditionKind::events_lost,
                                                &control::Condition::kind) > 0;
            }
            if (is_warning) warned += 1s;
        }
        return warned;
    }

    World world;
    std::optional<overlay::OverlayWatch> watch;
    bool is_warning = false;
};

TEST(LossWarning, it_follows_a_long_partition_for_seven_minutes_and_no_short_one) {
    for_each_seed(12, [](std::uint64_t seed) {
        Bus bus(seed);
        ASSERT_TRUE(start_and_converge(bus.world));
        bus.watch_anew();
        EXPECT_EQ(bus.run_for(1min), 0s);
        bus.world.partition({kWatched});
        EXPECT_EQ(bus.run_for(2s), 0s);
        bus.world.heal();
        EXPECT_EQ(bus.run_for(1min), 0s);

        bus.world.partition({kWatched});
        EXPECT_EQ(bus.run_for(1min), 0s);
        bus.world.heal();
        const Duration warned = bus.run_for(9min);
        EXPECT_GE(warned, control::kLossWarningTime - 2s);
        EXPECT_LE(warned, control::kLossWarningTime + 30s);
    });
}

TEST(LossWarning, restarts_of_this_host_and_of_the_publisher_raise_none) {
    for_each_seed(12, [](std::uint64_t seed) {
        Bus bus(seed);
        ASSERT_TRUE(start_and_converge(bus.world));
        bus.watch_anew();
        for (const HostIndex host : {kWatched, kPublisher}) {
            EXPECT_EQ(bus.run_for(1min), 0s);
            bus.world.kill(host, Crash::process);
            bus.world.run_for(5s);
            bus.world.start(host);
            if (host == kWatched) bus.watch_anew();
            bus.world.run_for(1s);
        }
        EXPECT_EQ(bus.run_for(1min), 0s);
    });
}

}  // namespace
}  // namespace grapevine::sim::loss_warning_test
