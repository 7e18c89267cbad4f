// `status`, `history`, `dismiss` and the lists of services, against answers that the test sets.

#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>
#include <ranges>

#include "cli/json.hpp"
#include "cli/limits.hpp"
#include "cli/testing.hpp"

namespace grapevine::cli::status_test {
namespace {

constexpr int kProblems = 6;

/// A ready daemon in the overlay "demo", in which all is well.
struct Daemon : FakeDaemon {
    Daemon() {
        on("GET /v1/overlays", 200, R"({"overlays":[{"name":"demo","members_alive":2}]})");
        on("GET /v1/overlays/demo", 200, R"({"name":"demo"})");
        info(R"("is_ready":true)");
        status(R"("is_ok":true)");
    }
    void info(const std::string& fields) {
        on("GET /v1/info", 200, R"({"node_name":"alpha","overlays":1,)" + fields + "}");
    }
    void status(const std::string& fields) {
        demo("status", R"({"overlay":"demo","host":"alpha","now_ms":7200000,"members":8,"zones":2,
                           "instances":25,"available":24,)" +
                           fields + "}");
    }
    void demo(const std::string& path, const std::string& body, unsigned code = 200) {
        on("GET /v1/overlays/demo/" + path, code, body);
    }
};

std::size_t widest_line(const std::string& text) {
    std::size_t widest = 0;
    for (const auto line : std::views::split(text, '\n')) {
        widest = std::max(widest, width_of({line.begin(), line.end()}));
    }
    return widest;
}

TEST(Status, all_is_well_is_one_line_and_a_drain_is_no_problem) {
    Daemon daemon;
    const std::string verdict =
        "All is well in demo: 8 members in 2 zones, 24 of 25 instances available.\n";
    EXPECT_EQ(ask(daemon, {"status"}).out, verdict);
    daemon.status(R"("is_ok":true,"drains":[{"host":"b","reason":"disk","since_ms":0}])");
    const Ended ended = ask(daemon, {"status"});
    EXPECT_EQ(ended.code, 0);
    EXPECT_EQ(ended.out,
              verdict + "drained: all of b since " + format_date(0) + " (2 h ago): disk\n");
}

TEST(Status, a_problem_has_its_start_cause_effects_and_cure) {
    Daemon daemon;
    daemon.status(R"("is_ok":false,"problem_count":2,"problems":[
        {"id":"member:db'1","severity":"error","text":"db-1 is dead\u001b[2J","since_ms":0,
         "reason":"silent\r!","cure":"look","is_dismissable":true,"count":1,
         "consequences":[{"text":"db is down"},{"text":"web is short"}]}])");
    const Ended ended = ask(daemon, {"status"});
    EXPECT_EQ(ended.code, kProblems);
    EXPECT_EQ(ended.out,
              "2 problems in demo: 8 members in 2 zones, 24 of 25 instances available.\n\n"
              "error: db-1 is dead\\x1b[2J\n"
              "  since:   " +
                  format_date(0) +
                  " (2 h ago)\n"
                  "  why:     silent\\x0d!\n"
                  "  effect:  db is down\n"
                  "           web is short\n"
                  "  cure:    look\n"
                  "  dismiss: grapevine dismiss 'member:db'\\''1'\n\n"
                  "and 1 more, which the daemon does not list\n");
    const Ended as_json = ask(daemon, {"status", "--json"});
    EXPECT_EQ(as_json.code, kProblems);
    EXPECT_EQ(number_at(json_or_null(as_json.out), "problem_count"), 2);
}

TEST(Status, one_detail_more_than_is_shown_is_counted) {
    Daemon daemon;
    json::array details;
    for (std::size_t index = 0; index <= kDetailsShownMax; ++index) {
        details.push_back(json::object{{"host", fmt::format("h{}", index)}, {"reason", "503"}});
    }
    daemon.status(
        fmt::format(R"("is_ok":false,"problem_count":1,"problems":[{{"count":{},"details":{}}}])",
                    details.size(), json::serialize(details)));
    const std::string out = ask(daemon, {"status"}).out;
    EXPECT_TRUE(
        out.ends_with(fmt::format("h{}: 503\n           and 1 more\n", kDetailsShownMax - 1)))
        << out;
}

TEST(Status, a_condition_of_the_daemon_counts_once) {
    Daemon daemon;
    daemon.info(R"("is_ready":true,"conditions":[{"name":"disk_failing","severity":"error"}])");
    EXPECT_TRUE(ask(daemon, {"status"}).out.contains("error: disk_failing on alpha"));
    // The daemon's own status has it, perhaps as the consequence of another problem.
    daemon.status(R"("index":1,"is_ok":false,"problem_count":1,"problems":[{"count":1}])");
    EXPECT_EQ(number_at(json_or_null(ask(daemon, {"status", "--json"}).out), "problem_count"), 1);
}

