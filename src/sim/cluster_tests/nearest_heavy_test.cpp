// Which instances a host uses while hosts, links and zones fail, and what it costs to know that.
#include <gtest/gtest.h>
#include <iostream>
#include <numeric>
#include <set>

#include "sim/testing.hpp"
#include "sim/testing/service_world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::nearest_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using Hosts = std::vector<HostIndex>;

/// Three zones with the profile `lan`. Zone 1 is 20 ms from zone 0, and zone 2 is 40 ms from both.
/// All hosts but the first have an instance of "w", whose port is the number of its host.
struct Zones {
    std::size_t size;
    ServiceWorld services;
    World& world = services.world();

    Zones(std::uint64_t seed, std::string_view policy, std::size_t zone_size = 5)
        : size(zone_size), services(seed, {size, size, size}, protocol::Profile::lan) {
        world.network().set_distances([this](HostIndex from, HostIndex to) -> Duration {
            if (from / size == to / size) return 0ms;
            return from / size + to / size == 1 ? 20ms : 40ms;
        });
        services.start_all();
        for (HostIndex host = 0; host < world.size(); ++host) {
            if (host > 0) services.put(host, "w", static_cast<std::uint16_t>(host));
            services.computer(host).policy = control::Policy::parse(policy, "").value();
        }
        EXPECT_EQ(services.settle(60s), "");
        world.run_for(10s);
    }
    [[nodiscard]] Hosts zone(std::size_t number) const {
        Hosts hosts(size);
        std::iota(hosts.begin(), hosts.end(), static_cast<HostIndex>(number * size));
        return hosts;
    }
    std::set<HostIndex> used(HostIndex reader = 0) {
        std::set<HostIndex> hosts;
        for (const auto& instance : services.daemon(reader)->choose("w"))
            hosts.insert(static_cast<HostIndex>(instance.port));
        return hosts;
    }
    /// Host 0 reads for this long. Returns when it last got one of `hosts`.
    Duration last_use(const Hosts& hosts, Duration time) {
        Duration last{};
        for (Duration passed{}; passed < time; passed += 20ms) {
            const std::set<HostIndex> chosen = used();
            EXPECT_FALSE(chosen.empty());
            if (std::ranges::any_of(hosts, [&](HostIndex host) { return chosen.contains(host); }))
                last = passed;
            world.run_for(20ms);
        }
        return last;
    }
    /// So that the fault falls anywhere in the round of pings.
    void read_for_a_while() {
        last_use({}, 4s + std::chrono::milliseconds(world.random().below(3000)));
    }
    [[nodiscard]] std::uint64_t failovers(HostIndex host) {
        return services.daemon(host)->services().registry().selector().failovers_begun();
    }
};

struct Fault {
    const char* name;
    Duration limit;
    /// Returns the hosts that host 0 cannot reach any more.
    Hosts (*begin)(Zones&);
};

Hosts silence(Zones& zones, const Hosts& hosts) {
    for (const HostIndex host : hosts) zones.services.kill(host, Crash::power);
    return hosts;
}
Hosts cut(Zones& zones, const Hosts& near, const Hosts& far) {
    zones.world.cut(near, far);
    zones.world.cut(far, near);
    return far;
}

constexpr std::array kFaults = {
    Fault{"a host of its zone", 2s, [](Zones& all) { return silence(all, {1}); }},
    Fault{"a host elsewhere", 4s, [](Zones& all) { return silence(all, {all.zone(1).back()}); }},
    Fault{"all but one of a zone", 4s,
          [](Zones& all) {
              Hosts hosts = all.zone(1);
              hosts.pop_back();
              return silence(all, hosts);
          }},
    Fault{"all others of its zone", 4s,
          [](Zones& all) {
              const Hosts hosts = all.zone(0);
              return silence(all, {hosts.begin() + 1, hosts.end()});
          }},
    Fault{"a whole zone", 4s, [](Zones& all) { return silence(all, all.zone(1)); }},
    Fault{"a pair of hosts", 4s, [](Zones& all) { return cut(all, {0}, {2}); }},
    Fault{"a line", 5s, [](Zones& all) { return cut(all, all.zone(0), all.zone(2)); }},
};

