// Hosts with ten services each go through the rows of `bench/peers/run --fleet`.

#include <algorithm>
#include <cstdlib>
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/text.hpp"
#include "sim/keeper_driver.hpp"
#include "sim/testing.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::large_fleet_heavy_test {
namespace {

using namespace std::chrono_literals;

/// Above 65, changes travel along a tree, in which a host that ends takes them from others.
constexpr HostIndex kHostsWithTree = 72;
constexpr HostIndex kHostsWithBatches = 30;

class LargeFleet {
public:
    LargeFleet(std::uint64_t seed, HostIndex hosts)
        : world_(config_of(seed, hosts)), computers_(hosts), daemons_(hosts) {
        world_.on_act([this](HostIndex host, const overlay::Overlay::Action& action) {
            if (daemons_[host]) daemons_[host]->take(action);
        });
        start(0);
        world_.run_for(15s);
    }

    World& world() { return world_; }
    KeeperDriver& daemon(HostIndex host) { return *daemons_[host]; }

    // These three concern all hosts from `first` on.
    void start(HostIndex first) {
        for (HostIndex host = first; host < world_.size(); ++host) {
            world_.kill(host, Crash::process);
            world_.start(host);
            daemons_[host] = std::make_unique<KeeperDriver>(world_, host, computers_[host]);
        }
    }
    void cut_power(HostIndex first) {
        for (HostIndex host = first; host < world_.size(); ++host) {
            daemons_[host].reset();
            world_.kill(host, Crash::power);
            computers_[host].boot(world_.now());
        }
    }
    void stop(HostIndex first) {
        for (HostIndex host = first; host < world_.size(); ++host) {
            daemons_[host]->terminate();
            daemons_[host].reset();
        }
    }

    void put(HostIndex host, const std::string& name) {
        ++unanswered_;
        daemon(host).services().put({.name = name, .port = 80}, {}, [this](const auto& done) {
            EXPECT_TRUE(done);
            --unanswered_;
        });
    }
    /// An answer can come later than the instance has spread. A deletion or the end of the daemon
    /// would then refuse the registration.
    void await_answers() {
        EXPECT_TRUE(world_.run_until([this] { return unanswered_ == 0; }, 1s));
    }
    /// Eight hosts at a time, and `web` last.
    void register_all(HostIndex others) {
        for (HostIndex first = 0; first < world_.size(); first += 8) {
            for (HostIndex number = 0; number <= others; ++number) {
                for (HostIndex host = first; host < first + 8 && host < world_.size(); ++host)
                    put(host,
                        number == others ? "web" : fmt::format("app{}", (host + 7 * number) % 100));
                world_.run_for(20ms);
            }
        }
    }

    /// The fewest and the most available instances that a running host below `end` lists.
    std::ranges::minmax_result<std::size_t> listed(const std::string& name,
                                                   std::size_t end = SIZE_MAX) {
        std::vector<std::size_t> counts;
        for (HostIndex host = 0; host < std::min(end, world_.size()); ++host) {
            if (!daemons_[host]) continue;
            const auto& lists = daemon(host).services().registry().catalogue().lists();
            std::size_t& count = counts.emplace_back(0);
            if (!lists.contains(name)) continue;
            for (const auto& [place, instance] : lists.instances_of(name))
                count += is_available(instance->standing.status) ? 1U : 0U;
        }
        return std::ranges::minmax(counts);
    }

    /// In the end all hosts must list `wanted` instances. The first half of them must never list
    /// fewer than `healthy`.
    void row(const char* name, const std::function<void()>& action, HostIndex wanted,
             HostIndex healthy, Duration steady = 4s) {
        const Moment began = world_.now();
        const std::uint64_t sent = world_.statistics().total().bytes_sent;
        action();
        Moment wrong_at = world_.now();
        for (; world_.now() < wrong_at + steady; world_.run_for(100ms)) {
            const auto [fewest, most] = listed("web");
            if (fewest != wanted || most != wanted) wrong_at = world_.now();
            ASSERT_GE(listed("web", world_.size() / 2).min, healthy) << name;
            ASSERT_LT(wrong_at - began, 2min) << name;
        }
        fmt::print("{}: right after {:.1f} s, {} kB a host\n", name, seconds(wrong_at - began),
                   (world_.statistics().total().bytes_sent - sent) / 1000 / world_.size());
    }

private:
    static WorldConfig config_of(std::uint64_t seed, HostIndex hosts) {
        WorldConfig config = world_config(hosts, protocol::Profile::lan, seed);
        config.is_checked = false;
        return config;
    }

