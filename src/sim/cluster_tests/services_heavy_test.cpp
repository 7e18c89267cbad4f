// What hosts publish of their services, among members that die, lose datagrams and are cut off.
#include <algorithm>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <iostream>
#include <map>
#include <set>
#include <string>

#include "service/catalogue.hpp"
#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/pooled.hpp"
#include "support/seeds.hpp"

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using grapevine::testing::is_soak;
using grapevine::testing::Samples;
using grapevine::testing::StandardDeviation;

namespace grapevine::sim::services_heavy_test {
namespace {

constexpr std::uint32_t kServicesOfHost = 10;
/// A key and a signature stand before each instance.
constexpr std::size_t kSignatureBytes = 96;

MemberId id_of(const World& world, HostIndex host) {
    return world.membership(host).self();
}

using Entry = std::pair<std::string, std::string>;

Entry entry_of(const World& world, HostIndex host, std::uint32_t number,
               const std::string& version) {
    const service::PublishedInstance instance{number,
                                              fmt::format("service-{}", number),
                                              "",
                                              8080,
                                              1,
                                              {"v" + version, "blue"},
                                              {{"path", "/api"}}};
    const Bytes content = encode(instance).value();
    return {service::key_of(
                {id_of(world, host), service::EntryKind::instance, fmt::format("s-{}", number)}),
            std::string(kSignatureBytes, '\x5a') + std::string(as_text(content))};
}

/// Publishes the statuses of a host; `broken`: numbers of services that are critical.
void report(World& world, HostIndex host, const std::set<std::uint32_t>& broken = {}) {
    service::PublishedStatuses published;
    for (std::uint32_t number = 1; number <= kServicesOfHost; ++number) {
        published.add(
            number, broken.contains(number) ? service::Status::critical : service::Status::passing);
    }
    world.put_state(host, service::key_of({id_of(world, host), service::EntryKind::statuses}),
                    as_text(encode(published).value()));
}

void serve(World& world) {
    for (HostIndex host = 0; host < world.size(); ++host) {
        // In one write, as a daemon that starts.
        std::vector<Entry> entries;
        for (std::uint32_t number = 1; number <= kServicesOfHost; ++number) {
            entries.push_back(entry_of(world, host, number, "1"));
        }
        world.put_state(host, entries);
        report(world, host);
    }
}

/// What a host lists: "MEMBER/ID" of each available instance.
std::set<std::string> listed(const World& world, HostIndex host) {
    service::Catalogue catalogue{WallTime{1}};
    const Instant now{};
    for (const MemberId id : world.membership(host).ids()) {
        control::MemberView view;
        view.id = id;
        const bool is_here = world.membership(host).find(id)->is_present();
        view.status = is_here ? control::MemberStatus::alive : control::MemberStatus::dead;
        catalogue.take_member(now, view);
    }
    constexpr std::size_t kAll = 1'000'000'000;
    for (const auto& entry :
         world.state(host).list({{}, 0}, service::kPrefix, "", kAll, kAll).entries) {
        const auto name = service::parse_key(entry.key);
        ByteView value = as_bytes(entry.value);
        if (!name->id.empty()) value = value.subspan(kSignatureBytes);
        catalogue.take_entry(now, {*name, value});
    }
    std::set<std::string> found;
    catalogue.visit(now, [&](const control::ServiceInstance& instance) {
        if (instance.is_available) found.insert(instance.host_id + "/" + instance.id);
    });
    return found;
}

/// All living hosts list what living hosts have, without what is broken.
bool is_right(const World& world, const std::map<HostIndex, std::set<std::uint32_t>>& broken) {
    std::set<std::string> wanted;
    for (const HostIndex host : world.members()) {
        const auto found = broken.find(host);
        for (std::uint32_t number = 1; number <= kServicesOfHost; ++number) {
            if (found != broken.end() && found->second.contains(number)) continue;
            wanted.insert(fmt::format("{:016x}/s-{}", id_of(world, host).value(), number));
        }
    }
    // Callers have seen equal maps and members, so forty hosts stand for all.
    const std::size_t stride = std::max<std::size_t>(world.size() / 40, 1);
    return std::ranges::all_of(world.members(), [&](HostIndex host) {
        return host % stride != 0 || listed(world, host) == wanted;
    });
}

std::uint64_t sent(const World& world) {
    return world.statistics().total().bytes_sent;
}

TEST(Services, are_known_everywhere_in_seconds_without_ghosts_after_loss_and_partition) {
    for_each_seed(1, [&](std::uint64_t seed) {
        // Ten million entries take minutes and gigabytes, so only for one seed in ten.
        const std::size_t hosts = is_soak() && seed % 10 == 1 ? 1000 : 40;
        WorldConfig config = world_config(hosts, protocol::Profile::fast, seed);
        config.has_disks = false;
        World world(config);
        ASSERT_TRUE(start_and_converge(world));
        const Moment begun = world.now();
        serve(world);
        ASSERT_TRUE(world.run_until([&] { return world.has_equal_state(); }, 10s));
        std::cout << "all hosts have all services after " << seconds(world.now() - begun) << " s"
                  << std::endl;
        EXPECT_TRUE(is_right(world, {}));

        NetworkConfig bad = config.network;
        bad.loss = 0.3;
        world.network().configure(bad);
        std::vector<HostIndex> island;
        for (HostIndex host = 0; host < hosts / 4; ++host) island.push_back(host);
        std::map<HostIndex, std::set<std::uint32_t>> broken;
        for (int round = 0; round < 20; ++round) {
            if (round == 5) world.partition(island);
            if (round == 12) world.heal();
            const auto host = static_cast<HostIndex>(world.random().below(hosts - 2));
            broken[host] = {static_cast<std::uint32_t>(1 + world.random().below(kServicesOfHost))};
            report(world, host, broken[host]);
            world.run_for(500ms);
        }
        world.network().configure(config.network);
        world.kill(static_cast<HostIndex>(hosts - 1), Crash::power);
        world.kill(static_cast<HostIndex>(hosts - 2), Crash::power);
        const Moment healed = world.now();
        EXPECT_TRUE(world.run_until(
            [&] { return world.has_equal_state() && world.has_converged(); }, 60s, 100ms));
        std::cout << "all agree " << seconds(world.now() - healed) << " s after the faults"
                  << std::endl;
        EXPECT_TRUE(is_right(world, broken));
        EXPECT_EQ(violations_of(world), "");
    });
}

/// Bytes that a host sends for one change in the group.
constexpr double kPriceMax = 200;

void measure_costs(std::uint64_t seed, Samples& prices) {
    constexpr std::size_t kHosts = 100;
    constexpr Duration kTime = 20s;
    constexpr int kChanges = 40;
    World world(world_config(kHosts, protocol::Profile::lan, seed));
    ASSERT_TRUE(start_and_converge(world));
    world.run_for(20s);
    const auto measure = [&](auto each) {
        const std::uint64_t before = sent(world);
        for (int change = 0; change < kChanges; ++change) {
            each(change);
            world.run_for(kTime / kChanges);
        }
        return static_cast<double>(sent(world) - before) / kHosts;
    };
    const double bare = measure([](int) {});
    serve(world);
    ASSERT_TRUE(world.run_until([&] { return world.has_equal_state(); }, 10s));
    world.run_for(20s);
    const double quiet = measure([](int) {});
    const std::uint64_t exchanges = world.state(0).counters().exchanges;
    const auto change = [&](std::uint32_t number) {
        return measure([&world, number](int turn) {
            report(world, static_cast<HostIndex>(2 * turn % kHosts), {number});
        });
    };
    // The shared tree can need more than one round to form. Until then grafts, duplicates and
    // comparisons add to the price, but do not double it.
    constexpr std::uint32_t kRounds = 3;
    double price = 0;
    for (std::uint32_t round = 1; round <= kRounds; ++round) {
        price = (change(round) - quiet) / kChanges;
        std::cout << "round " << round << ": " << price << " bytes for a change" << std::endl;
        EXPECT_LT(price, 2 * kPriceMax);
    }
    std::cout << "bytes per host: " << bare / seconds(kTime) << " a second without services, "
              << quiet / seconds(kTime) << " with, " << price << " for a change" << std::endl;
    std::cout << world.state(0).counters().exchanges - exchanges << " comparisons" << std::endl;
    EXPECT_LT(quiet, bare * 1.05);
    EXPECT_GT(price, 50);
    prices.add(price);
}

TEST(Services, cost_nothing_at_rest_and_little_when_one_changes) {
    Samples prices("bytes for a change in the last round");
    for_each_seed(4, [&](std::uint64_t seed) { measure_costs(seed, prices); });
    // A formed tree costs 185 bytes. If one seed in ten is still at 230, the deviation is 14.
    EXPECT_TRUE(prices.mean_is_at_most(kPriceMax, StandardDeviation{14}));
}

/// Whether all hosts have what `host` has last registered as its first instance.
bool is_everywhere(const World& world, HostIndex host) {
    const std::string key =
        service::key_of({id_of(world, host), service::EntryKind::instance, "s-1"});
    const auto wanted = world.state(host).find({{}, 0}, key);
    return std::ranges::all_of(world.members(), [&](HostIndex other) {
        const auto found = world.state(other).find({{}, 0}, key);
        return found && found->value == wanted->value;
    });
}

TEST(Services, a_rollout_is_everywhere_within_a_second_and_costs_little) {
    const std::size_t hosts = is_soak() ? 1000 : 40;
    World world(world_config(hosts, protocol::Profile::lan, 1));
    ASSERT_TRUE(start_and_converge(world));
    world.run_for(20s);
    std::size_t changes = 0;
    std::map<HostIndex, Duration> under_way;
    std::vector<Duration> delays;
    const auto pass = [&](Duration time) {
        world.run_for(time);
        for (auto& [host, age] : under_way) age += time;
        std::erase_if(under_way, [&](const auto& change) {
            if (!is_everywhere(world, change.first)) return false;
            delays.push_back(change.second);
            return true;
        });
    };
    // Bytes a second that a host sends, while one instance changes after each `pause`.
    const auto roll = [&](int count, Duration pause) {
        const std::uint64_t before = sent(world);
        for (int turn = 0; turn < count; ++turn) {
            const auto host = static_cast<HostIndex>(++changes % hosts);
            world.put_state(host, {entry_of(world, host, 1, std::to_string(changes))});
            under_way.emplace(host, 0s);
            pass(pause);
        }
        return static_cast<double>((sent(world) - before) / hosts) / seconds(count * pause);
    };
    const std::uint64_t before = sent(world);
    world.run_for(10s);
    const double idle = static_cast<double>((sent(world) - before) / hosts) / 10;

    constexpr int kChanges = 500;
    const double rolling = roll(kChanges, 30ms);
    for (int turn = 0; turn < 100; ++turn) pass(30ms);
    ASSERT_EQ(std::ssize(delays), kChanges);
    std::ranges::sort(delays);
    const Duration p99 = delays[kChanges * 99 / 100];
    const double resting = roll(5, 4s);
    std::cout << "p99 " << seconds(p99) << " s; bytes a second per host: " << idle << " idle, "
              << rolling << " in a rollout, " << resting << " at rest" << std::endl;
    EXPECT_LT(p99, 1s);
    EXPECT_GT(rolling, idle + 33 * kSignatureBytes);
    EXPECT_LT(rolling, 15'000);
    EXPECT_LT(resting, idle + 1'000);
}

}  // namespace
}  // namespace grapevine::sim::services_heavy_test
