#include <fmt/core.h>
#include <gtest/gtest.h>
#include <numeric>
#include <utility>
#include <vector>

#include "sim/testing.hpp"
#include "sim/year/episodes.hpp"
#include "sim/year/judge.hpp"
#include "support/pooled.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::year::churn_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using grapevine::testing::Samples;

constexpr HostIndex kPermanent = 4;

/// Runs for two seconds, and further until host 0 lists the services of the newest hosts.
void await_services(Fleet& fleet, int made, Samples& delays) {
    std::vector<int> missing(Fleet::kTemporaryMax);
    std::iota(missing.begin(), missing.end(), made + 1 - static_cast<int>(missing.size()));
    for (Duration waited{}; waited < 2s || !missing.empty();) {
        // A write that the stream has missed needs a comparison. This is the time of many.
        ASSERT_LT(waited, 20s) << "job-" << missing.front();
        fleet.run(Fleet::kStep);
        waited += Fleet::kStep;
        std::erase_if(missing, [&](int job) {
            const auto found = fleet.api(0)->find(fmt::format("job-{}", job));
            const bool is_listed = found.list && found.list->rows().size() == 1;
            if (is_listed) delays.add(seconds(waited));
            return is_listed;
        });
    }
}

/// Each has a service of its own, which ends with it. An hour passes after every sixty.
void come_and_go(Fleet& fleet, int hosts, Samples& delays) {
    constexpr HostIndex kEnd = Fleet::kHostsMax + Fleet::kTemporaryMax;
    for (int made = 0; made < hosts;) {
        for (HostIndex host = Fleet::kHostsMax; host < kEnd; ++host) {
            fleet.install(host);
            fleet.api(host)->put({.name = fmt::format("job-{}", ++made), .port = 1}, {},
                                 [](const auto&) {});
        }
        ASSERT_NO_FATAL_FAILURE(await_services(fleet, made, delays));
        for (HostIndex host = Fleet::kHostsMax; host < kEnd; ++host) {
            if (host % 2 == 0) fleet.shut_down(host);
            fleet.scrap(host);
        }
        fleet.run(4s);
        if (made % 60 == 0) fleet.skip(1h);
    }
}

/// Of one host, two days after so many have come and gone.
std::map<std::string, std::uint64_t> costs_after(std::uint64_t seed, int hosts, Samples& delays) {
    Fleet fleet(seed);
    World& world = fleet.world();
    while (fleet.size() < kPermanent) fleet.grow();
    fleet.run(20s);
    come_and_go(fleet, hosts, delays);
    for (int hour = 0; hour < 48; ++hour) {
        fleet.run(10s);
        fleet.skip(1h);
    }
    const std::uint64_t sent = world.statistics().total().bytes_sent;
    fleet.run(2min);
    const auto view = [&] { return fleet.api(0)->status().view(); };
    EXPECT_TRUE(view().problems.empty());
    std::map<std::string, std::uint64_t> costs{
        {"cells", world.state(0).cells().count()},
        {"bytes", world.state(0).cells().bytes()},
        {"members", world.membership(0).member_count()},
        {"services", fleet.api(0)->list().size() + view().services.size()},
        {"traffic", world.statistics().total().bytes_sent - sent}};
    // The time to heal is random, so it is added up over many partitions. The ratio of two such
    // sums deviates by 11% with 100 partitions, and by half of that with 400.
    for (int round = 0; round < 400; ++round) {
        world.partition({0, 1});
        fleet.run(20s + round % 100 * Fleet::kStep);
        world.heal();
        for (int step = 0; step < 1000 && view().members < kPermanent; ++step, ++costs["healing"])
            fleet.run(Fleet::kStep);
        fleet.run(10s);
    }
    return costs;
}

TEST(EphemeralHosts, two_days_after_many_the_costs_are_those_of_a_fresh_group) {
    // The large number takes many minutes, so only the first seed of a soak has it.
    constexpr int kUsual = 120;
    int hosts = grapevine::testing::is_soak() ? 2000 : kUsual;
    Samples delays("seconds until a newcomer's service is listed");
    for_each_seed(1, [&](std::uint64_t seed) {
        const auto fresh = costs_after(seed, 0, delays);
        for (const auto& [name, cost] : costs_after(seed, std::exchange(hosts, kUsual), delays)) {
            fmt::print("{}: {}, fresh {}\n", name, cost, fresh.at(name));
            EXPECT_TRUE((Growth{name, cost, fresh.at(name)}.is_level())) << name;
        }
    });
    EXPECT_TRUE(delays.quantile_is_at_most(0.99, 2));
}

}  // namespace
}  // namespace grapevine::sim::year::churn_heavy_test
