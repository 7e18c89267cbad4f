#include "status/problems.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "control/limits.hpp"
#include "status/clerk.hpp"
#include "status/incident_log.hpp"
#include "status/incidents.hpp"
#include "status/retirement.hpp"
#include "support/seeds.hpp"

namespace grapevine::status::problems_test {
namespace {

using control::InstanceState;
using control::Severity;
using service::NoteKind;
using service::Presence;
using service::Status;
using Texts = std::vector<std::string>;

/// Host N is "hN", and host 1 is ours.
struct ProblemsTest : ::testing::Test {
    std::map<std::uint64_t, service::HostFacts> hosts;
    service::ExpectedServices expected;
    std::int64_t now_ms = 1000;
    service::OverlayTime time{{{}, {1'000'000}}};

    service::HostFacts& host(std::uint64_t number, const std::string& zone = "fra") {
        const service::HostFacts made{MemberId(number), fmt::format("h{}", number), {{"dc", zone}}};
        return hosts.try_emplace(number, made).first->second;
    }
    void set(std::uint64_t number, Presence presence) {
        host(number).presence = presence;
        host(number).is_up = presence <= Presence::suspect;
        host(number).is_seen_going = true;
    }
    service::InstanceFacts& add(std::uint64_t number, const std::string& service,
                                Status status = Status::passing) {
        return host(number).instances.emplace_back(
            service::InstanceFacts{.id = service, .service = service, .status = status});
    }
    void add(std::uint64_t number, const std::string& service, NoteKind kind,
             std::int64_t since_ms = 5) {
        const Status status = kind == NoteKind::drained ? Status::maintenance : Status::critical;
        add(number, service, status).note = {0, status, kind, since_ms, "why"};
    }
    Overview overview() {
        host(1);
        Overview made{MemberId(1), {}, expected, now_ms};
        for (const auto& [number, facts] : hosts) made.hosts.push_back(view_of(facts, time, "dc"));
        apply_dismissals(made.hosts);
        return made;
    }
    control::StatusView view() {
        control::StatusView found = find_problems(overview());
        Incidents().follow(now_ms, found);
        return found;
    }
    Texts texts() {
        Texts all;
        for (const control::ProblemView& problem : view().problems) {
            all.push_back(problem.text);
            for (const auto& consequence : problem.consequences)
                all.push_back("- " + consequence.text);
        }
        return all;
    }
    Outcome<Dismissed> dismiss(const std::string& wanted) {
        auto dismissed = status::dismiss(overview(), view(), wanted, 1'000'000);
        if (dismissed) host(1).bulletin.dismissals = dismissed->dismissals;
        return dismissed;
    }
};

TEST_F(ProblemsTest, what_a_dead_host_takes_with_it_stands_under_it) {
    add(1, "web");
    add(2, "web");
    add(2, "db");
    host(3);
    set(2, Presence::dead);
    EXPECT_EQ(texts(), (Texts{"h2 is dead", "- db has no available instance",
                              "- web has 1 of 2 instances"}));
    EXPECT_EQ(view().problems.at(0).severity, Severity::error);
}

TEST_F(ProblemsTest, drains_stops_starts_and_suspicions_are_no_problems) {
    add(1, "drained", NoteKind::drained);
    add(1, "stopped", NoteKind::stopped);
    add(1, "stopping", Status::maintenance);
    add(1, "starting", Status::starting);
    add(2, "left", NoteKind::failing);
    set(2, Presence::left);
    set(3, Presence::suspect);
    add(4, "of-drained-host", Status::maintenance);
    host(4).bulletin.drain = {"new disk", 9};
    EXPECT_EQ(texts(), Texts());
    EXPECT_EQ(view().drains, (std::vector<control::DrainView>{
                                 {"h1", "0000000000000001", "drained", "drained", "why", 5},
                                 {"h4", "0000000000000004", "", "", "new disk", 9}}));
}

TEST_F(ProblemsTest, a_crash_stays_when_its_host_stops) {
    add(2, "db", NoteKind::crashed);
    set(2, Presence::left);
    EXPECT_EQ(texts(), (Texts{"db crashed on h2", "- db has no available instance"}));
}

TEST_F(ProblemsTest, a_zone_in_which_nobody_answers_is_one_problem) {
    host(2);
    for (const std::uint64_t number : {3U, 4U, 5U}) host(number, "ams");
    set(3, Presence::dead);
    set(4, Presence::dead);
    EXPECT_EQ(texts(), Texts{"2 hosts are dead: h3, h4"});
    host(4).since = Instant(std::chrono::milliseconds(kTogetherMs + 1));
    EXPECT_EQ(texts(), (Texts{"h3 is dead", "h4 is dead"}));
    set(5, Presence::suspect);
    EXPECT_EQ(texts(), Texts{"zone ams is unreachable"});
    set(2, Presence::dead);
    EXPECT_EQ(texts(), Texts{"h1 reaches no other member"});
}

TEST_F(ProblemsTest, a_service_that_needs_more_is_short_unless_the_others_are_drained) {
    add(1, "web").needs = 2;
    EXPECT_EQ(texts(), Texts{"web has 1 of the 2 instances that it needs"});
    EXPECT_EQ(view().problems.at(0).since_ms, now_ms);
    add(2, "web", NoteKind::drained);
    EXPECT_EQ(texts(), Texts());
    hosts.erase(2);
    add(2, "web", NoteKind::failing);
    EXPECT_EQ(texts(), (Texts{"web fails its checks on h2",
                              "- web has 1 of the 2 instances that it needs"}));
}

TEST_F(ProblemsTest, a_thousand_hosts_with_one_condition_are_one_problem_with_the_oldest_details) {
    for (std::uint64_t number = 1; number <= 1000; ++number) {
        host(number).bulletin.conditions = {{control::ConditionKind::disk_failing,
                                             {},
                                             "full",
                                             "free it",
                                             2000 - static_cast<std::int64_t>(number)}};
    }
    ASSERT_EQ(texts(), Texts{"disk_failing on 1000 hosts"});
    const control::ProblemView problem = view().problems.at(0);
    EXPECT_EQ(problem.count, 1000U);
    EXPECT_EQ(problem.details.size(), kProblemDetailsMax);
    EXPECT_EQ(problem.since_ms, 1000);
}

TEST_F(ProblemsTest, one_consequence_more_than_the_limit_is_counted) {
    for (std::size_t index = 0; index <= kProblemDetailsMax; ++index)
        add(2, fmt::format("s{}", index));
    set(2, Presence::dead);
    const auto consequences = view().problems.at(0).consequences;
    ASSERT_EQ(consequences.size(), kProblemDetailsMax);
    EXPECT_EQ(consequences.back().text, "2 more services are affected");
}

TEST_F(ProblemsTest, the_conditions_of_a_dead_host_are_not_listed_and_a_wrong_clock_is_one_cause) {
    host(1).bulletin.conditions = {{control::ConditionKind::clock_differs, {}, "", ""}};
    host(2).bulletin.conditions = {{control::ConditionKind::clock_wrong, {}, "", ""}};
    host(3).bulletin.conditions = {{control::ConditionKind::map_full, {}, "", ""}};
    set(3, Presence::dead);
    EXPECT_EQ(texts(), (Texts{"clock_wrong on h2", "- clock_differs on h1", "h3 is dead"}));
}

TEST_F(ProblemsTest, a_template_that_was_held_long_before_a_shortage_is_a_problem_of_its_own) {
    constexpr std::int64_t kHeldMs = 500;
    add(2, "db").needs = 2;
    host(1).bulletin.conditions = {{control::ConditionKind::template_held, {}, "", "", kHeldMs}};
    const auto problems_if_changed_at = [&](std::int64_t at_ms) {
        return find_problems(overview(), [&](const std::string&) { return at_ms; }).problems.size();
    };
    EXPECT_EQ(problems_if_changed_at(0), 1U);
    EXPECT_EQ(problems_if_changed_at(kHeldMs + kTogetherMs), 1U);
    EXPECT_EQ(problems_if_changed_at(kHeldMs + kTogetherMs + 1), 2U);
}

TEST_F(ProblemsTest, a_dismissal_ends_a_death_but_not_the_next_one) {
    add(2, "db");
    set(2, Presence::dead);
    EXPECT_EQ(dismiss("h2").value().ids, Texts{"member:h2"});
    EXPECT_EQ(texts(), Texts());
    host(2).since = Instant(std::chrono::minutes(1));
    EXPECT_EQ(view().problems.size(), 1U);
}

TEST_F(ProblemsTest, a_dismissal_ends_a_crash_but_not_the_next_one) {
    add(2, "db", NoteKind::crashed);
    EXPECT_EQ(dismiss("db").value().ids, Texts{"crashed:db"});
    EXPECT_EQ(diagnose(overview(), "db").instances.at(0).state, InstanceState::stopped);
    hosts.erase(2);
    add(2, "db", NoteKind::crashed, 6);
    EXPECT_EQ(texts(), (Texts{"db crashed on h2", "- db has no available instance"}));
}

TEST_F(ProblemsTest, what_goes_on_or_does_not_exist_cannot_be_dismissed) {
    add(2, "web", NoteKind::failing);
    add(2, "payments", NoteKind::crashed);
    EXPECT_EQ(dismiss("web").error().code, Refusal::Code::conflict);
    EXPECT_EQ(dismiss("h2").error().code, Refusal::Code::not_found);
    EXPECT_EQ(dismiss("").error().code, Refusal::Code::not_found);
    EXPECT_EQ(dismiss("crashed:paymens").error().cure, "did you mean crashed:payments?");
}

TEST_F(ProblemsTest, one_member_more_than_a_host_can_dismiss_is_refused) {
    for (std::uint64_t number = 2; number <= kDismissalsMax + 2; ++number)
        set(number, Presence::dead);
    EXPECT_EQ(dismiss("isolated").error().code, Refusal::Code::over_limit);
    hosts.erase(2);
    EXPECT_TRUE(dismiss("isolated"));
    EXPECT_EQ(texts(), Texts());
}

TEST_F(ProblemsTest, a_host_that_was_installed_again_has_returned) {
    add(2, "db");
    set(2, Presence::dead);
    host(3).name = "h2";
    EXPECT_EQ(texts(), (Texts{"h2 is dead", "- db has no available instance"})) << "a namesake";
    host(2).is_replaced = true;
    EXPECT_EQ(texts(), Texts());

    const auto to_publish = [&] {
        return dismissals_of_replaced({view_of(host(1), time, ""), view_of(host(2), time, "")});
    };
    host(1).bulletin.dismissals = to_publish();
    EXPECT_TRUE(to_publish().empty());
    host(2).is_replaced = false;
    EXPECT_EQ(texts(), Texts()) << "on a host that did not see it";
}

TEST_F(ProblemsTest, a_name_in_a_cure_is_one_word_of_the_shell) {
    host(2).name = "it's; ls";
    set(2, Presence::dead);
    EXPECT_TRUE(view().problems.at(0).cure.ends_with(R"(retire --host 'it'\''s; ls')"));
}

// -- Over time --

/// Host 9 keeps us company.
struct IncidentsTest : ProblemsTest {
    Incidents incidents;
    Clerk clerk;
    control::StatusView shown;
    Texts pages;  ///< "+" when an alert begins, "-" when it ends.
    std::set<std::string> firing;
    std::string read;

