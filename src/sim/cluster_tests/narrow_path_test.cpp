// A host behind a tunnel that drops large datagrams gets all keys, or says that it is behind.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <string>

#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/seeds.hpp"

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;

namespace grapevine::sim::narrow_path_test {
namespace {

constexpr HostIndex kFar = 2;

TEST(NarrowPath, a_host_that_lacks_keys_says_so_until_it_has_them) {
    for_each_seed(24, [](std::uint64_t seed) {
        World world(world_config(3, protocol::Profile::lan, seed));
        ASSERT_TRUE(start_and_converge(world));
        world.put_state(0, "first", "1");
        world.run_for(2s);
        world.network().narrow(kFar, 1072);
        world.partition({kFar});
        world.run_for(8s);
        const std::uint64_t count = 10 + world.random().below(100);
        for (std::uint64_t key = 0; key < count; ++key) {
            world.put_state(0, fmt::format("key/{}", key), std::string(100, 'x'));
            world.put_state(0, "summary", std::to_string(key));
            world.run_for(20ms);
        }
        world.run_for(5s);
        world.heal();
        world.run_for(25s);
        const auto is_stuck = [&] {
            return world.state(kFar).repairs().is_stuck(world.clock(kFar));
        };
        for (int second = 0; second < 30 && !world.has_equal_state(); ++second) {
            ASSERT_TRUE(is_stuck()) << count << " keys, second " << second;
            world.run_for(1s);
        }
        world.network().narrow(kFar, SIZE_MAX);
        EXPECT_TRUE(world.run_until([&] { return world.has_equal_state() && !is_stuck(); }, 30s));
    });
}

}  // namespace
}  // namespace grapevine::sim::narrow_path_test