TEST(Status, a_named_overlay_does_not_have_the_conditions_of_another) {
    Daemon daemon;
    daemon.info(R"("is_ready":true,"conditions":[{"name":"x","subject":"test/web"}])");
    EXPECT_EQ(ask(daemon, {"status", "-o", "demo"}).code, 0);
    daemon.info(R"("is_ready":true,"conditions":[{"name":"x","subject":"demo/web"}])");
    EXPECT_EQ(ask(daemon, {"status", "-o", "demo"}).code, kProblems);
}

TEST(Status, the_dead_of_a_gossiperl_overlay_are_problems) {
    Daemon daemon;
    daemon.on("GET /v1/overlays", 200,
              R"({"overlays":[{"name":"demo"},{"name":"old","protocol":"gossiperl"}]})");
    daemon.on("GET /v1/overlays/old/members?status=dead", 200, R"({"members":[]})");
    EXPECT_EQ(ask(daemon, {"status"}).out, "All is well in demo, old.\n");
    daemon.on("GET /v1/overlays/old/members?status=dead", 200, R"({"members":[{"name":"b"}]})");
    const Ended ended = ask(daemon, {"status"});
    EXPECT_EQ(ended.code, kProblems);
    EXPECT_TRUE(ended.out.contains("error: [old] b is dead")) << ended.out;
}

void expect_problem(const Daemon& daemon, const std::string& text) {
    const Ended ended = ask(daemon, {"status"});
    EXPECT_EQ(ended.code, kProblems) << ended.err;
    EXPECT_TRUE(ended.out.contains(text)) << ended.out;
}

TEST(Status, what_could_not_be_examined_is_not_well) {
    Daemon daemon;
    daemon.info(R"("is_ready":false,"not_ready":["it is stopping"])");
    expect_problem(daemon, "it is stopping");
    daemon.on("GET /v1/info", 200, R"({"is_ready":true,"overlays":3})");
    expect_problem(daemon, "2 overlays could not be examined");
    daemon.info(R"("is_ready":true)");
    daemon.demo("status", R"({"detail":"too busy"})", 503);
    expect_problem(daemon, "too busy");
    daemon.demo("status", "{}");
    expect_problem(daemon, "the answer is no status");
    daemon.on("GET /v1/overlays", 200, R"({"overlays":[]})");
    daemon.on("GET /v1/info", 200, R"({"is_ready":true,"overlays":0})");
    expect_problem(daemon, "this daemon is in no overlay");
}

TEST(Status, top_and_the_lists_work_while_the_status_is_refused) {
    Daemon daemon;
    daemon.demo("status", R"({"detail":"too busy"})", 503);
    daemon.demo("members?status=dead", R"({"members":[{"name":"b"}]})");
    daemon.demo("members", R"({"members":[]})");
    daemon.demo("events?members=1&events=0&from=now", "{}");
    expect_problem(daemon, "too busy");
    const Ended top = ask(daemon, {"top", "-n", "1"});
    EXPECT_EQ(top.code, 0) << top.err;
    EXPECT_TRUE(top.out.contains("error: b is dead")) << top.out;
    daemon.demo("services", R"({"services":[{"name":"web","available":1,"instances":2}]})");
    const Ended list = ask(daemon, {"service", "list"});
    EXPECT_TRUE(list.out.contains("web           1          2\n")) << list.out;
    EXPECT_EQ(list.err, "warning: crashes and reasons are missing below: too busy\n");
}

TEST(History, entries_are_oldest_first_and_gaps_and_folds_are_marked) {
    Daemon daemon;
    daemon.demo("history?limit=1", R"({"now_ms":9000000})");
    daemon.demo("history?limit=200&since_ms=1800000&name=web&kind=instance&kind=away",
                R"({"complete_since_ms":1800001,"entries":[
        {"at_ms":5000,"last_at_ms":6000,"kind":"away","event":"vanished"},
        {"at_ms":3000,"last_at_ms":4000,"count":12,"text":"web fails","reason":"503\u001b"},
        {"at_ms":1000,"last_at_ms":2000,"kind":"away","event":"stopped"}]})");
    const Ended ended = ask(daemon, {"history", "web", "--since", "2h", "--kind", "instance"});
    const std::string indent(format_date(0).size() + 2, ' ');
    EXPECT_EQ(ended.out,
              fmt::format("{1}  -- this daemon did not run for 1.0 s,\n{0}-- until {2}\n"
                          "{3}  web fails: 503\\x1b\n{0}(the last of 12 changes, at {4})\n"
                          "{5}  -- this daemon ended without a stop after this time,\n"
                          "{0}-- and started again at {6}\n",
                          indent, format_date(1000), format_date(2000), format_date(3000),
                          format_date(4000), format_date(5000), format_date(6000)));
    EXPECT_EQ(ended.err,
              "this daemon has no complete history before " + format_date(1800001) + "\n");
}

