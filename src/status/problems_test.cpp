#include "status/problems.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "control/limits.hpp"

namespace grapevine::status::problems_test {
namespace {

using control::InstanceState;
using control::Severity;
using service::NoteKind;
using service::Presence;
using service::Status;
using Texts = std::vector<std::string>;

/// Host N is "hN", and host 1 is ours.
struct ProblemsTest : testing::Test {
    std::map<std::uint64_t, service::HostFacts> hosts;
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
        Overview made{MemberId(1), {}, [](const std::string&) { return std::int64_t{7}; }};
        for (const auto& [number, facts] : hosts) made.hosts.push_back(view_of(facts, time, "dc"));
        apply_dismissals(made.hosts);
        return made;
    }
    control::StatusView view() { return find_problems(overview()); }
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
    EXPECT_EQ(texts(), (Texts{"h3 is dead", "h4 is dead"}));
    set(5, Presence::suspect);
    EXPECT_EQ(texts(), Texts{"zone ams is unreachable"});
    set(2, Presence::dead);
    EXPECT_EQ(texts(), Texts{"h1 reaches no other member"});
}

TEST_F(ProblemsTest, a_service_that_needs_more_is_short_unless_the_others_are_drained) {
    add(1, "web").needs = 2;
    EXPECT_EQ(texts(), Texts{"web has 1 of the 2 instances that it needs"});
    EXPECT_EQ(view().problems.at(0).since_ms, 7);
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
    EXPECT_EQ(diagnose(overview().hosts, "db").instances.at(0).state, InstanceState::stopped);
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
    EXPECT_TRUE(view().problems.at(0).cure.ends_with(R"(dismiss 'member:it'\''s; ls')"));
}

}  // namespace
}  // namespace grapevine::status::problems_test
