#include "protocol/map/wall_clock.hpp"

#include <gtest/gtest.h>

#include "protocol/parts_testing.hpp"

namespace grapevine::protocol::wall_clock_test {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kWallMs = 1'800'000'000'000;

struct Host : testing::NodeParts {
    Zones zones{kSelf, config, membership, 1};
    Gather gather{kSelf, 1};
    SharedMap state{kSelf,
                    1s,
                    1h,
                    [](const wire::StateSalt&, ByteView) { return StateHash{}; },
                    [] { return SharedMap::View{}; },
                    1};
    WallClock clock{membership, zones, gather, state, 1};

    Host() { clock.set({}, kWallMs * 1000); }
};

TEST(WallClock, our_time_continues_without_a_step_of_the_hosts_clock) {
    Host host;
    const Instant now = Instant{} + 1s;
    host.clock.set(now, (kWallMs + 3'601'000) * 1000);
    EXPECT_EQ(host.clock.host_ms(now), kWallMs + 3'601'000);
    EXPECT_EQ(host.clock.moment(now).unix_ms, std::uint64_t{kWallMs + 1000});
}

TEST(WallClock, it_handles_the_result_of_its_own_question_only) {
    Host host;
    EXPECT_FALSE(host.clock.ask({}));
    host.clock.clocks().met({});
    const Instant now = host.clock.clocks().deadline();
    host.clock.clocks().advance(now);
    ASSERT_TRUE(host.clock.ask(now));
    host.gather.peer_left(now, Host::kPeer);
    const auto gathered = testing::only<Gather::Gathered>(testing::drain(host.gather)).at(0);
    Gather::Gathered other = gathered;
    ++other.number;
    EXPECT_FALSE(host.clock.handle(now, other));
    EXPECT_TRUE(host.clock.handle(now, gathered));
}

}  // namespace
}  // namespace grapevine::protocol::wall_clock_test
