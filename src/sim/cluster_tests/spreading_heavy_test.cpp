// How fast deaths, returns and writes spread among thousands of hosts.
//
// The hosts are real overlays with nearly empty maps and no services, because spreading does not
// depend on what a map holds. They know each other from the start. Each row prints its time and its
// traffic. With GRAPEVINE_SOAK=1 there are 1,000 hosts, or as many as GRAPEVINE_HOSTS says.

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <map>
#include <numeric>
#include <optional>
#include <set>

#include "base/text.hpp"
#include "protocol/map/cell.hpp"
#include "sim/keeper_driver.hpp"
#include "sim/testing.hpp"
#include "support/seeds.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::sim::spreading_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::is_soak;

/// Above 65, writes travel along a tree.
constexpr HostIndex kFewHosts = 72;
constexpr HostIndex kSoakHosts = 1000;
/// For the rows without a goal: only a fault takes this long.
constexpr Duration kEventually = 2min;

WorldConfig config_of(HostIndex few_hosts) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): tests have one thread.
    const char* const given = std::getenv("GRAPEVINE_HOSTS");
    const HostIndex many = given != nullptr ? parse_number<HostIndex>(given).value() : kSoakHosts;
    WorldConfig config = world_config(is_soak() ? many : few_hosts, protocol::Profile::lan, 1);
    config.is_checked = false;
    return config;
}

/// One seed in the soak, where a row takes minutes.
void for_a_seed(WorldConfig config, const std::function<void(const WorldConfig&)>& run) {
    bool is_first = true;
    grapevine::testing::for_each_seed(1, [&](std::uint64_t seed) {
        config.seed = seed;
        if (std::exchange(is_first, false)) run(config);
    });
}

class WarmFleet {
public:
    explicit WarmFleet(const WorldConfig& config) : world(config) {
        std::vector<wire::SharedRecord> records;
        for (HostIndex host = 0; host < size; ++host) {
            world.start(host);
            wire::MemberRecord record = *world.membership(host).self_record();
            record.signature =
                world.overlay(host).signer().sign(wire::native::encode_record_signed_part(record));
            records.push_back(std::make_shared<const wire::MemberRecord>(std::move(record)));
        }
        for (HostIndex host = 0; host < size; ++host) {
            world.command(host, "hear_records", [&](overlay::Overlay& overlay, Instant now) {
                for (const wire::SharedRecord& record : records)
                    overlay.node(now)->hear_record(now, record, /*is_repair=*/true);
                return true;
            });
        }
        world.on_act(std::bind_front(&WarmFleet::follow, this));
        // The observers of each host spread their pings over the period.
        world.run_for(15s);
    }

    /// Runs `action`, and then waits for `is_done`. Returns the time that both took.
    Duration row(const char* name, const std::function<void()>& action,
                 const std::function<bool()>& is_done) {
        EXPECT_TRUE(world.run_until([&] { return has_no_rumors(); }, kEventually, 1s)) << name;
        const Moment began = world.now();
        const std::uint64_t sent = world.statistics().total().bytes_sent;
        action();
        EXPECT_TRUE(world.run_until(is_done, kEventually)) << name;
        const Duration time = world.now() - began;
        const std::uint64_t bytes = world.statistics().total().bytes_sent - sent;
        // Suspicions that the row has left behind must end without a death.
        EXPECT_TRUE(world.run_until([&] { return has_no_suspects(); }, kEventually)) << name;
        fmt::print("| {} | {} hosts | {:.2f} s | {} kB a host | {} healthy declared dead |\n", name,
                   size, seconds(time), bytes / 1000 / size, wrongly_dead_.size());
        std::fflush(stdout);
        EXPECT_EQ(std::exchange(wrongly_dead_, {}).size(), 0U) << name;
        return time;
    }

    /// Until all hosts have reported the deaths of these.
    Duration lose_power(const char* name, HostIndex first, HostIndex end) {
        const auto is_known = [](const Detection& death) { return death.last.has_value(); };
        return row(
            name,
            [&] {
                for (HostIndex host = first; host < end; ++host) world.kill(host, Crash::power);
            },
            [&] { return std::ranges::all_of(world.statistics().detections(), is_known); });
    }
    /// Until all hosts have the same view again.
    Duration converge(const char* name, const std::function<void()>& action) {
        return row(name, action, [&] { return world.has_converged(); });
    }

    /// From now on the host waits 40 ms for a processor, six times a second.
    void keep_busy(HostIndex host, Duration after) {
        world.at(world.now() + after, [this, host] {
            world.stall(host, 40ms);
            keep_busy(host, 173ms);
        });
    }

