// Partitions that repeat, pulled cables and zones that lose most hosts: when the lists of services
// drop the silent hosts, and when they show them again.
#include <algorithm>
#include <gtest/gtest.h>
#include <iostream>
#include <numeric>

#include "sim/testing.hpp"
#include "sim/testing/service_world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::partitions_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using Hosts = std::vector<HostIndex>;

Hosts hosts_in(HostIndex first, HostIndex end) {
    Hosts hosts(end - first);
    std::iota(hosts.begin(), hosts.end(), first);
    return hosts;
}

/// Hosts with the profile `lan`, each with one instance of a service.
struct Site {
    ServiceWorld services;
    World& world = services.world();
    Hosts all = hosts_in(0, static_cast<HostIndex>(world.size()));

    Site(std::uint64_t seed, const std::vector<std::size_t>& zones)
        : services(seed, zones, protocol::Profile::lan) {
        services.start_all();
        for (const HostIndex host : all) services.put(host, "w", 80);
        EXPECT_EQ(services.settle(60s), "");
        world.run_for(10s);
    }
    /// The time until each of `readers` lists exactly `count` instances; at most two minutes.
    Duration until_listed(const Hosts& readers, std::size_t count) {
        const Moment begin = world.now();
        const auto is_right = [&](HostIndex host) { return services.listed(host).size() == count; };
        EXPECT_TRUE(
            world.run_until([&] { return std::ranges::all_of(readers, is_right); }, 120s, 50ms));
        return world.now() - begin;
    }
    /// Heals the network. Returns the time until all lists are complete.
    Duration heal() {
        world.heal();
        const Moment begin = world.now();
        EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, 120s, 50ms));
        until_listed(all, all.size());
        return world.now() - begin;
    }
};

struct Times {
    std::vector<Duration> out;   ///< From each cut until the readers list only their own side.
    std::vector<Duration> back;  ///< From each repair until all hosts list everything.
};

void print(std::string_view what, const std::vector<Duration>& times) {
    std::cout << what << ", s:";
    for (const Duration time : times) std::cout << " " << seconds(time);
    std::cout << "\n";
}

/// Separates `readers` from the rest of twelve hosts, ten times, with pauses of five seconds.
Times ten_partitions(std::uint64_t seed, const Hosts& readers) {
    Site site(seed, {12});
    Times times;
    for (int round = 0; round < 10; ++round) {
        site.world.partition(readers);
        times.out.push_back(site.until_listed(readers, readers.size()));
        site.world.run_for(5s);
        times.back.push_back(site.heal());
        site.world.run_for(5s);
    }
    print("out of use", times.out);
    print("back", times.back);
    EXPECT_EQ(violations_of(site.world), "");
    return times;
}

// `lan` tolerates a silence of half a second, so no list may change before that.
TEST(Partitions, the_tenth_takes_services_out_of_use_as_quickly_as_the_first) {
    for_each_seed(3, [](std::uint64_t seed) {
        const Times times = ten_partitions(seed, hosts_in(0, 8));
        EXPECT_GT(std::ranges::min(times.out), 500ms);
        EXPECT_LE(std::ranges::max(times.out), 5s);
        EXPECT_LE(std::ranges::max(times.back), 15s) << "many that return together are not held";
    });
}

TEST(Partitions, a_host_with_a_loose_cable_is_dropped_at_once_and_returns_within_a_minute) {
    for_each_seed(3, [](std::uint64_t seed) {
        const Times times = ten_partitions(seed, hosts_in(0, 11));
        EXPECT_GT(std::ranges::min(times.out), 500ms);
        EXPECT_LE(std::ranges::max(times.out), 3s);
        EXPECT_LE(std::max(times.back[0], times.back[1]), 8s);
        EXPECT_GE(times.back.back(), 50s);
        EXPECT_LE(std::ranges::max(times.back), 60s);
    });
}

TEST(Partitions, a_host_whose_cable_is_pulled_sees_within_seconds_that_it_is_alone) {
    for_each_seed(3, [](std::uint64_t seed) {
        const Times times = ten_partitions(seed, {11});
        EXPECT_GT(std::ranges::min(times.out), 2s);
        EXPECT_LE(std::ranges::max(times.out), 6s);
    });
}

