// What was acknowledged is kept, whatever the disk and the power do.

#include <algorithm>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <vector>

#include "sim/dice.hpp"
#include "sim/testing.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::acknowledged_test {
namespace {

using namespace std::chrono_literals;

constexpr HostIndex kHosts = 3;

WorldConfig config_of(std::uint64_t seed) {
    WorldConfig config = world_config(kHosts, protocol::Profile::lan, seed);
    config.is_written_later = true;
    return config;
}

/// Makes changes, and remembers which of them were acknowledged.
struct Writer {
    struct Key {
        std::string name;
        HostIndex host = 0;
        /// Whether it must exist. Nothing: the outcome of its last change is unknown.
        std::optional<bool> must_exist{};
    };

    explicit Writer(std::uint64_t seed) : world(config_of(seed)) {}

    /// Adding an element makes the key, and removing that element ends it.
    void change(std::size_t index, bool is_added) {
        const Key& key = keys[index];
        const std::vector<std::string> one{"element"};
        const std::vector<std::string> none;
        const auto write = [&](overlay::Overlay& overlay, Instant now) {
            return overlay.node(now)->state(now)->change_set(
                overlay.node().moment(now), key.name, is_added ? one : none, is_added ? none : one);
        };
        world.writes(key.host).collect([&] { EXPECT_TRUE(world.command(key.host, "set", write)); });
        ++unanswered;
        world.writes(key.host).when_written([this, index, is_added](const Outcome<void>& written) {
            --unanswered;
            ++(written ? acknowledged : refused);
            if (written) keys[index].must_exist = is_added;
        });
    }

    void add(HostIndex host) {
        keys.push_back({fmt::format("key{}", keys.size()), host});
        change(keys.size() - 1, /*is_added=*/true);
    }

    /// Twice, as a client does that has got no answer. The second time changes nothing.
    void remove(HostIndex host) {
        const auto key = std::ranges::find_if(
            keys, [&](const Key& each) { return each.host == host && each.must_exist == true; });
        if (key == keys.end()) return;
        key->must_exist.reset();
        const auto index = static_cast<std::size_t>(key - keys.begin());
        change(index, /*is_added=*/false);
        world.run_for(between(world.random(), 0s, 2s));
        change(index, /*is_added=*/false);
    }

    void expect_kept(HostIndex writer, HostIndex reader) const {
        const protocol::Node& node = world.overlay(reader).node();
        for (const Key& key : keys) {
            if (key.host != writer || !key.must_exist) continue;
            EXPECT_EQ(node.state().find(node.moment(world.clock(reader)), key.name).has_value(),
                      *key.must_exist)
                << key.name << " of m" << writer << " at m" << reader;
        }
    }

    void step() {
        Random& random = world.random();
        const auto host = static_cast<HostIndex>(random.below(kHosts));
        if (random.chance(0.3)) {
            world.disk_faults(host) = {
                .delay_max = random.chance(0.3) ? 2 * storage::Writes::kPatience : Duration(100ms),
                .is_full = random.chance(0.25)};
        }
        if (random.chance(0.6)) add(host);
        if (random.chance(0.4)) remove(host);
        world.run_for(between(random, 0s, 500ms));
        if (!random.chance(0.2)) return;
        world.kill(host, Crash::power);
        world.start(host);
        // Before any other member can have supplied something.
        expect_kept(host, host);
    }

    std::vector<Key> keys;
    int unanswered = 0;
    int acknowledged = 0;
    int refused = 0;
    World world;
};

TEST(Acknowledged, changes_survive_slow_and_full_disks_and_the_loss_of_power) {
    grapevine::testing::for_each_seed(12, [](std::uint64_t seed) {
        Writer writer(seed);
        World& world = writer.world;
        ASSERT_TRUE(start_and_converge(world));
        for (int step = 0; step < 200; ++step) writer.step();
        for (HostIndex host = 0; host < kHosts; ++host) world.disk_faults(host) = {};
        EXPECT_TRUE(world.run_until(
            [&] {
                return writer.unanswered == 0 && world.has_converged() && world.has_equal_state();
            },
            5min));
        for (HostIndex host = 0; host < kHosts; ++host) writer.expect_kept(host, 0);
        EXPECT_GT(writer.acknowledged, 0);
        EXPECT_GT(writer.refused, 0);
        EXPECT_EQ(violations_of(world), "");
    });
}

TEST(Acknowledged, a_rotation_waits_until_each_disk_has_the_new_key) {
    for (const HostIndex full : {0U, 1U}) {
        World world(config_of(1));
        ASSERT_TRUE(start_and_converge(world));
        world.run_for(20s);
        world.disk_faults(full).is_full = true;
        ASSERT_TRUE(world.rotate_keys(0));
        const auto is_over = [&] { return world.overlay(0).admin().rotation().is_over(); };
        EXPECT_FALSE(world.run_until(is_over, 1min)) << "the disk of m" << full << " is full";
        world.disk_faults(full) = {};
        EXPECT_TRUE(world.run_until(is_over, 10s));
        world.kill(full, Crash::power);
        world.start(full);
        EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, 1min));
    }
}

TEST(Acknowledged, a_record_waits_for_a_silent_disk_for_three_seconds_and_probes_do_not) {
    World world(config_of(1));
    ASSERT_TRUE(start_and_converge(world));
    world.run_for(20s);
    world.disk_faults(0).delay_max = 1000h;
    ASSERT_TRUE(world.set_record(0, "key", "value"));
    const auto has_arrived = [&] {
        EXPECT_EQ(world.membership(1).find(world.member_of(0))->status, wire::Status::alive);
        const protocol::Record* const copy =
            world.overlay(1).node().records().find(world.member_of(0));
        return copy != nullptr && copy->items.contains("key");
    };
    EXPECT_FALSE(world.run_until(has_arrived, storage::Writes::kPatience - 10ms));
    EXPECT_TRUE(world.run_until(has_arrived, 1s));
}

}  // namespace
}  // namespace grapevine::sim::acknowledged_test
