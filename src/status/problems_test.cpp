#include "status/problems.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "control/limits.hpp"
#include "status/alerts.hpp"
#include "status/census.hpp"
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
    std::set<std::string> proven;  ///< The services whose lost instances are.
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
    /// As a daemon makes it.
    Overview overview() {
        Census census(MemberId(1), "dc");
        for (host(1); const auto& [number, facts] : hosts) census.take(facts);
        std::vector<service::HostFacts> listed;
        for (const auto& [number, facts] : hosts) {
            if (census.listed().contains(facts.id)) listed.push_back(Census::without_calm(facts));
        }
        Overview made = overview_of(listed);
        made.calm = census.calm(time);
        return made;
    }
    /// Nothing counts as calm in it.
    Overview plain_overview() {
        std::vector<service::HostFacts> all;
        all.reserve(hosts.size() + 1);
        for (host(1); const auto& [number, facts] : hosts) all.push_back(facts);
        return overview_of(all);
    }
    [[nodiscard]] Overview overview_of(const std::vector<service::HostFacts>& listed) const {
        Overview made{MemberId(1), {}, expected, now_ms};
        for (const service::HostFacts& facts : listed)
            made.hosts.push_back(view_of(facts, time, "dc"));
        apply_dismissals(made.hosts);
        for (HostView& each : made.hosts) {
            for (InstanceView& instance : each.instances)
                instance.is_proven = proven.contains(instance.service);
        }
        return made;
    }
    control::StatusView view() {
        const Tallies tallies = tally_services(overview());
        control::StatusView found = find_problems(overview(), tallies);
        EXPECT_EQ(found, find_problems(plain_overview(), tally_services(plain_overview())));
        Incidents().follow(now_ms, tallies, false, found);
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

TEST_F(ProblemsTest, a_blocked_port_degrades_its_service_and_explains_the_testimony) {
    add(2, "web");
    host(3).bulletin.conditions = {{control::ConditionKind::port_unreachable,
                                    {"demo", "web"},
                                    "port 80 is silent",
                                    "open it"}};
    EXPECT_EQ(view().services.at(0).verdict, control::ServiceVerdict::degraded);
    EXPECT_EQ(texts(), Texts{"port_unreachable on h3: web"});
    host(3).bulletin.testimonies.push_back({.service = "web"});
    host(3).bulletin.testimonies[0].cause = service::Testimony::Cause::unreachable;
    EXPECT_EQ(texts(),
              (Texts{"callers on h3 reach no instance of web", "- port_unreachable on h3: web"}));
    EXPECT_TRUE(view().problems.at(0).reason.ends_with("; port 80 is silent"));
}

TEST_F(ProblemsTest, a_listener_on_loopback_degrades_its_service_and_explains_its_failing_check) {
    add(2, "web").id = "web-1";
    host(2).bulletin.conditions = {
        {control::ConditionKind::service_on_loopback, {"demo", "web-1"}, "on loopback", "move it"}};
    EXPECT_EQ(view().services.at(0).verdict, control::ServiceVerdict::degraded);
    host(2).instances[0].status = Status::critical;
    ASSERT_EQ(view().problems.size(), 1U);
    EXPECT_TRUE(view().problems[0].reason.ends_with("; on loopback"));
    EXPECT_TRUE(view().problems[0].cure.starts_with("move it; "));
}

TEST_F(ProblemsTest,
       a_host_that_is_off_is_named_during_its_maintenance_and_in_the_outage_after_it) {
    expected["db"].needs = 1;
    set(2, Presence::left);
    host(2).is_expected_back = true;
    host(2).bulletin.drain = service::Bulletin::HostDrain{.reason = "kernel"};
    host(2).bulletin.windows = {{0, 2000, "db", "kernel"}};
    EXPECT_EQ(texts(), Texts());
    EXPECT_EQ(view().drains.size(), 1U);
    now_ms = 2000;
    EXPECT_TRUE(view().drains.empty());
    EXPECT_TRUE(view().problems.at(0).reason.ends_with("have not returned: h2"));
}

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

TEST_F(ProblemsTest, a_host_that_is_cut_off_and_keeps_its_members_offers_no_dismissal) {
    host(2);
    host(3);
    Overview cut_off = overview();
    cut_off.is_cut_off = true;
    cut_off.calm.first_names = {"h2", "h3"};
    const control::ProblemView problem = find_problems(cut_off, {}).problems.at(0);
    EXPECT_EQ(problem.reason, "h2, h3 do not answer");
    EXPECT_FALSE(problem.is_dismissable || problem.cure.contains("dismiss"));
}

TEST_F(ProblemsTest, an_isolation_does_not_begin_with_an_earlier_death) {
    host(2);
    host(3);
    set(4, Presence::dead);
    Overview cut_off = overview();
    cut_off.is_cut_off = true;
    EXPECT_EQ(find_problems(cut_off, {}).problems.at(0).since_ms, 0) << "Incidents dates it";
    for (const std::uint64_t number : {2U, 3U}) {
        set(number, Presence::dead);
        host(number).since = Instant(std::chrono::minutes(4));
    }
    const control::StatusView alone = find_problems(overview(), {});
    EXPECT_EQ(alone.problems.at(0).since_ms, time.ms_of(host(2).since));
}

TEST_F(ProblemsTest, a_refused_host_calls_no_member_dead) {
    host(1).bulletin.conditions.emplace_back(control::ConditionKind::not_admitted,
                                             control::ConditionPlace{}, "evicted", "join again");
    set(2, Presence::dead);
    const Texts alone = texts();
    EXPECT_EQ(alone, (Texts{"not_admitted on h1", "h1 is refused by the members"}));
    EXPECT_EQ(view().problems.at(1).cure, "join again");
    EXPECT_FALSE(view().problems.at(1).is_dismissable);
    host(3);  // Hosts that are refused together reach each other.
    EXPECT_EQ(texts(), alone);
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
        return find_problems(overview(), tally_services(overview()),
                             [&](const std::string&) { return at_ms; })
            .problems.size();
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

TEST_F(ProblemsTest, the_cure_of_a_crash_also_retires_a_service_that_would_stay_expected) {
    add(2, "db", NoteKind::crashed);
    EXPECT_TRUE(view().problems.at(0).cure.ends_with(": grapevine dismiss crashed:db"));
    host(2).instances.back().needs = 1;
    EXPECT_TRUE(view().problems.at(0).cure.ends_with(
        ": grapevine dismiss crashed:db && grapevine retire --service db"));
    add(3, "db");
    EXPECT_TRUE(view().problems.at(0).cure.ends_with(": grapevine dismiss crashed:db"));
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
    Alerts alerts{time};
    Incidents incidents;
    Clerk clerk;
    control::StatusView shown;
    Texts pages;  ///< "+" when an alert begins, "-" when it ends.
    std::set<std::string> firing;
    bool is_catching_up = false;

    IncidentsTest() {
        now_ms = time.ms_of({});
        host(9);
        alerts.start(now() - kDownTime, {});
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
                if (content) gone.is_expected_back = false;
                if (content) gone.presence = Presence::forgotten;
            } else if (content) {
                expected[name.id] = service::decode_expected(*content).value();
            }
        }
    }
    void pass(int seconds) {
        for (; seconds > 0; --seconds, now_ms += 1000) {
            const Overview all = overview();
            const Tallies tallies = tally_services(all);
            shown = find_problems(all, tallies);
            apply(clerk.follow(all, shown));
            alerts.follow(now(), tallies, is_catching_up, shown);
            incidents.follow(now_ms, tallies, is_catching_up, shown);
            alerts.check_invariants();
            incidents.check_invariants();
            std::set<std::string> next;
            for (const control::CriticalAlert& alert : shown.alerts) {
                if (alert.is_due) next.insert(alert.id);
            }
            for (const control::ProblemView& problem : shown.problems) {
                for (const control::Alert& alert : problem.alerts) {
                    if (!is_critical(alert.kind))
                        next.insert(fmt::format("{} {}", to_string(alert.kind), problem.id));
                }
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
    void shut_down(std::uint64_t number) {
        set(number, Presence::left);
        host(number).since = now();
        host(number).is_expected_back = true;
    }
    void repair(std::uint64_t number, const std::string& service) {
        host(number).instances.clear();
        add(number, service);
    }
    void restart() {
        const std::vector<StoredAlert> stored = alerts.stored();
        alerts.start(now(), stored);
        incidents = {};
    }
    Outcome<RetirementPlan> retire(const Texts& patterns) {
        auto plan = plan_retirement(plain_overview(), {patterns});
        if (plan) apply(plan->writes);
        return plan;
    }
};

TEST_F(IncidentsTest, an_alarm_outlasts_the_last_instance_until_the_service_is_retired) {
    add(2, "web").needs = 2;
    pass(200);
    host(2).instances.clear();
    pass(1000);
    EXPECT_EQ(std::exchange(pages, {}), (Texts{"+service_short:web", "+service_down:web"}));
    EXPECT_EQ(retire({"w*"}).value().view.services, Texts{"web"});
    pass(1000);
    EXPECT_EQ(pages, (Texts{"-service_down:web", "-service_short:web"}));
    EXPECT_TRUE(expected.empty());
}

TEST_F(IncidentsTest, a_service_that_was_stopped_pages_only_while_its_callers_insist) {
    host(9).bulletin.testimonies = {{.service = "web"}};
    pass(360);
    EXPECT_EQ(shown.problems.at(0).id, "short:web");
    EXPECT_EQ(pages, Texts()) << "neither as critical nor as a warning";
    host(9).bulletin.testimonies.front().is_insistent = true;
    pass(1);
    EXPECT_EQ(pages, Texts{"+service_down:web"});
    EXPECT_TRUE(shown.alerts.at(0).is_testified);
    host(9).bulletin.testimonies.clear();
    pass(11);
    EXPECT_TRUE(shown.problems.empty() && expected.empty() && firing.empty());
}

TEST_F(IncidentsTest, testimony_pages_beside_a_working_instance_and_lapses_with_its_host) {
    add(2, "db");
    host(3).bulletin.testimonies = {
        {.service = "db", .cause = service::Testimony::Cause::unreachable, .is_insistent = true}};
    pass(61);
    EXPECT_EQ(texts(), Texts{"callers on h3 reach no instance of db"});
    EXPECT_EQ(dismiss("unserved:db").error().cure, "run on h3: grapevine dismiss unserved:db");
    kill(3);
    pass(11);
    EXPECT_EQ(pages, (Texts{"+service_down:db", "-service_down:db"}));
}

TEST_F(IncidentsTest, a_renderer_that_is_behind_is_dismissed_on_its_own_host) {
    const control::Condition behind(control::ConditionKind::renderer_behind, {"", "web"},
                                    "it is away", "start it");
    const std::string id = "condition:renderer_behind:web";
    host(3).bulletin.conditions = {behind};
    EXPECT_EQ(dismiss(id).error().cure, "run on h3: grapevine dismiss " + id);
    host(1).bulletin.conditions = {behind};
    EXPECT_EQ(dismiss(id).value().unserved, Texts{"web"});
}

TEST_F(IncidentsTest, a_lookup_of_a_lost_primary_stands_under_the_death_of_its_host) {
    add(2, "db");
    add(3, "db");
    kill(2);
    host(1).bulletin.testimonies = {{.service = "db", .wish = {{"primary"}}}};
    EXPECT_EQ(texts(),
              (Texts{"h2 is dead", "- callers on h1 get no instance of db with the tag primary",
                     "- db has 1 of 2 instances"}));
    EXPECT_EQ(view().problems.at(0).severity, Severity::error);
    EXPECT_EQ(dismiss("unserved:db").value().unserved, Texts{"db"});
}

TEST_F(IncidentsTest, each_service_of_a_dead_host_pages_and_ends_under_its_own_name) {
    for (const char* name : {"billing", "search", "web"}) add(2, name);
    add(3, "web");
    kill(2);
    pass(100);
    EXPECT_EQ(std::exchange(pages, {}), (Texts{"+service_down:billing", "+service_down:search"}));
    repair(3, "billing");
    pass(100);
    EXPECT_EQ(pages, (Texts{"-service_down:billing", "+service_down:web"}));
    ASSERT_EQ(shown.problems.size(), 1U);
    EXPECT_EQ(shown.problems.at(0).alerts.size(), 2U);
}

TEST_F(IncidentsTest, a_service_that_is_down_pages_as_short_only_when_it_is_partly_back) {
    add(2, "web", NoteKind::crashed);
    host(2).instances.back().needs = 2;
    pass(600);
    repair(2, "web");
    pass(11);
    EXPECT_EQ(pages, (Texts{"+service_down:web", "+service_short:web", "-service_down:web"}));
}

TEST_F(IncidentsTest, an_alert_lasts_while_instances_only_start) {
    add(2, "db", NoteKind::failing);
    pass(100);
    host(2).instances.clear();
    add(2, "db", NoteKind::starting, now_ms);
    pass(100);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, an_announced_maintenance_pages_after_its_end_with_its_reason) {
    add(2, "db", NoteKind::drained);
    host(2).instances.back().maintenance_until_ms = now_ms + 600'000;
    pass(600);
    EXPECT_TRUE(shown.problems.empty());
    pass(61);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
    EXPECT_TRUE(shown.problems.at(0).reason.ends_with("its maintenance should be over: why"));
}

TEST_F(IncidentsTest, a_maintenance_counts_towards_needs_and_excuses_no_other_instance) {
    add(2, "db").needs = 2;
    host(3).bulletin.windows = {{0, now_ms + 3'600'000, "db"}};
    pass(600);
    EXPECT_TRUE(shown.problems.empty());
    kill(2);
    pass(61);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, a_maintenance_does_not_silence_callers_that_have_lost_another_instance) {
    host(3).bulletin.windows = {{0, now_ms + 3'600'000, "db"}};
    host(9).bulletin.testimonies = {{.service = "db", .is_insistent = true}};
    pass(61);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
    EXPECT_EQ(shown.problems.size(), 1U);
}

TEST_F(IncidentsTest, a_standby_is_no_problem_and_no_primary) {
    add(2, "db").needs = 1;
    add(3, "db", NoteKind::standby);
    pass(600);
    EXPECT_TRUE(shown.problems.empty());
    host(2).instances.clear();
    add(2, "db", NoteKind::standby);
    pass(61);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, an_optional_service_is_only_a_warning_also_when_its_instances_are_gone) {
    add(2, "report").needs = 1;
    host(2).instances.back().is_optional = true;
    pass(5);
    host(2).instances.clear();
    pass(1000);
    EXPECT_EQ(pages, Texts{"+instances_broken short:report"});
    EXPECT_EQ(shown.problems.at(0).severity, Severity::warning);
}

TEST_F(IncidentsTest, an_isolated_host_raises_nothing_about_others_and_ends_nothing) {
    add(2, "db", NoteKind::failing);
    add(9, "web");
    pass(100);
    for (const std::uint64_t number : {2U, 9U}) kill(number);
    pass(1000);
    EXPECT_EQ(std::exchange(pages, {}), (Texts{"+service_down:db", "+isolated"}));
    for (const std::uint64_t number : {2U, 9U}) set(number, Presence::alive);
    is_catching_up = true;
    pass(1);
    EXPECT_EQ(pages, Texts{"-isolated"}) << "at once, because its view counts again";
}

TEST_F(IncidentsTest, a_new_daemon_goes_on_with_the_time_and_raises_nothing_for_a_minute) {
    add(2, "web").needs = 2;
    pass(170);
    restart();
    pass(60);
    EXPECT_EQ(pages, Texts());
    pass(1);
    EXPECT_EQ(pages, Texts{"+service_short:web"});
}

TEST_F(IncidentsTest, one_alert_more_than_the_limit_is_not_listed) {
    for (std::size_t index = 0; index <= kAlertsMax; ++index) add(2, std::to_string(index));
    kill(2);
    pass(1);
    EXPECT_EQ(shown.alerts.size(), kAlertsMax);
    EXPECT_EQ(alerts.stored().size(), kAlertsMax);
}

TEST_F(IncidentsTest, the_critical_alerts_of_a_service_do_not_depend_on_other_services) {
    const Texts all{"web", "db", "queue"};
    /// What happens to each service is the same whichever of them exist.
    const auto pages_of_web = [&](std::uint64_t seed, const Texts& existing) {
        Random random(seed);
        hosts.clear();
        expected.clear();
        firing.clear();
        clerk = {};
        incidents = {};
        alerts.start(now(), {});
        for (std::uint64_t number = 1; number <= 5; ++number) host(number);
        Texts found;
        for (int step = 0; step < 40; ++step) {
            const std::uint64_t number = 2 + random.below(4);
            const std::string& name = all.at(random.below(all.size()));
            const std::uint64_t how = random.below(12);
            const auto needs = static_cast<std::uint32_t>(random.below(3));
            const bool exists = std::ranges::count(existing, name) > 0;
            auto& testimonies = host(number).bulletin.testimonies;
            if (how < 2) kill(number);
            if (how >= 2) set(number, Presence::alive);
            if (how >= 2 && exists) {
                std::erase_if(host(number).instances, [&](auto& each) { return each.id == name; });
                std::erase_if(testimonies, [&](auto& each) { return each.service == name; });
                if (how == 2) testimonies.push_back({.service = name, .is_insistent = needs > 0});
                if (how == 3) add(number, name).needs = needs;
                if (how > 3) add(number, name, static_cast<NoteKind>(how - 4), now_ms);
            }
            for (std::uint64_t left = 1 + random.below(50); left > 0; --left) {
                pass(1);
                for (const std::string& page : std::exchange(pages, {})) {
                    if (page.substr(1).starts_with("service_") && page.ends_with(":web"))
                        found.push_back(fmt::format("{} {} {}", step, left, page));
                }
            }
        }
        return found;
    };
    std::size_t count = 0;
    grapevine::testing::for_each_seed(40, [&](std::uint64_t seed) {
        const Texts alone = pages_of_web(seed, {"web"});
        EXPECT_EQ(pages_of_web(seed, all), alone);
        count += alone.size();
    });
    EXPECT_GT(count, 0U);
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
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, short_outages_do_not_add_up_across_a_long_stall_of_the_daemon) {
    add(2, "db", NoteKind::crashed, now_ms);
    pass(50);
    host(2).instances.clear();
    add(2, "db", Status::passing);
    pass(1);
    now_ms += 90'000;
    host(2).instances.clear();
    add(2, "db", NoteKind::crashed, now_ms);
    pass(60);
    EXPECT_EQ(pages, Texts{});
    pass(1);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, an_alert_that_ended_while_catching_up_waits_again_after_ten_calm_seconds) {
    const auto relapse_after = [&](int seconds) {
        repair(2, "db");
        is_catching_up = true;
        pass(5);
        is_catching_up = false;
        pass(seconds - 5);
        pages.clear();
        host(2).instances.clear();
        add(2, "db", NoteKind::crashed, now_ms);
        pass(1);
    };
    add(2, "db", NoteKind::crashed, now_ms);
    pass(61);
    relapse_after(9);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
    relapse_after(11);
    pass(59);
    EXPECT_EQ(pages, Texts{});
    pass(1);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, a_restarted_daemon_has_a_minute_to_find_that_an_alert_still_holds) {
    add(2, "db");
    alerts.start(now(), {{control::AlertKind::service_down, "db", 5, true}});
    pass(50);
    kill(2);
    pass(1);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, after_a_restart_of_the_daemon_the_alerts_go_on_at_once) {
    add(2, "db", Status::starting);
    kill(4);
    host(4).since -= std::chrono::minutes(5);
    alerts.start(now(), {{control::AlertKind::service_down, "db", 5, true},
                         {control::AlertKind::service_down, "recovered", 5, true}});
    incidents.resume(now_ms, "crashed:db", "db", 5);
    incidents.resume(now_ms, "member:h3", "", now_ms - 300'000);
    pass(1);
    EXPECT_EQ(pages, (Texts{"+member_dead member:h3", "+service_down:db"}));
    EXPECT_EQ(shown.alerts.at(0).incident, "crashed:db");
}

TEST_F(IncidentsTest, a_restart_of_the_daemon_gives_no_warning_to_a_young_incident) {
    kill(4);
    incidents.resume(now_ms, "member:h4", "", now_ms - 90'000);
    pass(205);
    EXPECT_EQ(pages, Texts{});
    pass(10);
    EXPECT_EQ(pages, Texts{"+member_dead member:h4"});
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
    EXPECT_EQ(pages, Texts{"+service_down:db"});
}

TEST_F(IncidentsTest, only_the_evidence_of_this_host_keeps_a_silent_daemon_from_paging) {
    add(2, "db");
    kill(2);
    host(9).bulletin.conditions = {{control::ConditionKind::reserve_in_use, {}, "", ""}};
    host(9).bulletin.conditions.front().subject = "db";
    proven = {"db"};
    pass(400);
    EXPECT_EQ(pages, Texts{"+member_dead member:h2"});
    const control::ProblemView& problem = shown.problems.at(0);
    EXPECT_EQ(problem.severity, control::Severity::warning);
    EXPECT_EQ(problem.consequences.at(0).text, "db is served by instances whose daemon is silent");
    EXPECT_TRUE(problem.cure.contains("its instances can still get requests"));
    proven.clear();
    pass(61);
    EXPECT_EQ(pages.back(), "+service_down:db");
}

TEST_F(IncidentsTest, the_history_has_no_outage_while_the_reserve_works) {
    History history("demo", {});
    IncidentLog log(history);
    IncidentLog::Lists lists = IncidentLog::Lists::partial;
    const auto entries_in = [&](std::int64_t time_ms) {
        const std::size_t at_once =
            log.follow(now_ms, tally_services(overview()), view(), lists).size();
        now_ms += time_ms;
        return at_once + log.follow(now_ms, tally_services(overview()), view(), lists).size();
    };
    add(2, "db");
    kill(2);
    EXPECT_EQ(entries_in(IncidentLog::kReserveNewsMs), 0U) << "other instances may be on their way";
    lists = IncidentLog::Lists::whole;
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

TEST_F(IncidentsTest, the_history_has_an_outage_that_only_callers_see) {
    History history("demo", {});
    IncidentLog log(history);
    const auto entries_after = [&](std::int64_t time_ms) {
        now_ms += time_ms;
        return log.follow(now_ms, tally_services(overview()), view(), IncidentLog::Lists::whole);
    };
    add(2, "db");
    auto& said = host(3).bulletin.testimonies;
    said = {{.service = "db", .cause = service::Testimony::Cause::unreachable, .since_ms = now_ms}};
    EXPECT_TRUE(entries_after(0).empty() && entries_after(60'000).empty());
    said.front().is_insistent = true;
    EXPECT_TRUE(entries_after(0).empty());
    EXPECT_EQ(entries_after(10'000).at(0).reason, "callers on h3 reach no instance of db");
    said.clear();
    EXPECT_EQ(entries_after(10'000).at(0).reason, "after 80 s");
}

TEST_F(IncidentsTest, a_host_that_stays_off_is_a_warning_after_its_maintenance_for_30_days) {
    host(2).bulletin.windows = {{service::MaintenanceWindow::kWholeHost, now_ms + 400'000}};
    shut_down(2);
    pass(400);
    EXPECT_TRUE(shown.problems.empty());
    pass(300);
    EXPECT_EQ(texts(), Texts{"h2 has not returned"});
    EXPECT_EQ(pages, Texts());
    pass(1);
    EXPECT_EQ(pages, Texts{"+member_dead member:h2"});
    now_ms = time.ms_of(host(2).since) + Clerk::kPermanentMs - 1000;
    pass(1);
    EXPECT_FALSE(host(2).is_retired);
    pass(1);
    EXPECT_TRUE(host(2).is_retired);
}

TEST_F(IncidentsTest, a_host_that_stays_off_makes_no_partition_and_can_be_dismissed) {
    shut_down(2);
    kill(9);
    pass(400);
    EXPECT_EQ(pages, Texts{"+member_dead member:h2"});
    ASSERT_TRUE(dismiss("h2"));
    EXPECT_EQ(texts(), Texts{"h9 is dead"});
}

TEST_F(IncidentsTest, a_host_that_is_installed_again_keeps_its_maintenance_and_then_retires) {
    host(2).bulletin.windows = {{0, now_ms + 100'000, "db"}};
    host(2).is_replaced = true;
    shut_down(2);
    pass(100);
    EXPECT_FALSE(host(2).is_retired);
    pass(1);
    EXPECT_TRUE(host(2).is_retired && shown.problems.empty());
}

TEST_F(IncidentsTest, a_flapping_instance_serves_while_it_passes_and_there_is_no_other) {
    service::InstanceFacts& web = add(2, "web", Status::flapping);
    web.is_only_damped = true;
    pass(200);
    EXPECT_EQ(pages, Texts());
    EXPECT_EQ(shown.problems.at(0).severity, Severity::warning);
    web.is_only_damped = false;
    pass(61);
    EXPECT_EQ(pages, Texts{"+service_down:web"});
    web.is_only_damped = true;
    add(3, "web").needs = 2;
    EXPECT_EQ(texts().back(), "- web has 1 of the 2 instances that it needs");
}

TEST_F(IncidentsTest, nobody_is_told_to_retire_a_host_whose_ports_answer) {
    add(2, "db");
    kill(2);
    const std::string cure = view().problems.at(0).cure;
    EXPECT_EQ(cure.find("grapevine "), cure.find("grapevine history h2"));
    Overview all = plain_overview();
    EXPECT_EQ(plan_retirement(all, {{"h2"}}).value().view.in_use, Texts());
    all.hosts.at(1).instances.at(0).is_port_open = true;
    const control::ProblemView problem = find_problems(all, tally_services(all)).problems.at(0);
    EXPECT_TRUE(problem.reason.ends_with("still answer"));
    EXPECT_EQ(problem.cure.substr(problem.cure.find("grapevine ")), "grapevine service show db");
    EXPECT_EQ(plan_retirement(all, {{"h2"}}).value().view.in_use, Texts{"db on h2"});
}

TEST_F(IncidentsTest, of_a_replaced_host_only_the_services_that_served_are_missed) {
    add(2, "db");
    add(2, "standby", NoteKind::drained);
    kill(2);
    host(2).is_replaced = true;
    pass(100);
    EXPECT_EQ(pages, Texts{"+service_down:db"});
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
    EXPECT_EQ(pages, (Texts{"+service_down:db", "+service_down:web"}));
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

// -- Groups of workers --

struct GroupAlertsTest : IncidentsTest {
    using enum control::ConditionKind;

    void report(std::uint64_t number, control::ConditionKind kind,
                Severity severity = Severity::error, const std::string& group = "mail") {
        host(number)
            .bulletin.conditions
            .emplace_back(kind, control::ConditionPlace{.item = group}, "why", "cure", now_ms)
            .severity = severity;
    }
    void withdraw(std::uint64_t number) { host(number).bulletin.conditions.clear(); }
};

TEST_F(GroupAlertsTest, each_risk_pages_at_once_and_ends_after_the_calm) {
    for (const auto kind : {group_without_workers, group_backlog, group_dropping}) {
        report(2, kind);
        pass(1);
        EXPECT_EQ(std::exchange(pages, {}), Texts{"+group_at_risk:mail"});
        EXPECT_EQ(shown.alerts.at(0).incident, shown.problems.at(0).id);
        EXPECT_EQ(shown.problems.at(0).alerts,
                  (std::vector<control::Alert>{{control::AlertKind::group_at_risk, "", "mail"}}));
        withdraw(2);
        pass(10);
        EXPECT_EQ(pages, Texts{});
        pass(1);
        EXPECT_EQ(std::exchange(pages, {}), Texts{"-group_at_risk:mail"});
        pass(60);
    }
}

TEST_F(GroupAlertsTest, changing_conditions_and_reporters_are_one_page_and_no_warning) {
    report(2, group_backlog);
    pass(400);
    report(3, group_without_workers);
    report(3, group_dropping);
    pass(400);
    ASSERT_EQ(shown.problems.size(), 1U);
    EXPECT_EQ(shown.problems[0].text, "group_without_workers on h3: mail");
    EXPECT_EQ(shown.problems[0].consequences.size(), 2U);
    withdraw(2);
    withdraw(3);
    pass(9);
    report(4, group_dropping);
    pass(400);
    EXPECT_EQ(pages, Texts{"+group_at_risk:mail"});
}

TEST_F(GroupAlertsTest, one_error_among_older_warnings_pages) {
    report(2, group_without_workers, Severity::warning);
    report(2, group_backlog, Severity::warning);
    pass(100);
    report(3, group_backlog);
    pass(400);
    EXPECT_EQ(pages, Texts{"+group_at_risk:mail"});
    EXPECT_EQ(shown.problems.at(0).severity, Severity::error);
}

TEST_F(GroupAlertsTest, a_new_group_only_warns_and_pages_when_its_first_hour_is_over) {
    report(2, group_backlog, Severity::warning);
    pass(300);
    EXPECT_EQ(pages, Texts{});
    pass(1);
    EXPECT_EQ(std::exchange(pages, {}), Texts{"+condition condition:group_backlog:mail"});
    host(2).bulletin.conditions.at(0).severity = Severity::error;
    pass(400);
    EXPECT_EQ(pages, Texts{"+group_at_risk:mail"}) << "the end of the warning would be false";
}

TEST_F(GroupAlertsTest, a_page_hides_no_other_group_and_no_other_condition) {
    report(2, group_backlog);
    report(2, group_job_failing, Severity::warning);
    report(2, group_backlog, Severity::error, "print");
    report(2, group_backlog, Severity::warning, "typo");
    pass(400);
    EXPECT_EQ(pages, (Texts{"+group_at_risk:mail", "+group_at_risk:print",
                            "+condition condition:group_backlog:typo",
                            "+condition condition:group_job_failing:mail"}));
}

TEST_F(GroupAlertsTest, a_service_of_the_same_name_has_its_own_alert_and_incident) {
    report(2, group_backlog);
    add(3, "mail", NoteKind::crashed, now_ms);
    pass(400);
    EXPECT_EQ(std::exchange(pages, {}), (Texts{"+group_at_risk:mail", "+service_down:mail"}));
    const auto subject = [&](std::size_t index) {
        const control::CriticalAlert& alert = shown.alerts.at(index);
        return Texts{alert.group, alert.service, alert.incident};
    };
    EXPECT_EQ(subject(0), (Texts{"mail", "", "condition:group_backlog:mail"}));
    EXPECT_EQ(subject(1), (Texts{"", "mail", "crashed:mail"}));
    repair(3, "mail");
    pass(100);
    EXPECT_EQ(pages, Texts{"-service_down:mail"});
}

TEST_F(GroupAlertsTest, the_report_of_a_dead_host_does_not_page) {
    report(2, group_backlog);
    kill(2);
    pass(100);
    EXPECT_EQ(pages, Texts{});
}

TEST_F(GroupAlertsTest, an_isolated_host_neither_raises_nor_ends_one) {
    report(2, group_backlog);
    pass(1);
    kill(2);
    kill(9);
    report(1, group_without_workers, Severity::error, "print");
    pass(400);
    EXPECT_EQ(pages, (Texts{"+group_at_risk:mail", "+isolated"}));
}

TEST_F(GroupAlertsTest, a_daemon_that_catches_up_raises_none) {
    report(2, group_backlog);
    is_catching_up = true;
    pass(5);
    EXPECT_EQ(pages, Texts{});
    is_catching_up = false;
    pass(1);
    EXPECT_EQ(pages, Texts{"+group_at_risk:mail"});
}

TEST_F(GroupAlertsTest, a_restarted_daemon_raises_the_alert_at_once) {
    report(2, group_backlog);
    pass(400);
    EXPECT_EQ(alerts.stored().size(), 1U);
    const control::ProblemView open = shown.problems.at(0);
    restart();
    incidents.resume(now_ms, open.id, "", open.since_ms);
    pass(1);
    EXPECT_EQ(firing, std::set<std::string>{"group_at_risk:mail"});
}

}  // namespace
}  // namespace grapevine::status::problems_test
