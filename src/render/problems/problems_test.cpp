#include <gtest/gtest.h>

#include "base/limits.hpp"
#include "control/limits.hpp"
#include "render/problems/due_list.hpp"
#include "render/problems/open_posts.hpp"
#include "render/testing.hpp"

namespace grapevine::render::problems_test {
namespace {

using namespace testing;

struct Problems : ::testing::Test, World {
    Problems() {
        host.config.handlers = {{"h", "h", {{.name = "p", .kind = Kind::problems}}}};
        host.config.handlers.front().is_on_one_host = true;
    }

    /// The changes that all hosts have handled within the next minute. Notes who ran last.
    Texts reported() {
        run(1min);
        Texts lines;
        for (Host& each : hosts) {
            for (const Host::Run& one : std::exchange(each.runs, {})) {
                for (const json::value& change : items_at(one.input, "changes")) {
                    const std::string kind = string_at(change, "kind");
                    const json::value& row = value_at(change, kind == "removed" ? "old" : "new");
                    lines.push_back(fmt::format("{} {}", kind, string_at(row, "id")));
                    reporter = &each;
                }
            }
        }
        return lines;
    }

    Host* reporter = nullptr;
};

TEST_F(Problems, are_reported_once_although_their_reasons_differ_by_host_and_time) {
    add_host("b");
    start();
    set_problem("x");
    EXPECT_EQ(reported(), Texts{"added x"});
    for (Host& each : hosts) each.start_renderer();
    EXPECT_EQ(reported(), Texts{});
    set_problem("y");
    EXPECT_EQ(reported(), Texts{"added y"});
    set_problem("x", "it is worse");
    EXPECT_EQ(reported(), Texts{"changed x"});
    problems.erase("x");
    EXPECT_EQ(reported(), Texts{"removed x"});
}

TEST_F(Problems, a_host_that_returns_leaves_the_report_to_one_that_is_up_to_date) {
    add_host("b");
    add_host("c");
    start();
    set_problem("x");
    ASSERT_EQ(reported(), Texts{"added x"});
    Host& first = *reporter;
    first.renderer.reset();
    set_member(first.name, "dead");
    set_problem("death");
    set_problem("y");
    EXPECT_EQ(reported(), (Texts{"added death", "added y"}));
    set_member(first.name);
    first.start_renderer();
    problems.erase("death");
    EXPECT_EQ(reported(), Texts{"removed death"});
}

TEST_F(Problems, a_failure_to_read_them_ends_none_and_stops_no_template) {
    set_problem("x");
    start();
    host.failing_path = "/status";
    host.start_renderer();
    set_web("b");
    EXPECT_EQ(reported(), Texts{});
    EXPECT_EQ(host.text(), "ab");
    EXPECT_TRUE(host.has_condition("the problems cannot be read"));
    host.failing_path = "none";
    set_problem("y");
    EXPECT_EQ(reported(), Texts{"added y"});
    EXPECT_FALSE(host.has_condition("handler_held"));
}

TEST_F(Problems, a_failure_to_read_them_is_a_condition_also_without_a_change) {
    start();
    host.failing_path = "/status";
    run(5s);
    EXPECT_TRUE(host.has_condition("handler_held"));
}

TEST_F(Problems, becoming_due_is_no_change_of_a_plain_list) {
    set_problem("x");
    start();
    run(1min);
    problems["x"].as_object()["is_due"] = true;
    EXPECT_EQ(reported(), Texts{});
}

struct DueProblems : Problems {
    DueProblems() { host.config.handlers.front().reads.front().is_due_only = true; }

    void set_due(const char* alert, const char* text = "it is broken") {
        set_problem("x", text);
        problems["x"].as_object()["is_due"] = true;
        problems["x"].as_object()["alerts"].emplace_array().push_back(
            json::object{{"kind", alert}});
    }