    std::size_t unanswered_ = 0;  ///< Registrations without an answer.
    World world_;
    std::vector<Computer> computers_;
    std::vector<std::unique_ptr<KeeperDriver>> daemons_;
};

TEST(LargeFleet, its_worst_day_ends_right_and_drops_no_healthy_instance) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): tests have one thread.
    const char* const given = std::getenv("GRAPEVINE_HOSTS");
    const HostIndex all =
        given != nullptr ? parse_number<HostIndex>(given).value() : kHostsWithTree;
    const HostIndex rest = all - all / 3;
    grapevine::testing::for_each_seed(1, [&](std::uint64_t seed) {
        LargeFleet fleet(seed, all);
        fleet.row("all register", [&] { fleet.register_all(9); }, all, 0);
        fleet.row("a third is silent", [&] { fleet.cut_power(rest); }, rest, rest);
        fleet.row("that third boots", [&] { fleet.start(rest); }, all, rest);
        fleet.row("a third of the daemons stops", [&] { fleet.stop(rest); }, all, all);
        fleet.row("they start", [&] { fleet.start(rest); }, all, all, service::kRestartGrace);
        fleet.cut_power(0);
        fleet.row("all boot at once", [&] { fleet.start(0); }, all, 0);
        for (HostIndex host = 0; host < all; ++host)
            EXPECT_EQ(fleet.daemon(host).services().registry().catalogue().size(), 10U * all);
    });
}

TEST(LargeFleet, only_a_registration_in_a_busy_group_waits) {
    grapevine::testing::for_each_seed(1, [](std::uint64_t seed) {
        LargeFleet fleet(seed, kHostsWithBatches);
        World& world = fleet.world();
        // By the maps, because the threads of a simulated daemon add random delays.
        const auto spreads_at_once = [&] {
            const std::uint64_t before = world.state(1).counters().writes;
            EXPECT_TRUE(
                world.run_until([&] { return world.state(1).counters().writes > before; }, 1s));
            const auto is_everywhere = [&] { return world.has_equal_state(); };
            const bool has_spread = world.run_until(is_everywhere, 50ms);
            EXPECT_TRUE(world.run_until(is_everywhere, 200ms));
            return has_spread;
        };
        fleet.register_all(1);
        world.run_for(1s);
        fleet.put(1, "busy");
        EXPECT_FALSE(spreads_at_once());
        fleet.await_answers();
        fleet.daemon(1).services().erase("busy", 0, [](const auto&) {});
        EXPECT_TRUE(spreads_at_once());
        fleet.daemon(1).services().maintain("web", control::Maintenance{}, [](const auto&) {});
        EXPECT_TRUE(spreads_at_once());
        world.run_for(5s);
        fleet.put(1, "calm");
        EXPECT_TRUE(spreads_at_once());
        fleet.await_answers();
    });
}

TEST(LargeFleet, an_overload_slows_it_and_kills_only_the_host_that_is_off) {
    grapevine::testing::for_each_seed(2, [](std::uint64_t seed) {
        constexpr HostIndex kLast = kHostsWithTree - 1;
        LargeFleet fleet(seed, kHostsWithTree);
        World& world = fleet.world();
        fleet.row("all register", [&] { fleet.register_all(0); }, kHostsWithTree, 0);
        // All hosts wait for a processor, and soon a fifth of them waits much longer.
        for (int step = 0; step < 400; ++step, world.run_for(100ms)) {
            if (step == 100) fleet.cut_power(kLast);
            for (HostIndex host = 0; host < kLast; ++host) {
                const bool has_backlog = step >= 50 && host % 5 == 0;
                if (!fleet.daemon(host).is_paused())
                    fleet.daemon(host).pause(has_backlog ? 1595ms : 95ms);
            }
            ASSERT_GE(fleet.listed("web").min, kLast) << step;
        }
        EXPECT_EQ(fleet.listed("web").max, kLast);
        EXPECT_GT(world.overlay(0).node().slowdown(), 1);
        world.run_for(20s);
        EXPECT_EQ(world.overlay(0).node().slowdown(), 1);
    });
}

}  // namespace
}  // namespace grapevine::sim::large_fleet_heavy_test