    IncidentsTest() {
        now_ms = time.ms_of({});
        host(9);
    }
    [[nodiscard]] Instant now() const {
        return Instant(std::chrono::milliseconds(now_ms - time.ms_of({})));
    }
    void apply(const service::EntryWrites& writes) {
        for (const auto& [name, content] : writes) {
            expected.erase(name.id);
            if (name.kind == service::EntryKind::retirement) {
                service::HostFacts& gone = host(name.host.value());
                gone.has_retirement = gone.is_retired = content.has_value();
                if (content) gone.presence = Presence::forgotten;
            } else if (content) {
                expected[name.id] = service::decode_expected(*content).value();
            }
        }
    }
    void pass(int seconds) {
        for (; seconds > 0; --seconds, now_ms += 1000) {
            shown = find_problems(overview());
            apply(clerk.follow(overview(), shown, {{read, now_ms}}));
            incidents.follow(now_ms, shown);
            std::set<std::string> next;
            for (const control::ProblemView& problem : shown.problems) {
                for (const control::Alert& alert : problem.alerts)
                    next.insert(fmt::format("{} {}", to_string(alert.kind), problem.id));
            }
            for (const std::string& alert : next) {
                if (firing.erase(alert) == 0) pages.push_back("+" + alert);
            }
            for (const std::string& alert : std::exchange(firing, next))
                pages.push_back("-" + alert);
        }
    }
    void kill(std::uint64_t number) {
        set(number, Presence::dead);
        host(number).since = now();
    }
    Outcome<RetirementPlan> retire(const Texts& patterns) {
        auto plan = plan_retirement(overview(), {patterns});
        if (plan) apply(plan->writes);
        return plan;
    }
};

TEST_F(IncidentsTest, an_alarm_outlasts_the_last_instance_until_the_service_is_retired) {
    add(2, "web").needs = 2;
    pass(200);
    host(2).instances.clear();
    pass(1000);
    EXPECT_EQ(pages, Texts{"+service_short short:web"});
    EXPECT_EQ(retire({"w*"}).value().view.services, Texts{"web"});
    pass(1000);
    EXPECT_EQ(pages, (Texts{"+service_short short:web", "-service_short short:web"}));
    EXPECT_TRUE(expected.empty());
}

TEST_F(IncidentsTest, a_service_that_was_stopped_is_down_only_while_it_is_read) {
    add(2, "web");
    add(2, "job");
    pass(1);
    read = "web";
    host(2).instances.clear();
    pass(1000);
    EXPECT_EQ(pages, Texts{"+service_down short:web"});
    read.clear();
    pass(400);
    EXPECT_TRUE(shown.problems.empty() && expected.empty());
}

TEST_F(IncidentsTest, a_crash_loop_is_one_page) {
    for (int round = 0; round < 30; ++round) {
        for (const NoteKind kind : {NoteKind::crashed, NoteKind::starting, NoteKind::flapping}) {
            host(2).instances.clear();
            add(2, "db", kind, now_ms);
            pass(4);
            ASSERT_EQ(shown.problems.size(), 1U);
        }
    }
    EXPECT_EQ(pages, Texts{"+service_down crashed:db"});
}

TEST_F(IncidentsTest, after_a_restart_of_the_daemon_the_alerts_go_on_at_once) {
    add(2, "db", Status::starting);
    kill(4);
    incidents.resume(now_ms, "crashed:db", "db", 5, Severity::error);
    incidents.resume(now_ms, "member:h3", "", now_ms, Severity::warning);
    pass(1);
    EXPECT_EQ(pages, (Texts{"+member_dead member:h3", "+service_down crashed:db"}));
}

TEST_F(IncidentsTest, a_host_that_returns_later_does_not_take_over_a_resumed_outage) {
    add(2, "db", NoteKind::crashed);
    add(4, "db");
    kill(4);
    incidents.resume(now_ms, "crashed:db", "db", 5, Severity::error);
    pass(4);
    set(4, Presence::alive);
    host(4).instances.clear();
    pass(90);
    EXPECT_EQ(pages, Texts{"+service_down crashed:db"});
}

TEST_F(IncidentsTest, short_outages_in_a_row_are_one_page) {
    for (int round = 0; round < 5; ++round) {
        add(2, "db", NoteKind::crashed, now_ms);
        pass(45);
        host(2).instances.clear();
        add(2, "db");
        pass(16);
        host(2).instances.clear();
    }
    EXPECT_EQ(pages, Texts{"+service_down crashed:db"});
}

TEST_F(IncidentsTest, a_service_does_not_page_as_down_while_its_reserve_works) {
    add(2, "db");
    kill(2);
    host(9).bulletin.conditions = {{control::ConditionKind::reserve_in_use, {}, "", ""}};
    host(9).bulletin.conditions.front().subject = "db";
    pass(400);
    EXPECT_EQ(pages, Texts{"+member_dead member:h2"});
    host(9).bulletin.conditions.clear();
    pass(62);
    EXPECT_EQ(pages.back(), "+service_down member:h2");
}

TEST_F(IncidentsTest, a_reserve_counts_for_each_problem_that_has_taken_an_instance) {
    add(2, "db");
    add(3, "db");
    kill(2);
    pass(400);
    kill(3);
    host(9).bulletin.conditions = {{control::ConditionKind::reserve_in_use, {}, "", ""}};
    host(9).bulletin.conditions.front().subject = "db";
    pass(400);
    EXPECT_EQ(pages, (Texts{"+member_dead member:h2", "+member_dead member:h3"}));
    const control::ProblemView last = view().problems.at(1);
    EXPECT_EQ(last.severity, control::Severity::warning);
    EXPECT_EQ(last.consequences.at(0).text, "db is served by instances whose daemon is silent");
}

TEST_F(IncidentsTest, the_history_has_no_outage_while_the_reserve_works) {
    History history("demo", {});
    IncidentLog log(history);
    const auto entries_in = [&](std::int64_t time_ms) {
        const std::size_t at_once = log.follow(now_ms, view()).size();
        return at_once + log.follow(now_ms += time_ms, view()).size();
    };
    add(2, "db");
    kill(2);
    EXPECT_EQ(entries_in(10'000), 0U);
    host(9).bulletin.conditions = {{control::ConditionKind::reserve_in_use, {}, "", ""}};
    host(9).bulletin.conditions.front().subject = "db";
    EXPECT_EQ(entries_in(IncidentLog::kReserveNewsMs), 0U);
    host(9).bulletin.conditions.clear();
    EXPECT_EQ(entries_in(IncidentLog::kReserveNewsMs), 1U);
    set(2, Presence::alive);
    EXPECT_EQ(entries_in(0), 1U);
    kill(2);
    EXPECT_EQ(entries_in(IncidentLog::kOutageMinMs), 0U);
    set(2, Presence::alive);
    EXPECT_EQ(entries_in(0), 2U);
}

TEST_F(IncidentsTest, of_a_replaced_host_only_the_services_that_served_are_missed) {
    add(2, "db");
    add(2, "standby", NoteKind::drained);
    kill(2);
    host(2).is_replaced = true;
    pass(100);
    EXPECT_EQ(pages, Texts{"+service_down short:db"});
}

TEST_F(IncidentsTest, a_shortage_names_the_ephemeral_hosts_that_are_gone) {
    add(2, "web").needs = 1;
    host(2).is_ephemeral = true;
    set(2, Presence::left);
    EXPECT_TRUE(view().problems.at(0).reason.ends_with("are gone: h2"));
}

TEST_F(IncidentsTest, a_reboot_is_no_page_and_a_rack_is_one_until_its_last_host_is_back) {
    for (const std::uint64_t number : {1U, 2U, 3U, 4U}) add(number, "web");
    kill(2);
    pass(240);
    set(2, Presence::alive);
    pass(100);
    for (const std::uint64_t number : {4U, 2U, 3U}) {
        kill(number);
        pass(2);
    }
    for (const std::uint64_t number : {2U, 3U, 4U}) {
        pass(400);
        EXPECT_EQ(pages, Texts{"+member_dead member:h2"});
        set(number, Presence::alive);
    }
    pass(11);
    EXPECT_TRUE(shown.problems.empty());
}

TEST_F(IncidentsTest, an_ephemeral_host_retires_by_itself_unless_we_are_alone) {
    host(2).is_ephemeral = true;
    set(2, Presence::left);
    kill(9);
    pass(400);
    EXPECT_FALSE(host(2).is_retired);
    set(9, Presence::alive);
    pass(1);
    EXPECT_TRUE(host(2).is_retired);
}

TEST_F(IncidentsTest, a_held_template_does_not_join_two_outages) {
    add(2, "db").needs = 1;
    add(3, "web").needs = 1;
    pass(10);
    host(2).instances.clear();
    pass(200);
    // The renderer is ahead of this host, so at first only db can be the cause.
    host(9).bulletin.conditions = {{control::ConditionKind::template_held, {}, "", "", now_ms}};
    pass(1);
    kill(3);
    pass(200);
    EXPECT_EQ(pages, (Texts{"+service_down short:db", "+service_down member:h3"}));
    ASSERT_EQ(shown.problems.size(), 2U);
    EXPECT_EQ(shown.problems.at(0).absorbed, Texts());
    EXPECT_EQ(shown.problems.at(1).absorbed, Texts{"condition:template_held"});
}

TEST_F(IncidentsTest, a_retirement_names_the_hosts_of_one_name_once) {
    host(3).name = host(2).name;
    kill(2);
    kill(3);
    EXPECT_EQ(retire({"h2"}).value().view.hosts, Texts{"h2"});
    EXPECT_TRUE(host(2).is_retired && host(3).is_retired);
}

TEST_F(IncidentsTest, a_retirement_ends_when_its_host_is_alive_and_not_while_it_is_suspect) {
    kill(2);
    ASSERT_TRUE(retire({"h2"}));
    host(2).is_retired = false;
    set(2, Presence::suspect);
    pass(400);
    EXPECT_TRUE(host(2).has_retirement);
    set(2, Presence::alive);
    pass(400);
    EXPECT_FALSE(host(2).has_retirement);
}

TEST_F(IncidentsTest, a_retirement_skips_what_runs_and_a_typo_retires_nothing) {
    add(1, "web");
    kill(2);
    EXPECT_EQ(retire({"h2", "h22"}).error().code, Refusal::Code::not_found);
    EXPECT_EQ(retire({"web"}).error().code, Refusal::Code::conflict);
    EXPECT_EQ(retire({"h9"}).error().code, Refusal::Code::conflict);
    const control::RetiredView done = retire({"h*"}).value().view;
    EXPECT_EQ(done.hosts, Texts{"h2"});
    EXPECT_EQ(done.skipped.size(), 2U);
    EXPECT_EQ(texts(), Texts());
}

TEST_F(IncidentsTest, one_vanished_service_more_than_the_limit_is_forgotten) {
    for (std::size_t index = 0; index <= kVanishedServicesMax; ++index)
        add(2, std::to_string(index));
    pass(1);
    host(2).instances.clear();
    pass(1);
    EXPECT_EQ(clerk.absent().size(), kVanishedServicesMax);
}

TEST_F(IncidentsTest, an_unasked_loss_of_an_instance_never_improves_the_verdict) {
    const auto lack = [&] {
        pass(2);
        const auto verdict = diagnose(overview(), "web").tally.verdict;
        return verdict == control::ServiceVerdict::down      ? 2
               : verdict == control::ServiceVerdict::too_few ? 1
                                                             : 0;
    };
    grapevine::testing::for_each_seed(300, [&](std::uint64_t seed) {
        Random random(seed);
        hosts.clear();
        expected.clear();
        clerk = {};
        host(9);
        for (std::uint64_t number = 2; number < 6; ++number) {
            add(number, "web", static_cast<Status>(random.below(6))).needs =
                static_cast<std::uint32_t>(random.below(4) * (seed % 2));
            host(number).instances.back().since = now();
        }
        for (int step = 0, before = lack(); step < 12; ++step) {
            const std::uint64_t number = 2 + random.below(4);
            auto& instances = host(number).instances;
            if (instances.empty() || !host(number).is_up) continue;
            const std::uint64_t how = random.below(4);
            if (how == 0) kill(number);
            if (how == 1) set(number, Presence::stopped);
            if (how == 2)
                instances.back().note = {0, Status::critical, NoteKind::crashed, now_ms, ""};
            if (how == 3) {
                instances.clear();
                clerk.note_expiry("web");
            }
            const int after = lack();
            ASSERT_GE(after, std::exchange(before, after)) << "step " << step << ", loss " << how;
        }
    });
}

}  // namespace
}  // namespace grapevine::status::problems_test