    void report_outage() {
        start();
        run(1min);
        set_due("member_dead");
        ASSERT_EQ(reported(), Texts{"added x"});
    }
};

TEST_F(DueProblems, are_reported_when_due_and_when_over) {
    add_host("b");
    start();
    set_problem("x");
    EXPECT_EQ(reported(), Texts{});
    set_due("member_dead");
    EXPECT_EQ(reported(), Texts{"added x"});
    set_due("member_dead", "other words");
    EXPECT_EQ(reported(), Texts{});
    problems.clear();
    EXPECT_EQ(reported(), Texts{"removed x"});
}

TEST_F(DueProblems, one_that_ends_while_the_receiver_fails_is_reported_afterwards) {
    add_host("b");
    start();
    run(1min);
    bool works = false;
    for (Host& each : hosts) each.succeeds = [&](const Command&) { return works; };
    set_due("member_dead");
    run(2min);
    problems.clear();
    (void)reported();
    works = true;
    run(10min);
    EXPECT_EQ(reported(), (Texts{"added x", "removed x"}));
}

TEST_F(DueProblems, the_end_has_the_text_that_was_sent) {
    report_outage();
    set_due("member_dead", "other words");
    run(1min);
    problems.clear();
    run(1min);
    EXPECT_EQ(host.runs.at(0).input.at_pointer("/changes/0/old/text"), "it is broken");
}

TEST_F(DueProblems, a_new_daemon_gets_time_to_find_them_again) {
    report_outage();
    problems.clear();
    host.start_renderer();
    run(kRediscoveryTime - 1s);
    EXPECT_TRUE(host.runs.empty());
    EXPECT_EQ(reported(), Texts{"removed x"});
}

TEST_F(DueProblems, one_that_is_listed_in_any_form_is_not_over) {
    report_outage();
    set_problem("x");
    EXPECT_EQ(reported(), Texts{});
    problems.clear();
    set_problem("y");
    problems["y"].as_object()["absorbed"].emplace_array().emplace_back("x");
    EXPECT_EQ(reported(), Texts{});
    set_problem("y");
    EXPECT_EQ(reported(), Texts{"removed x"});
}

TEST_F(DueProblems, neither_an_isolated_host_nor_a_full_list_ends_one) {
    report_outage();
    problems.clear();
    set_problem("y");
    problems["y"].as_object()["kind"] = "isolated";
    EXPECT_EQ(reported(), Texts{});
    problems.clear();
    for (std::size_t index = 0; index < kProblemsMax; ++index) set_problem(to_json(index));
    EXPECT_EQ(reported(), Texts{});
    problems.erase("0");
    EXPECT_EQ(reported(), Texts{"removed x"});
}

/// One incident explains all alerts.
struct DueAlerts : DueProblems {
    DueAlerts() {
        add_host("b");
        start();
        set_due("service_down");
    }
    void set_alerts(const Texts& due, const Texts& pending = {}) {
        alerts.clear();
        for (const Texts* ids : {&due, &pending}) {
            for (const std::string& id : *ids)
                alerts.push_back(
                    json::object{{"id", id}, {"is_due", ids == &due}, {"incident", "x"}});
        }
    }
};

TEST_F(DueAlerts, each_begins_and_ends_under_its_own_name) {
    set_alerts({"db", "web"});
    run(1min);
    EXPECT_EQ(hosts.front().runs.size() + hosts.back().runs.size(), 1U);
    EXPECT_EQ(reported(), (Texts{"added db", "added web"}));
    set_alerts({"queue", "web"});
    EXPECT_EQ(reported(), (Texts{"added queue", "removed db"}));
    set_alerts({}, {"web"});
    EXPECT_EQ(reported(), Texts{"removed queue"});
    set_due("member_dead");
    EXPECT_EQ(reported(), Texts{"added x"});
}

TEST_F(DueAlerts, a_host_that_sees_the_recovery_later_does_not_post_the_alert_again) {
    set_alerts({"db", "web"});
    ASSERT_EQ(reported().size(), 2U);
    const auto end_on_one_host = [&] {
        Host& late = reporter == &hosts.front() ? hosts.back() : hosts.front();
        late.own_alerts = alerts;
        alerts.pop_back();
        return &late;
    };
    Host* late = end_on_one_host();
    EXPECT_EQ(reported(), Texts{"removed web"});
    late->own_alerts.reset();
    EXPECT_EQ(reported(), Texts{});
    EXPECT_EQ(reported(), Texts{});
    end_on_one_host();
    EXPECT_EQ(reported(), Texts{"removed db"});
    EXPECT_EQ(std::ranges::count(reported(), "added db"), 1) << "it still sees the outage";
}

TEST_F(DueAlerts, a_new_host_repeats_no_post_and_ends_what_others_have_posted) {
    set_alerts({"db", "web"});
    ASSERT_EQ(reported().size(), 2U);
    for (Host& each : hosts) {
        each.renderer.reset();
        set_member(each.name, "dead");
    }
    Host& added = add_host("c");
    added.config = host.config;
    added.config.handlers.front().is_run_at_start = true;
    set_alerts({"queue", "web"});
    added.start_renderer();
    EXPECT_EQ(reported(), (Texts{"added queue", "removed db"}));
}

TEST_F(DueAlerts, a_post_that_the_other_side_of_a_partition_never_knew_gets_its_end) {
    set_alerts({"web"});
    ASSERT_EQ(reported(), Texts{"added web"});
    const auto of_other_side = keys;
    for (const bool restarts : {false, true}) {
        set_alerts({"db", "web"});
        ASSERT_EQ(reported(), Texts{"added db"});
        set_alerts({"web"});
        for (const char* key : {"render/handlers/h/lists", "render/handlers/h/done"})
            put(key, string_at(of_other_side.at(key), "value"));
        run(1s);
        if (restarts) reporter->start_renderer();
        run(3min);
        EXPECT_EQ(reported(), Texts{"removed db"}) << restarts;
    }
}

TEST_F(DueAlerts, a_host_that_returns_does_not_repeat_the_end_of_its_post) {
    set_alerts({"db"});
    ASSERT_EQ(reported(), Texts{"added db"});
    Host& first = *reporter;
    first.renderer.reset();
    set_member(first.name, "dead");
    set_alerts({});
    ASSERT_EQ(reported(), Texts{"removed db"});
    set_member(first.name);
    first.start_renderer();
    run(3min);
    EXPECT_EQ(reported(), Texts{});
}

TEST(OpenPosts, keeps_a_limited_number_of_rows_and_its_ends_fit_into_the_map) {
    json::array changes;
    for (std::size_t index = 0; index <= kAlertsMax; ++index) {
        for (const char* side : {"old", "new"})
            changes.push_back(json::object{{side, json::object{{"id", side + to_json(index)}}}});
    }
    OpenPosts posts(nullptr);
    const std::string ends = posts.note_run({1'800'000'000'000}, changes, nullptr);
    EXPECT_EQ(posts.saved().as_array().size(), kAlertsMax);
    EXPECT_EQ(json_or_null(ends).at("ends").as_array().size(), kAlertsMax);
    EXPECT_LE(ends.size(), kStateValueBytesMax);
}

TEST(DueList, is_shared_without_texts_or_not_at_all_if_it_is_too_large) {
    const auto shared = [](std::size_t id_bytes, std::size_t text_bytes) {
        const json::object row{{"id", std::string(id_bytes, 'i')},
                               {"text", std::string(text_bytes, 't')}};
        return shared_form(json::object{{"p", json::array(100, row)}});
    };
    EXPECT_TRUE(shared(10, 100).contains("ttt"));
    EXPECT_FALSE(shared(10, 1000).contains("ttt"));
    EXPECT_EQ(shared(1000, 10), "");
}

TEST(DueList, has_one_critical_row_for_a_group_at_risk) {
    const json::value status = json_or_null(R"({
        "problems": [{"id": "backlog", "cure": "start more workers", "is_due": true,
                      "alerts": [{"kind": "group_at_risk", "group": "mail"}]}],
        "alerts": [{"id": "group_at_risk:mail", "kind": "group_at_risk", "group": "mail",
                    "is_due": true, "incident": "backlog"}]})");
    const DueList list(status, {{"backlog", status.at("problems").at(0)}});
    ASSERT_EQ(list.rows().size(), 1U);
    const json::value& row = *list.rows().front();
    EXPECT_TRUE(truth_at(row, "is_critical"));
    EXPECT_EQ(string_at(row, "group"), "mail");
    EXPECT_TRUE(row.at("service").is_null());
    EXPECT_EQ(string_at(row, "cure"), "start more workers");
}

TEST(DueList, keeps_a_limited_number_of_rows) {
    json::array reported;
    for (std::size_t index = 0; index <= kAlertsMax; ++index)
        reported.push_back(json::object{{"id", to_json(index)}});
    EXPECT_EQ(DueList().with_unfinished({}, reported, Contact::fresh).size(), kAlertsMax);
    json::array list;
    add_undelivered(list, reported, {});
    EXPECT_EQ(list.size(), kAlertsMax);
}

}  // namespace
}  // namespace grapevine::render::problems_test