TEST(History, a_cut_is_reported) {
    Daemon daemon;
    daemon.demo("history?limit=1", R"({"is_cut":true,"entries":[{"text":"b died"}]})");
    EXPECT_TRUE(ask(daemon, {"history", "--limit", "1"}).err.contains("raise --limit above 1"));
}

TEST(History, a_printed_time_can_be_given_again) {
    Daemon daemon;
    daemon.demo("history?limit=1", "{}");
    ask(daemon, {"history", "--until", format_date(1'800'000'000'000).substr(0, 19)});
    EXPECT_TRUE(daemon.asked().back().target.ends_with("until_ms=1800000000000"));
}

TEST(History, wrong_times_and_limits_are_usage_errors) {
    Daemon daemon;
    daemon.demo("history?limit=1", R"({"now_ms":9000000})");
    for (const char* time : {"yesterday", "2", "2026-02-30", "2026-01-31 03:00 x", ""}) {
        EXPECT_EQ(ask(daemon, {"history", "--since", time}).code, 2) << time;
    }
    EXPECT_EQ(ask(daemon, {"history", "--since", "1h", "--until", "2h"}).code, 2);
    EXPECT_EQ(ask(daemon, {"history", "--limit", "10001"}).code, 2);
}

TEST(ServiceLists, a_service_that_has_crashed_stays_in_the_list) {
    Daemon daemon;
    daemon.demo("services", R"({"services":[{"name":"web","available":1,"instances":2}]})");
    daemon.status(R"("services":[{"name":"pay","state":"down","crashed":1},
                                 {"name":"web","state":"short","needs":2,"failing":1}])");
    EXPECT_EQ(ask(daemon, {"service", "list"}).out,
              "NAME  AVAILABLE  INSTANCES  NEEDS  STATE             TAGS\n"
              "pay           0          0         down: 1 crashed\n"
              "web           1          2      2  short: 1 failing\n");
    EXPECT_FALSE(ask(daemon, {"service", "list", "--json"}).out.contains("pay"));
}

TEST(ServiceLists, show_asks_a_bounded_number_of_hosts_and_no_dead_one) {
    Daemon daemon;
    json::array missing{json::object{
        {"id", "web"}, {"status", "critical"}, {"host", "gone"}, {"host_status", "dead"}}};
    std::string words;
    for (int index = 0; index < 40; ++index) words += "word ";
    for (std::size_t index = 0; index <= kInstancesAskedMax; ++index) {
        const std::string host = fmt::format("h{}", index);
        missing.push_back(json::object{{"id", "web"},
                                       {"status", "critical"},
                                       {"host", host},
                                       {"host_id", "0a"},
                                       {"host_status", "alive"}});
        if (index == 0) continue;
        daemon.demo("local-services/web?host=" + host + "&host_id=0a",
                    R"({"checks":[{"status":"passing","output":"fine"},
                        {"status":"critical","output":")" +
                        words + R"(\nlast\u001b"}]})");
    }
    daemon.demo("services/web", json::serialize(json::object{{"missing", missing}}));
    daemon.demo("status/services/web", "{}");
    const Ended ended = ask(daemon, {"service", "show", "web"});
    EXPECT_EQ(ended.code, 0);
    EXPECT_EQ(
        std::ranges::count_if(daemon.asked(),
                              [](const Asked& asked) { return asked.target.contains("host="); }),
        kInstancesAskedMax);
    EXPECT_TRUE(ended.out.contains("no output from h0")) << ended.out;
    EXPECT_TRUE(ended.out.contains("word\n  last\\x1b\n")) << ended.out;
    EXPECT_FALSE(ended.out.contains("fine") || ended.out.contains("from gone")) << ended.out;
    EXPECT_LE(widest_line(ended.out), kLineColumns) << ended.out;
    EXPECT_TRUE(ended.err.contains("1 more instance:")) << ended.err;
}

TEST(ServiceLists, needs_is_sent_only_if_given_and_has_a_limit) {
    Daemon daemon;
    ask(daemon, {"service", "register", "db"});
    EXPECT_FALSE(daemon.asked().back().body.contains("needs"));
    ask(daemon, {"service", "register", "db", "--needs", "10000"});
    EXPECT_TRUE(daemon.asked().back().body.contains(R"("needs":10000)"));
    EXPECT_EQ(ask(daemon, {"service", "register", "db", "--needs", "10001"}).code, 2);
    EXPECT_TRUE(ask(daemon, {"service", "unit", "db", "--needs", "2"}).out.contains("--needs=2"));
}

}  // namespace
}  // namespace grapevine::cli::status_test