/// The deaths that `hosts` have declared or believed.
std::uint64_t deaths_on(Site& site, const Hosts& hosts) {
    std::uint64_t sum = 0;
    for (const HostIndex host : hosts) {
        const auto& counters = site.world.membership(host).counters();
        sum += counters.deaths + counters.deaths_heard;
    }
    return sum;
}

/// Separates the first `majority` of eight hosts from the rest. Returns the time until both sides
/// list only themselves.
Duration split(Site& site, HostIndex majority) {
    const Hosts many = hosts_in(0, majority);
    const Hosts few = hosts_in(majority, 8);
    site.world.partition(many);
    const Duration first = site.until_listed(many, many.size());
    return first + site.until_listed(few, few.size());
}

TEST(Partitions, hosts_that_never_lost_each_other_stay_alive_when_a_split_heals) {
    for (const HostIndex majority : {4, 5, 6}) {
        for_each_seed(4, [&](std::uint64_t seed) {
            Site site(seed, {8});
            for (const Duration length : {3s, 25s}) {
                split(site, majority);
                site.world.run_for(length);
                const std::uint64_t before = deaths_on(site, site.all);
                EXPECT_LE(site.heal(), 10s);
                site.world.run_for(20s);
                EXPECT_EQ(deaths_on(site, site.all), before) << majority << " of 8";
            }
            EXPECT_EQ(violations_of(site.world), "");
        });
    }
}

TEST(Partitions, a_host_that_fails_just_after_a_split_has_healed_is_dropped_by_both_sides) {
    for_each_seed(5, [](std::uint64_t seed) {
        Site site(seed, {8});
        split(site, 6);
        site.world.run_for(3s);
        site.heal();
        site.services.kill(0, Crash::power);
        const Duration took = site.until_listed(hosts_in(1, 8), 7);
        print("out of use", {took});
        EXPECT_LE(took, 6s);
    });
}

TEST(Partitions, both_sides_see_the_tenth_split_as_quickly_as_the_first) {
    for (const HostIndex majority : {5, 6, 7}) {
        for_each_seed(4, [&](std::uint64_t seed) {
            Site site(seed, {8});
            std::vector<Duration> out;
            for (int round = 0; round < 10; ++round) {
                out.push_back(split(site, majority));
                site.world.run_for(2s);
                site.heal();
                if (round % 2 == 0) site.world.run_for(3s);
            }
            print(std::to_string(majority) + " of 8, out of use", out);
            EXPECT_LE(std::ranges::max(out), 6s);
            EXPECT_EQ(violations_of(site.world), "");
        });
    }
}

TEST(Partitions, a_host_that_was_alone_does_not_make_others_drop_each_other) {
    for (const auto& zones : {std::vector<std::size_t>{24}, std::vector<std::size_t>{8, 8, 8}}) {
        for_each_seed(2, [&](std::uint64_t seed) {
            Site site(seed, zones);
            site.world.partition({23});
            const Duration alone = site.until_listed({23}, 1);
            site.until_listed(hosts_in(0, 23), 23);
            const auto accusations = [&] {
                std::uint64_t sum = 0;
                for (const HostIndex host : hosts_in(0, 23)) {
                    const auto& counters = site.world.membership(host).counters();
                    sum += counters.suspicions + counters.deaths + counters.deaths_heard;
                }
                return sum;
            };
            const std::uint64_t before = accusations();
            const Duration back = site.heal();
            site.world.run_for(10s);
            print("alone, back", {alone, back});
            EXPECT_LE(alone, 6s);
            EXPECT_LE(back, 10s);
            EXPECT_EQ(accusations(), before);
        });
    }
}

TEST(Partitions, three_of_the_four_hosts_of_a_zone_that_fall_silent_are_dead_within_seconds) {
    for_each_seed(5, [](std::uint64_t seed) {
        Site site(seed, {4, 4, 4});
        for (const HostIndex host : hosts_in(9, 12)) site.services.kill(host, Crash::power);
        const Duration took = site.until_listed(hosts_in(0, 9), 9);
        print("out of use", {took});
        EXPECT_GT(took, 2s);
        EXPECT_LE(took, 8s);
        EXPECT_EQ(site.world.statistics().false_deaths(), 0U);
    });
}

}  // namespace
}  // namespace grapevine::sim::partitions_heavy_test
