// Restarts and changes of operators revive no key and no wiped value.
#include <algorithm>
#include <gtest/gtest.h>
#include <string>

#include "overlay/admin/decisions.hpp"
#include "sim/testing.hpp"
#include "sim/world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::operators_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using overlay::Overlay;
using overlay::RolloutStage;

constexpr HostIndex kFounders = 4;
constexpr HostIndex kNewcomer = kFounders;
constexpr std::uint8_t kRetentionAge = 11;  // FORMAT.md, section 7.2.

/// Four members whose files keep the first key for ever, and a host that can join later.
struct Group {
    std::vector<crypto::OverlayKey> first_keys = {
        {KeyId(1), crypto::Secret<32>(std::array<std::uint8_t, 32>{1})}};
    std::vector<crypto::OverlayKey> invitation = first_keys;
    World world;
    crypto::Identity chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{});

    explicit Group(std::uint64_t seed) : world(config_of(seed)) {
        for (HostIndex host = 0; host < kFounders; ++host) world.start(host);
        converge();
    }
    WorldConfig config_of(std::uint64_t seed) {
        WorldConfig config = world_config(kFounders + 1, protocol::Profile::fast, seed);
        config.keys = [this](HostIndex host) {
            return host == kNewcomer ? invitation : first_keys;
        };
        return config;
    }
    void converge() {
        EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, 60s))
            << world.why_not_converged();
    }
    [[nodiscard]] bool all(const std::function<bool(const Overlay&)>& holds) const {
        return std::ranges::all_of(world.members(),
                                   [&](HostIndex host) { return holds(world.overlay(host)); });
    }
    [[nodiscard]] bool soon_all(const std::function<bool(const Overlay&)>& holds) {
        return world.run_until([&] { return all(holds); }, 60s);
    }
    /// Random keys, because the order of the authors decides between notices of one epoch.
    void name_new_chief(std::vector<crypto::PublicKey> others = {}) {
        std::array<std::uint8_t, 32> seed{};
        for (std::uint8_t& byte : seed) byte = static_cast<std::uint8_t>(world.random().next());
        chief = crypto::Identity::from_seed(seed);
        others.push_back(chief.public_key());
        restart_with(others);
    }
    void restart_with(const std::vector<crypto::PublicKey>& operators) {
        world.set_operators(operators);
        std::vector<HostIndex> hosts = world.members();
        world.random().shuffle(std::span(hosts));
        for (const HostIndex host : hosts) {
            const auto ring = world.overlay(host).admin().rotation().ring();
            const auto notices = world.overlay(host).node().notices().fingerprint();
            world.kill(host, Crash::power);
            world.start(host);
            EXPECT_EQ(world.overlay(host).admin().rotation().ring(), ring);
            EXPECT_EQ(world.overlay(host).node().notices().fingerprint(), notices);
            world.run_for(std::chrono::milliseconds(world.random().below(2000)));
        }
        world.run_for(5s);
    }
    Outcome<void> adopt(HostIndex host, const crypto::Identity& signer) {
        for (const wire::SharedNotice& notice : world.overlay(host).node().notices().all()) {
            GV_TRY_VOID(world.command(host, "adopt", [&](Overlay& overlay, Instant now) {
                return overlay.admin(now)->adopt_notice(now, wire::NoticeKind{notice->kind},
                                                        notice->name, signer);
            }));
        }
        return {};
    }
    void propose_settings(Duration health_interval) {
        EXPECT_TRUE(world.propose_settings(0,
                                           {.changes = {{kRetentionAge, 600'000}},
                                            .canary_share = 500,
                                            .health_interval = health_interval,
                                            .allows_traffic = true},
                                           chief));
    }
    void invite() {
        invitation = world.overlay(0).admin().rotation().ring();
        world.start(kNewcomer);
    }
};

bool is_calm(const Overlay& member) {
    return decision_conditions(member).empty();
}

bool asks_for_adoption(const Overlay& member) {
    const auto conditions = decision_conditions(member);
    return conditions.size() == 1 && conditions.front().name == "decisions_unadopted";
}

auto has_only_key(std::uint8_t id) {
    return [id](const Overlay& member) {
        const auto& ring = member.admin().rotation().ring();
        return member.admin().rotation().plan() && ring.size() == 1 && ring.front().id == KeyId(id);
    };
}

auto has_settings(RolloutStage stage, std::size_t count) {
    return [=](const Overlay& member) {
        const auto& plan = member.admin().rollout().plan();
        return plan && plan->stage == stage && member.admin().rollout().values().size() == count;
    };
}

TEST(Operators, no_order_of_changes_revives_a_key) {
    for_each_seed(6, [](std::uint64_t seed) {
        Group group(seed);
        World& world = group.world;
        std::uint8_t id = 1;
        for (int step = 0; step < 8; ++step) {
            const bool has_chief = !world.config().operators.empty();
            const auto host = static_cast<HostIndex>(world.random().below(kFounders));
            const std::uint64_t choice = step == 0 ? 0 : world.random().below(5);
            if (choice == 0) {
                ASSERT_TRUE(
                    world.rotate_keys(host, {.signer = has_chief ? &group.chief : nullptr}));
                ASSERT_TRUE(group.soon_all(has_only_key(++id)));
            } else if (choice == 1) {
                group.restart_with({});
            } else if (choice == 2 || !has_chief) {
                group.name_new_chief();
                EXPECT_TRUE(group.all(asks_for_adoption));
            } else {
                ASSERT_TRUE(group.adopt(host, group.chief));
                EXPECT_TRUE(group.soon_all(is_calm));
            }
            ASSERT_TRUE(group.all(has_only_key(id)));
            group.converge();
        }
        world.start(kNewcomer);
        world.run_for(10s);
        EXPECT_EQ(world.overlay(kNewcomer).node().membership().peer_count(), 0U) << "the old key";
    });
}

TEST(Operators, wipes_hold_against_a_host_that_was_away_and_adoption_deletes_nothing_newer) {
    for_each_seed(8, [](std::uint64_t seed) {
        Group group(seed);
        World& world = group.world;
        group.name_new_chief();
        world.put_state(3, "cache/bad", "1");
        ASSERT_TRUE(world.set_record(3, "bad", "1"));
        world.run_for(3s);
        const MemberId away = world.member_of(3);
        world.kill(3, Crash::power);
        for (const char* part : {"records", "state:cache/"})
            ASSERT_TRUE(world.wipe(0, part, group.chief));
        world.run_for(3s);
        world.put_state(1, "cache/good", "1");
        ASSERT_TRUE(world.set_record(1, "good", "1"));
        const auto is_right = [&](const Overlay& member) {
            const protocol::Node& node = member.node();
            return !node.state().find({}, "cache/bad") && node.state().find({}, "cache/good") &&
                   node.records().value(away, "bad") == nullptr &&
                   node.records().value(world.member_of(1), "good") != nullptr;
        };
        world.run_for(3s);
        group.name_new_chief();
        world.start(3);
        group.invite();
        world.run_for(10s);
        for (HostIndex host = 0; host < 3; ++host) EXPECT_TRUE(is_right(world.overlay(host)));
        ASSERT_TRUE(group.adopt(2, group.chief));
        EXPECT_TRUE(group.soon_all(is_calm));
        group.converge();
        EXPECT_TRUE(group.soon_all(is_right));
        EXPECT_EQ(violations_of(world), "");
    });
}

TEST(Operators, adopted_settings_and_statements_reach_a_newcomer_and_can_be_returned) {
    for_each_seed(2, [](std::uint64_t seed) {
        Group group(seed);
        group.name_new_chief();
        ASSERT_TRUE(group.world.set_summary(0, "count", "select 1", group.chief));
        group.propose_settings(1s);
        ASSERT_TRUE(group.soon_all(has_settings(RolloutStage::everywhere, 1)));
        // With both operators named for a while, no decision is ever without one.
        group.name_new_chief({group.chief.public_key()});
        ASSERT_TRUE(group.adopt(1, group.chief));
        group.world.run_for(3s);
        group.restart_with({group.chief.public_key()});
        EXPECT_TRUE(group.all(is_calm));
        group.invite();
        EXPECT_TRUE(group.soon_all(has_settings(RolloutStage::everywhere, 1)));
        EXPECT_TRUE(group.soon_all([](const Overlay& member) {
            return overlay::held_statements(member.node().notices()).size() == 1;
        }));
        ASSERT_TRUE(group.world.take_settings_back(kNewcomer));
        EXPECT_TRUE(group.soon_all(has_settings(RolloutStage::returned, 0)));
    });
}

TEST(Operators, adoption_finishes_a_rotation_and_ends_a_trial) {
    for_each_seed(3, [](std::uint64_t seed) {
        Group group(seed);
        World& world = group.world;
        group.name_new_chief();
        world.kill(3, Crash::power);
        world.run_for(5s);
        ASSERT_TRUE(world.rotate_keys(0, {.signer = &group.chief}));
        group.propose_settings(1h);
        world.run_for(3s);
        const crypto::Identity former = std::move(group.chief);
        group.name_new_chief();
        EXPECT_EQ(group.adopt(0, former).error().code, Refusal::Code::forbidden);
        ASSERT_TRUE(group.adopt(0, group.chief));
        world.run_for(5s);
        EXPECT_FALSE(world.overlay(0).admin().rotation().is_over())
            << "it still waits for the dead member";
        world.start(3);
        EXPECT_TRUE(group.soon_all(has_only_key(2)));
        EXPECT_TRUE(group.soon_all(has_settings(RolloutStage::returned, 0)));
        EXPECT_TRUE(group.all(is_calm));
    });
}

}  // namespace
}  // namespace grapevine::sim::operators_test