    /// Calls `write` with each number and its key, evenly over `time`. Returns the longest time
    /// that a write took to reach all hosts.
    Duration write(const char* name, std::size_t count, Duration time,
                   const std::function<void(std::size_t, const std::string&)>& write_one) {
        // The maps stay small, and a key rests for seconds before it is written again.
        constexpr std::size_t kKeys = 400;
        const auto running = static_cast<HostIndex>(world.members().size());
        slowest_write_ = {};
        const auto write_all = [&] {
            for (std::size_t number = 0; number < count; ++number) {
                const std::string key = fmt::format("key-{}", number % kKeys);
                EXPECT_TRUE(writes_.try_emplace(key, world.now(), running).second) << key;
                write_one(number, key);
                world.run_for(time / count);
            }
        };
        row(name, write_all, [&] { return writes_.empty() && world.has_equal_state(); });
        fmt::print("| its slowest write | {} hosts | {:.2f} s | | |\n", size,
                   seconds(slowest_write_));
        return slowest_write_;
    }

    World world;
    const HostIndex size = static_cast<HostIndex>(world.size());
    Computer computer;
    std::optional<KeeperDriver> daemon;  ///< The services and the status of host 0, if wanted.

private:
    struct Write {
        Moment at;
        HostIndex hosts_left = 0;
    };

    void follow(HostIndex host, const overlay::Overlay::Action& action) {
        if (host == 0 && daemon) daemon->take(action);
        for (const protocol::MemberChange& change : changes_of(action)) {
            if (change.kind != protocol::MemberChange::Kind::died) continue;
            const HostIndex subject = world.host_of(change.member.record->member);
            if (world.is_up(subject) && change.member.incarnation >= world.born_as(subject) &&
                !world.network().is_cut(subject, host))
                wrongly_dead_.insert(subject);
        }
        const auto* const changed = std::get_if<overlay::Overlay::StateChanged>(&action);
        if (changed == nullptr) return;
        for (const std::string& key : changed->keys) {
            const auto write = writes_.find(key);
            if (write == writes_.end() || --write->second.hosts_left > 0) continue;
            slowest_write_ = std::max(slowest_write_, world.now() - write->second.at);
            writes_.erase(write);
        }
    }
    [[nodiscard]] bool has_no_suspects() const {
        return std::ranges::all_of(world.members(), [this](HostIndex host) {
            return world.membership(host).suspect_count() == 0;
        });
    }
    [[nodiscard]] bool has_no_rumors() const {
        return std::ranges::all_of(world.members(), [this](HostIndex host) {
            return world.overlay(host).node().rumors().hot_count() == 0;
        });
    }

    std::set<HostIndex> wrongly_dead_;
    std::map<std::string, Write> writes_;  ///< Those that some host still lacks.
    Duration slowest_write_{};
};

// One test, because the start of a large fleet costs more than these rows.
TEST(Spreading, one_death_is_known_in_2_s_or_4_s_if_busy_and_a_write_in_1_s) {
    WorldConfig without_disks = config_of(kFewHosts);
    without_disks.has_disks = false;
    for_a_seed(without_disks, [](const WorldConfig& config) {
        constexpr HostIndex kDeaths = 3;
        WarmFleet fleet(config);
        HostIndex next = fleet.size;
        const auto expect_deaths_within = [&](const char* name, Duration goal) {
            for (HostIndex count = 0; count < kDeaths; ++count, --next) {
                const Duration time = fleet.lose_power(name, next - 1, next);
                EXPECT_GT(seconds(time), 0.5);
                EXPECT_LE(seconds(time), seconds(goal));
            }
        };
        expect_deaths_within("one death, calm", 2s);

        const auto write = [&](std::size_t /*number*/, const std::string& key) {
            const auto host = static_cast<HostIndex>(fleet.world.random().below(next));
            fleet.world.put_state(host, key, std::string(100, 'v'));
        };
        EXPECT_LE(seconds(fleet.write("33 writes a second", 330, 10s, write)), 1);

        for (HostIndex host = 0; host < next; ++host)
            fleet.keep_busy(host, 1ms * fleet.world.random().below(173));
        // A host remembers its delays, and the backlog of the writes, for this long.
        fleet.world.run_for(10s);
        expect_deaths_within("one death, busy", 4s);
    });
}

TEST(Spreading, a_third_is_known_dead_in_15_s_and_returns) {
    for_a_seed(config_of(kFewHosts), [](const WorldConfig& config) {
        WarmFleet fleet(config);
        const HostIndex rest = fleet.size - fleet.size / 3;
        EXPECT_LE(seconds(fleet.lose_power("a third dies", rest, fleet.size)), 15);
        fleet.converge("that third returns", [&] {
            fleet.world.start_all(1s);
            fleet.world.run_for(1s);
        });
    });
}

TEST(Spreading, a_third_restarts) {
    for_a_seed(config_of(kFewHosts), [](const WorldConfig& config) {
        WarmFleet fleet(config);
        fleet.converge("a third restarts", [&] {
            for (HostIndex host = fleet.size - fleet.size / 3; host < fleet.size; ++host)
                fleet.world.leave(host);
            fleet.world.run_for(2s);
            fleet.world.start_all(1s);
            fleet.world.run_for(1s);
        });
    });
}