TEST(Nearest, a_host_stops_using_what_it_cannot_reach_in_time_with_15_and_with_30_hosts) {
    for (const std::size_t size : {5U, 10U}) {
        for (const Fault& fault : kFaults) {
            Duration worst{};
            for_each_seed(size == 5 ? 3 : 1, [&](std::uint64_t seed) {
                Zones zones(seed, "all", size);
                zones.read_for_a_while();
                ASSERT_EQ(zones.used().size(), 3 * size - 1);
                const Hosts lost = fault.begin(zones);
                worst = std::max(worst, zones.last_use(lost, 8s));
                EXPECT_LE(worst, fault.limit) << fault.name;
                EXPECT_EQ(zones.used().size(), 3 * size - 1 - lost.size()) << fault.name;
            });
            std::cout << 3 * size << " hosts, " << fault.name << ": " << seconds(worst) << " s\n";
        }
    }
}

TEST(Nearest, requests_stay_at_home_go_to_the_nearest_zone_beside_a_survivor_and_return) {
    for_each_seed(3, [](std::uint64_t seed) {
        Zones zones(seed, "near");
        zones.read_for_a_while();
        EXPECT_EQ(zones.used(), (std::set<HostIndex>{1, 2, 3, 4}));
        cut(zones, {0}, {1, 2, 3});
        zones.last_use({}, 4s);
        EXPECT_EQ(zones.used(), (std::set<HostIndex>{4, 5, 6, 7, 8, 9}));
        zones.world.heal();
        const Duration abroad = zones.last_use(zones.zone(1), 20s);
        EXPECT_GE(abroad, service::kFailbackCalm - 20ms);
        EXPECT_LE(abroad, service::kFailbackCalm + 3s);
        EXPECT_EQ(zones.failovers(0), 1U);
    });
}

TEST(Nearest, with_30_percent_loss_for_ten_minutes_no_list_is_empty_and_hosts_stay_where_they_are) {
    for_each_seed(1, [](std::uint64_t seed) {
        Zones zones(seed, "near");
        NetworkConfig lossy = zones.world.network().config();
        lossy.loss = 0.3;
        zones.world.network().configure(lossy);
        for (Duration passed{}; passed < 10min; passed += 500ms) {
            for (HostIndex host = 0; host < zones.world.size(); ++host)
                ASSERT_FALSE(zones.used(host).empty()) << host << " at " << seconds(passed);
            zones.world.run_for(500ms);
        }
        for (HostIndex host = 0; host < zones.world.size(); ++host)
            EXPECT_LE(zones.failovers(host), 2U) << host;
    });
}

TEST(Nearest, a_host_whose_own_network_is_bad_avoids_nothing_that_is_available) {
    for (const double loss : {0.3, 0.5, 0.7, 1.0}) {
        for_each_seed(2, [&](std::uint64_t seed) {
            Zones zones(seed, "all");
            zones.read_for_a_while();
            zones.world.network().set_inbound_loss(0, loss);
            zones.world.network().set_outbound_loss(0, loss);
            for (Duration passed{}; passed < 1min; passed += 100ms) {
                const std::size_t used = zones.used().size();
                ASSERT_EQ(used, zones.services.listed(0).size())
                    << loss << " at " << seconds(passed);
                zones.world.run_for(100ms);
            }
        });
    }
}

TEST(Nearest, knowing_paths_costs_a_reader_of_30_hosts_at_most_2_kb_a_second_and_others_nothing) {
    Zones zones(1, "near", 10);
    std::array<double, 2> sent_and_received{};
    zones.world.network().on_send([&](HostIndex from, HostIndex to, std::size_t bytes) {
        constexpr std::size_t kHeaderBytes = 28;
        if (from == 0 || to == 0)
            sent_and_received.at(from == 0 ? 0 : 1) += static_cast<double>(bytes + kHeaderBytes);
    });
    const auto pings = [&](HostIndex host) {
        return zones.world.overlay(host).node().path_watch().pings();
    };
    zones.world.run_for(30s);
    const auto idle = std::exchange(sent_and_received, {});
    EXPECT_EQ(pings(0), 0U);
    zones.read_for_a_while();
    sent_and_received = {};
    zones.last_use({}, 30s);
    const double sent = (sent_and_received[0] - idle[0]) / 30;
    const double received = (sent_and_received[1] - idle[1]) / 30;
    std::cout << "bytes a second: " << sent << " sent, " << received << " received\n";
    EXPECT_GT(sent, 500);
    EXPECT_LE(sent + received, 2000);
    zones.world.run_for(service::kReadLife + 1s);
    const std::uint64_t before = pings(0);
    zones.world.run_for(10s);
    EXPECT_EQ(pings(0), before);
    EXPECT_EQ(pings(1), 0U);
}

}  // namespace
}  // namespace grapevine::sim::nearest_heavy_test
