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

// A registration is published while the disk writes, so callers get it until the disk refuses it.
TEST(Judge, owes_no_list_to_a_process_whose_registration_a_full_disk_has_refused) {
    std::size_t listed_before_refusal = 0;
    const auto restart_on_a_full_disk = [&](Judge& judge) {
        Fleet& fleet = judge.fleet;
        const auto listed = [&] { return fleet.host(1).daemon->choose("db").size(); };
        fleet.break_program(0, Service::db, Program::State::stopped);
        fleet.run(1s);
        fleet.fill_disk(0);
        fleet.host(0).computer.disk_delay = 4s;
        fleet.start_program(0, Service::db);
        fleet.run(Fleet::kStep);
        fleet.host(0).computer.disk_delay = 0s;
        listed_before_refusal += listed();
        fleet.run(200s);
        EXPECT_EQ(listed(), 0U);
    };
    for_each_seed(5, [&](std::uint64_t seed) {
        EXPECT_EQ(scores_of(seed, Need::person, restart_on_a_full_disk), Counts());
    });
    EXPECT_GT(listed_before_refusal, 0U);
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

/// Four hosts within an episode. Host 0 has the only db, and host 3 only callers.
struct Scene : Judge {
    explicit Scene(Faults faults) : Judge(1) {
        while (fleet.size() < 4) fleet.grow();
        fleet.run(15s);
        card.verdict = {};
        card.begin("test", faults);
        pager.begin(Need::person);
    }
    [[nodiscard]] std::uint64_t count(Score score) const { return card.verdict.total.of(score); }
    [[nodiscard]] std::uint64_t count(Excuse excuse) const {
        return card.verdict.excused_as(excuse);
    }
    /// Takes a working instance of host 0 from the lists, as a bug would.
    void hide(Service service) {
        fleet.api(0)->maintain(name_of(service), control::Maintenance{"bug"}, [](const auto&) {});
    }
    void restart_daemons(HostIndex first, HostIndex last) {
        for (HostIndex host = first; host <= last; ++host) {
            fleet.kill_daemon(host);
            fleet.start_daemon(host);
        }
    }
};

TEST(Judge, a_list_stays_wrong_while_every_second_request_is_served) {
    Scene scene(Faults::overlapping);
    scene.fleet.break_program(0, Service::api, Program::State::hanging);
    scene.fleet.run(kEndAllowance + Fleet::kStep + 5s);
    EXPECT_EQ(scene.count(Score::harmed), 0U);
    EXPECT_GT(scene.count(Excuse::brief), 0U);
    scene.fleet.run(Fleet::kStep);
    EXPECT_EQ(scene.count(Score::harmed), 88U);
    EXPECT_EQ(scene.count(Excuse::brief), 0U);
}

TEST(Judge, no_request_is_brief_after_a_drain_or_to_a_program_that_its_check_tells_apart) {
    for (const auto fault : {&Program::is_drain_confirmed, &Program::has_stranger}) {
        Scene scene(Faults::overlapping);
        Program& program = *scene.fleet.program(1, Service::web);
        program.state = Program::State::stopped;
        program.*fault = true;
        scene.fleet.run(2 * Fleet::kStep);
        EXPECT_GT(scene.count(Score::misrouted), 0U);
        EXPECT_EQ(scene.count(Excuse::brief), 0U);
    }
}

TEST(Judge, an_instance_that_was_out_of_reach_is_owed_once_its_daemon_is_heard) {
    Scene scene(Faults::overlapping);
    const Links::Number cable = scene.fleet.unplug(0);
    scene.fleet.run(20s);
    scene.hide(Service::db);
    scene.fleet.kill_daemon(0);
    scene.fleet.links().remove(cable);
    scene.fleet.run(15s);
    EXPECT_GT(scene.count(Excuse::unreported), 0U);
    EXPECT_EQ(scene.count(Score::harmed), 0U);
    scene.fleet.start_daemon(0);
    scene.fleet.run(15s);
    EXPECT_GT(scene.count(Score::harmed), 0U);
}

TEST(Judge, a_report_gets_three_seconds_to_cross_a_link_that_has_returned) {
    Scene scene(Faults::overlapping);
    Sight sight(scene.fleet, 3);
    scene.fleet.on_step = [&] { sight.step(/*is_informed=*/true); };
    scene.fleet.run(5s);
    const Links::Number cable = scene.fleet.unplug(0);
    scene.fleet.run(1s);
    scene.fleet.links().remove(cable);
    scene.fleet.run(3s);
    EXPECT_FALSE(sight.is_reported(*scene.fleet.program(0, Service::db)));
    scene.fleet.run(Fleet::kStep);
    EXPECT_TRUE(sight.is_reported(*scene.fleet.program(0, Service::db)));
}

TEST(Judge, a_restarted_daemon_gets_the_time_of_the_check_again) {
    Scene scene(Faults::overlapping);
    Sight sight(scene.fleet, 3);
    sight.step(/*is_informed=*/true);
    scene.fleet.break_program(0, Service::web, Program::State::stopped);
    scene.fleet.break_program(0, Service::db, Program::State::stopped);
    scene.fleet.run(10s);
    const Moment start = scene.fleet.world().now();
    scene.restart_daemons(0, 0);
    scene.fleet.run(Fleet::kStep);
    sight.step(/*is_informed=*/true);
    EXPECT_EQ(sight.excused_until(0, *scene.fleet.program(0, Service::web)), start + 7s);
    EXPECT_EQ(sight.excused_until(0, *scene.fleet.program(0, Service::db)), start + 1s);
}

TEST(Judge, an_instance_that_flaps_is_owed_three_seconds_after_its_recovery) {
    Scene scene(Faults::single);
    scene.fleet.break_program(0, Service::db, Program::State::sick);
    scene.hide(Service::db);
    scene.fleet.run(4s);
    scene.fleet.mend_program(0, Service::db);
    scene.fleet.run(3s);
    EXPECT_EQ(scene.count(Score::harmed), 0U);
    scene.fleet.run(Fleet::kStep);
    EXPECT_EQ(scene.count(Score::harmed), 8U);
}

TEST(Judge, a_lookup_waits_for_a_restart_only_until_its_timeout) {
    Scene scene(Faults::single);
    scene.fleet.host(3).is_restarting = true;
    scene.fleet.kill_daemon(3);
    scene.fleet.run(1500ms);
    EXPECT_EQ(scene.count(Score::harmed), 0U);
    scene.fleet.run(Fleet::kStep);
    EXPECT_EQ(scene.count(Score::harmed), kServices.size());
    EXPECT_EQ(scene.count(Excuse::unanswered), 0U);
}

TEST(Judge, counts_a_list_that_lacks_an_instance_two_minutes_after_the_repair) {
    for (const Duration time : {119s, 121s}) {
        Scene scene(Faults::overlapping);
        const auto hide_for_a_time = [&](Judge& judge) {
            scene.hide(Service::web);
            judge.fleet.world().at(judge.fleet.world().now() + time, [&scene] {
                scene.fleet.api(0)->maintain("web", std::nullopt, [](const auto&) {});
            });
        };
        scene.play({"test", Need::person, hide_for_a_time, Faults::overlapping});
        EXPECT_EQ(scene.count(Score::harmed), time > 2min ? 1U : 0U);
    }
}

TEST(Judge, a_blocked_port_is_excused_but_status_must_show_it_within_90_seconds) {
    for (const bool is_seen : {true, false}) {
        Scene scene(Faults::single);
        for (HostIndex host = 0; !is_seen && host < 4; ++host) {
            scene.fleet.host(host).computer.connect = [](const std::string&, std::uint64_t) {
                return service::PortAnswer::accepts;
            };
        }
        scene.fleet.block_port(1, Service::web);
        scene.fleet.run(90s);
        EXPECT_GT(scene.count(Excuse::blocked), 0U);
        EXPECT_TRUE(scene.card.verdict.is_ok());
        scene.fleet.run(Pager::kScrapePause);
        EXPECT_EQ(scene.count(Score::missed), is_seen ? 0U : 5U);
    }
}

TEST(Judge, a_page_is_owed_once_a_witness_has_run_for_three_minutes) {
    Scene scene(Faults::overlapping);
    scene.fleet.break_program(0, Service::db, Program::State::hanging);
    scene.fleet.run(20s);
    scene.restart_daemons(0, 3);
    scene.fleet.run(20s);
    scene.restart_daemons(1, 3);
    scene.fleet.run(160s);
    EXPECT_EQ(scene.count(Score::missed), 0U);
    scene.fleet.run(15s);
    EXPECT_GT(scene.count(Score::missed), 0U);
}

TEST(Judge, a_page_for_a_shortage_is_owed_once_a_daemon_has_run_for_five_minutes) {
    Scene scene(Faults::overlapping);
    // Its daemon is not told, so no alert comes.
    scene.fleet.program(1, Service::cache)->is_drained = true;
    scene.fleet.run(20s);
    scene.restart_daemons(0, 3);
    scene.fleet.run(20s);
    scene.restart_daemons(1, 3);
    scene.fleet.run(280s);
    EXPECT_GT(scene.count(Excuse::unwatched), 0U);
    EXPECT_EQ(scene.count(Score::missed), 0U);
    scene.fleet.run(2 * Pager::kScrapePause);
    EXPECT_GT(scene.count(Score::missed), 0U);
}

TEST(Judge, a_page_may_repeat_after_its_witness_was_away_only_while_faults_overlap) {
    for (const Faults faults : {Faults::single, Faults::overlapping}) {
        Scene scene(faults);
        scene.fleet.links().add({Links::Fault::Kind::cut, {3}, {0}});
        scene.fleet.run(100s);
        scene.fleet.kill_daemon(3);
        scene.fleet.run(60s);
        scene.fleet.start_daemon(3);
        scene.fleet.run(100s);
        EXPECT_EQ(scene.count(Score::needless), faults == Faults::single ? 1U : 0U);
        EXPECT_EQ(scene.count(Excuse::repeated), faults == Faults::single ? 0U : 1U);
    }
}

TEST(Judge, only_the_recent_absence_of_a_witness_explains_the_end_of_an_alert) {
    Scene scene(Faults::overlapping);
    Witnesses witnesses(scene.fleet, scene.callers);
    scene.fleet.on_step = [&] {
        scene.callers.step();
        witnesses.step();
    };
    const auto is_explained_by_restart = [&](HostIndex first, HostIndex last) {
        scene.fleet.run(10s);
        scene.restart_daemons(first, last);
        scene.fleet.run(Fleet::kStep + 8s);
        EXPECT_FALSE(witnesses.were_away(Service::db, 8s - Fleet::kStep));
        return witnesses.were_away(Service::db, 8s);
    };
    scene.fleet.links().add({Links::Fault::Kind::cut, {3}, {0}});
    EXPECT_FALSE(is_explained_by_restart(2, 2));
    EXPECT_TRUE(is_explained_by_restart(3, 3));
    EXPECT_TRUE(witnesses.were_all_away({"host-4"}, 8s));
    EXPECT_FALSE(witnesses.were_all_away({"host-3", "host-4"}, 8s));
    // Now every daemon can see the outage.
    scene.fleet.break_program(0, Service::db, Program::State::stopped);
    EXPECT_FALSE(is_explained_by_restart(1, 3));
    EXPECT_TRUE(is_explained_by_restart(0, 3));
}

}  // namespace
}  // namespace grapevine::sim::year::judge_test