TEST(Spreading, two_halves_part_and_meet) {
    for_a_seed(config_of(kFewHosts), [](const WorldConfig& config) {
        WarmFleet fleet(config);
        World& world = fleet.world;
        std::vector<HostIndex> half(fleet.size / 2);
        std::iota(half.begin(), half.end(), 0);
        const auto sees_its_half = [&](HostIndex host) {
            return world.membership(host).alive_count() ==
                   (host < half.size() ? half.size() : fleet.size - half.size());
        };
        fleet.row(
            "two halves part", [&] { world.partition(half); },
            [&] { return std::ranges::all_of(world.members(), sees_its_half); });
        fleet.converge("they meet", [&] { world.heal(); });
    });
}

TEST(Spreading, a_host_that_is_cut_off_from_many_says_so_in_5_s_also_in_an_overload) {
    for_a_seed(config_of(kRollCallMembersMax + 2), [](const WorldConfig& config) {
        using Kinds = std::vector<control::ProblemKind>;
        for (const Duration pause : {0ms, 480ms}) {
            // Each round has its own fleet. After a cut, local health stretches the host's probes,
            // and it may then have too few late timers in 10 s to notice an overload.
            WarmFleet fleet(config);
            World& world = fleet.world;
            KeeperDriver& daemon = fleet.daemon.emplace(world, 0, fleet.computer);
            const auto problems_after = [&](Duration time, Duration each_pause) {
                for (const Moment end = world.now() + time; world.now() < end; world.run_for(500ms))
                    daemon.pause(each_pause);
                Kinds kinds;
                for (const auto& problem : daemon.services().status().view().problems)
                    kinds.push_back(problem.kind);
                return kinds;
            };
            EXPECT_EQ(problems_after(10s, pause), Kinds{});
            EXPECT_EQ(world.overlay(0).node().slowdown() > 1, pause > 0ms);
            world.partition({0});
            EXPECT_EQ(problems_after(1s, pause), Kinds{});
            EXPECT_EQ(problems_after(4s, pause), Kinds{control::ProblemKind::isolated});
            EXPECT_EQ(world.membership(0).alive_count(), fleet.size);
            world.heal();
            EXPECT_EQ(problems_after(3s, 0ms), Kinds{});
        }
    });
}

/// The first write of a host that is not simulated, as it reaches `host`.
wire::EventFragment write_of(MemberId writer, const std::string& key, const World& world,
                             HostIndex host) {
    const Stamp stamp(static_cast<std::uint64_t>(world.wall().unix_ms) << 16U);
    const protocol::ValueContent value{
        .written = stamp, .writer = writer, .bytes = std::string(100, 'v')};
    const wire::StateSalt salt = world.state(host).meta().salt;
    Bytes body;
    Writer out(body);
    out.integer(salt.created.value());
    out.integer(salt.random);
    out.sized_bytes(encode(protocol::Cell{.id = {.key = key}, .stamp = stamp, .content = value}));
    return {.stream = {writer, Epoch(1), wire::kStateChannel},
            .sequence = EventSequence(1),
            .published_at = world.wall(),
            .topic = "s",
            .total_bytes = static_cast<std::uint32_t>(body.size()),
            .payload = {.buffer = std::make_shared<const Bytes>(body), .size = body.size()}};
}

// Each host needs 4 MB for these streams, so 4,200 hosts would need 17 GB. Therefore the writers
// are played, and only the hosts that pass their writes on are simulated.
TEST(Spreading, writes_of_more_hosts_than_there_are_streams_are_everywhere_in_1_s) {
    constexpr std::size_t kWriters = 4200;
    static_assert(kWriters > kStreamsMax);
    WorldConfig without_disks = config_of(5);
    without_disks.has_disks = false;
    // Up to twice this many hosts expect a publisher to send to each, which a played one does not.
    without_disks.protocol.tree_root_degree = 1;
    for_a_seed(without_disks, [](const WorldConfig& config) {
        WarmFleet fleet(config);
        World& world = fleet.world;
        world.put_state(0, "first", "chooses the salt");
        world.run_for(1s);
        const auto write = [&](std::size_t number, const std::string& key) {
            const auto host = static_cast<HostIndex>(number % fleet.size);
            const MemberId writer(world.random().next());
            world.command(host, "write", [&](overlay::Overlay& overlay, Instant now) {
                overlay.node(now)->receive(now, writer, {write_of(writer, key, world, host)});
                return true;
            });
        };
        EXPECT_LE(seconds(fleet.write("4,200 hosts write", kWriters, 1min, write)), 1);
        const protocol::Events& events = world.overlay(0).node().state_events();
        EXPECT_GT(events.counters().evicted, 0U);
        EXPECT_EQ(events.counters().dropped_full, 0U);
    });
}

}  // namespace
}  // namespace grapevine::sim::spreading_heavy_test
