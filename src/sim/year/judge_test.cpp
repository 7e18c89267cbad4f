#include "sim/year/judge.hpp"

#include <gtest/gtest.h>

#include "sim/year/episodes.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::year::judge_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;

/// The scores of one episode in a fleet of four hosts.
Counts scores_of(std::uint64_t seed, Need need, const std::function<void(Judge&)>& play) {
    Judge judge(seed);
    judge.play(growth_to(4));
    judge.play({"test", need, play});
    EXPECT_EQ(judge.card.verdict.first.empty(), judge.card.verdict.total == Counts());
    return judge.card.verdict.by_episode.at("test");
}

void crash_and_wait(Judge& judge) {
    judge.fleet.break_program(0, Service::db, Program::State::stopped);
    judge.fleet.run(200s);
}

TEST(Judge, has_nothing_against_a_confirmed_drain_or_a_page_that_is_needed) {
    for_each_seed(3, [](std::uint64_t seed) {
        const auto deploy = [](Judge& judge) {
            EXPECT_TRUE(judge.fleet.drain(1, Service::web));
            judge.fleet.stop_program(1, Service::web);
            judge.fleet.run(5s);
        };
        EXPECT_EQ(scores_of(seed, Need::nobody, deploy), Counts());
        EXPECT_EQ(scores_of(seed, Need::person, crash_and_wait), Counts());
    });
}

TEST(Judge, a_host_that_loses_its_link_turns_to_its_own_instance_within_the_allowance) {
    for_each_seed(10, [](std::uint64_t seed) {
        Fleet fleet(seed);
        while (fleet.size() < 13) fleet.grow();
        std::size_t chosen = 0;
        const auto look = [&] { chosen = fleet.host(1).daemon->choose("web").size(); };
        // With the other seeds, the first lookup comes after the fault.
        if (seed % 2 == 0) fleet.on_step = look;
        fleet.run(10s);
        fleet.on_step = look;
        fleet.unplug(1);
        fleet.run(kFaultAllowance - Fleet::kStep);
        EXPECT_EQ(chosen, 1U);
    });
}

TEST(Judge, callers_notice_a_crash_on_a_host_whose_writes_are_dated_ahead) {
    for_each_seed(3, [](std::uint64_t seed) {
        Fleet fleet(seed);
        while (fleet.size() < 3) fleet.grow();
        std::size_t chosen = 0;
        fleet.on_step = [&] { chosen = fleet.host(0).daemon->choose("web").size(); };
        fleet.run(10s);
        const std::size_t all = chosen;
        // Host 1 can ask only one other clock, so it cannot tell that its own is wrong.
        fleet.links().add({Links::Fault::Kind::cut, {1}, {2}});
        fleet.kill_daemon(1);
        fleet.set_clock(1, 1h);
        fleet.start_daemon(1);
        fleet.run(30s);
        EXPECT_EQ(chosen, all);
        fleet.break_program(1, Service::web, Program::State::stopped);
        fleet.run(kHttpCheckAllowance);
        EXPECT_FALSE(fleet.world().state(0).refused_members().empty());
        EXPECT_EQ(chosen, all - 1);
        fleet.set_clock(1, 0s);
        fleet.run(10s);
        EXPECT_TRUE(fleet.world().has_equal_state());
    });
}

TEST(Judge, counts_a_page_for_which_nobody_was_needed) {
    for_each_seed(3, [](std::uint64_t seed) {
        EXPECT_EQ(scores_of(seed, Need::nobody, crash_and_wait).of(Score::needless), 1U);
    });
}

TEST(Judge, counts_what_is_undone_behind_the_back_of_its_writer) {
    const auto undo = [](Judge& judge) {
        judge.fleet.world().erase_state(1, "config/000001");
        judge.fleet.api(2)->maintain("standby", std::nullopt, [](const auto&) {});
    };
    for_each_seed(3, [&](std::uint64_t seed) {
        EXPECT_EQ(scores_of(seed, Need::nobody, undo).of(Score::lost), 2U);
    });
}

// A program that hangs keeps its connection and its process, so these checks cannot notice it.
TEST(Judge, counts_requests_and_outages_only_after_their_allowance) {
    for_each_seed(3, [](std::uint64_t seed) {
        const auto hang = [seed](Service service, Duration time) {
            return scores_of(seed, Need::person, [=](Judge& judge) {
                judge.fleet.break_program(0, service, Program::State::hanging);
                judge.fleet.run(time);
            });
        };
        EXPECT_EQ(hang(Service::api, 1s), Counts());
        // Eight callers send four requests a second, and every second one goes to that instance.
        EXPECT_EQ(hang(Service::api, 3s).of(Score::harmed), 32U);
        EXPECT_EQ(hang(Service::db, 179s), Counts());
        EXPECT_EQ(hang(Service::db, 200s).of(Score::missed), 20U);
    });
}

}  // namespace
}  // namespace grapevine::sim::year::judge_test
