#include <gtest/gtest.h>

#include "overlay/admission/reports.hpp"
#include "sim/testing.hpp"
#include "sim/testing/admission_months.hpp"
#include "sim/testing/admission_world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::admission_heavy_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using Action = AdmissionWorld::Action;

TEST(Admission, holds_in_each_scenario) {
    for_each_seed(3, [](std::uint64_t seed) {
        for (const ServiceScenario& each : admission_scenarios())
            EXPECT_EQ(each.run(seed), "") << each.name;
    });
}

TEST(Admission, all_agree_on_who_belongs_after_random_faults) {
    for_each_seed(12, [](std::uint64_t seed) { EXPECT_EQ(admission_chaos(seed), ""); });
}

TEST(Admission, whoever_can_return_can_be_evicted_for_months) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(admission_months(seed), ""); });
}

TEST(Admission, an_invitation_without_a_sponsor_is_reported_once) {
    for_each_seed(1, [](std::uint64_t seed) {
        AdmissionWorld group(seed);
        group.found();
        group.enforce();
        group.run(1s);
        const auto count = [&](control::ConditionKind kind) {
            std::ptrdiff_t found = 0;
            for (const HostIndex host : {0U, 1U, 2U})
                found += std::ranges::count(overlay::admission_conditions(group.world.overlay(host),
                                                                          group.world.clock(host)),
                                            kind, &control::Condition::kind);
            return found;
        };
        group.machines[4].ticket = invite(group.world, {3}, group.chief, {.uses = 2});
        group.run(1s);
        group.kill(3, Crash::disk_lost);
        group.run(9min);
        EXPECT_EQ(count(control::ConditionKind::invitation_unsponsored), 0);
        group.start(4);
        group.run(70s);
        EXPECT_EQ(count(control::ConditionKind::invitation_unsponsored), 1);
        EXPECT_GE(count(control::ConditionKind::host_refused), 1);
        group.kill(4, Crash::power);
        group.order(0, {Action::withdraw,
                        {admission::short_invitation_id(group.machines[4].ticket->ticket.key)}});
        group.run(61s);
        EXPECT_EQ(count(control::ConditionKind::invitation_unsponsored), 0);
        EXPECT_EQ(count(control::ConditionKind::host_refused), 0);
    });
}

TEST(Admission, a_host_that_was_away_follows_the_mode) {
    for_each_seed(2, [](std::uint64_t seed) {
        AdmissionWorld group(seed);
        group.found();
        group.run(2s);
        group.kill(3, Crash::power);
        group.run(10s);
        group.enforce();
        for (const Action next : {Action::off, Action::enforce, Action::report}) {
            group.run(1s);
            group.start(3);
            group.expect_group({0, 1, 2, 3}, 5s);
            group.run(2s);
            EXPECT_EQ(group.world.overlay(3).ledger().mode(),
                      group.world.overlay(0).ledger().mode());
            group.kill(3, Crash::power);
            group.run(10s);
            group.order(0, {next});
        }
        EXPECT_EQ(group.finding, "");
    });
}

TEST(Admission, a_copy_of_a_host_is_refused_and_the_original_stays) {
    for_each_seed(2, [](std::uint64_t seed) {
        WorldConfig config = world_config(5, protocol::Profile::lan, seed);
        const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
        config.operators = {chief.public_key()};
        config.names = [](HostIndex host) { return std::to_string(std::min<HostIndex>(host, 3)); };
        config.is_checked = false;  // The checkers assume one host for each identity.
        World world(config);
        for (HostIndex host = 0; host < 4; ++host) world.start(host);
        world.run_for(5s);
        ASSERT_TRUE(rule(world, 0, chief, {Action::admit, {"*"}}) &&
                    rule(world, 0, chief, {Action::enforce}));
        world.run_for(5s);
        world.disk(4).restore(world.disk(3).snapshot());
        world.start(4);
        ASSERT_TRUE(world.run_until(
            [&] { return world.overlay(4).twins().yielded_to().has_value(); }, 10s));
        world.kill(4, Crash::process);
        world.start(4, World::Identity::fresh);
        world.run_for(15s);
        EXPECT_EQ(world.overlay(4).gates().introductions().refusal(), admission::Reason::unknown);
        for (HostIndex host = 0; host < 4; ++host)
            EXPECT_EQ(world.membership(host).alive_count(), 4U);
    });
}

TEST(Admission, a_fleet_joins_with_one_invitation_and_adds_no_rulings) {
    constexpr HostIndex kFleet = 60;
    for_each_seed(2, [](std::uint64_t seed) {
        const auto chief = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
        std::optional<admission::SecretTicket> ticket;
        WorldConfig config = world_config(kFleet, protocol::Profile::lan, seed);
        config.operators = {chief.public_key()};
        config.protocol.zone_label = seed % 2 == 1 ? "rack" : "";
        config.adjust = [&](HostIndex, overlay::Settings& settings) { settings.ticket = ticket; };
        World world(config);
        world.start(0);
        ASSERT_TRUE(rule(world, 0, chief, {Action::admit, {"*"}}) &&
                    rule(world, 0, chief, {Action::enforce}));
        ticket = invite(world, {0}, chief, {.uses = kFleet - 1});
        ASSERT_TRUE(start_and_converge(world)) << world.why_not_converged();
        EXPECT_EQ(world.overlay(9).ledger().rulings().size(), 2U);
        ASSERT_TRUE(rule(world, 9, chief, {Action::evict, {"m0"}}));
        world.run_for(1s);
        for (HostIndex host = 1; host < kFleet; ++host) {
            EXPECT_EQ(world.membership(host).alive_count(), kFleet - 1);
            EXPECT_EQ(world.membership(host).counters().deaths, 0U);
        }
        EXPECT_EQ(violations_of(world), "");
    });
}

}  // namespace
}  // namespace grapevine::sim::admission_heavy_test
