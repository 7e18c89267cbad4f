// What the repair of the shared map sends after a member was away, compared with what it missed.
#include <gtest/gtest.h>
#include <iostream>
#include <string>

#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/pooled.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::repair_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using grapevine::testing::Samples;
using grapevine::testing::StandardDeviation;

constexpr HostIndex kAway = 11;

struct Change {
    std::size_t held = 0;     ///< Keys that all twelve members hold before.
    std::size_t written = 0;  ///< While one member is away.
    /// Every key with this distance is overwritten; 0: the written keys are new.
    std::size_t stride = 0;
    std::size_t value_bytes = 100;
    /// The member is cut off for a short time, so the stream still has the writes. Otherwise it is
    /// down for longer than the stream keeps them.
    bool is_cut_off = false;
};

struct Cost {
    double sent = 0;        ///< By all members, with headers and copies.
    double difference = 0;  ///< Bytes of the written keys and values.
};

/// Returns the bytes of the keys and values.
std::size_t write(World& world, std::size_t first, std::size_t count, std::size_t stride,
                  const std::string& value) {
    std::size_t bytes = 0;
    std::vector<std::pair<std::string, std::string>> batch;
    for (std::size_t index = 0; index < count; ++index) {
        batch.emplace_back("key/" + std::to_string(first + index * stride), value);
        bytes += batch.back().first.size() + value.size();
        if (batch.size() < 8 && index + 1 < count) continue;
        world.put_state(0, std::exchange(batch, {}));
        world.run_for(4ms);
    }
    return bytes;
}

Cost cost_of(std::uint64_t seed, const Change& change, std::size_t written) {
    World world(world_config(12, protocol::Profile::lan, seed));
    world.start(0);
    write(world, 0, change.held, 1, std::string(change.value_bytes, 'a'));
    world.run_for(70s);
    EXPECT_TRUE(start_and_converge(world));
    EXPECT_TRUE(world.run_until([&] { return world.has_equal_state(); }, 60s));
    world.run_for(20s);
    change.is_cut_off ? world.partition({kAway}) : world.kill(kAway, Crash::process);
    world.run_for(10s);
    const std::size_t difference =
        write(world, change.stride == 0 ? change.held : 0, written,
              std::max<std::size_t>(change.stride, 1), std::string(change.value_bytes, 'b'));
    world.run_for(change.is_cut_off ? 5s : 70s);
    const std::uint64_t before = world.statistics().total().bytes_sent;
    change.is_cut_off ? world.heal() : world.start(kAway);
    world.run_for(12s);
    EXPECT_TRUE(world.has_equal_state());
    EXPECT_EQ(violations_of(world), "");
    return {static_cast<double>(world.statistics().total().bytes_sent - before),
            static_cast<double>(difference)};
}

void expect_at_most_three_times(std::uint64_t seeds, const Change& change) {
    Samples factors("bytes sent for a byte of difference");
    // The return of a member costs some 120 kB without any repair. That is measured in a second run
    // and subtracted, which leaves this standard deviation (31 seeds).
    constexpr double kNoiseBytes = 12'000;
    double difference = 0;
    for_each_seed(seeds, [&](std::uint64_t seed) {
        const Cost cost = cost_of(seed, change, change.written);
        const double extra = cost.sent - cost_of(seed, change, 0).sent;
        std::cout << extra << " bytes for a difference of " << cost.difference << ": "
                  << extra / cost.difference << " times\n";
        difference = cost.difference;
        factors.add(extra / cost.difference);
        EXPECT_GE(cost.sent, cost.difference);
    });
    EXPECT_TRUE(factors.mean_is_at_most(3, StandardDeviation{kNoiseBytes / difference}));
}

TEST(Repair, of_ten_thousand_overwritten_keys_sends_at_most_three_times_their_size) {
    expect_at_most_three_times(1, {.held = 12'000, .written = 10'000, .stride = 1});
}
TEST(Repair, of_a_tenth_of_new_keys_sends_at_most_three_times_their_size) {
    expect_at_most_three_times(1, {.held = 6000, .written = 600});
}
TEST(Repair, of_a_hundred_overwritten_keys_sends_at_most_three_times_their_size) {
    expect_at_most_three_times(2, {.held = 3000, .written = 100, .stride = 30});
    expect_at_most_three_times(2, {.held = 100, .written = 100, .stride = 1});
}
TEST(Repair, of_large_values_sends_at_most_three_times_their_size) {
    expect_at_most_three_times(1, {.held = 200, .written = 100, .stride = 2, .value_bytes = 2000});
}
TEST(Repair, after_a_short_partition_sends_at_most_three_times_the_difference) {
    expect_at_most_three_times(2, {.held = 3000, .written = 100, .stride = 30, .is_cut_off = true});
    expect_at_most_three_times(1, {.held = 3000, .written = 3000, .stride = 1, .is_cut_off = true});
}

}  // namespace
}  // namespace grapevine::sim::repair_heavy_test
