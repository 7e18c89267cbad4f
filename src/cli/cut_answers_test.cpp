// Commands say when an answer of the daemon is not complete, or they fetch the rest.

#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>

#include "cli/json.hpp"
#include "cli/limits.hpp"
#include "cli/testing.hpp"
#include "control/limits.hpp"
#include "daemon/limits.hpp"

namespace grapevine::cli::cut_answers_test {
namespace {

struct Daemon : FakeDaemon {
    Daemon() {
        on("GET /v1/overlays", 200, R"({"overlays":[{"name":"demo"}]})");
        on("GET /v1/info", 200, R"({"is_ready":true})");
        for (const char* path : {"", "/status", "/members"}) demo(path, "{}");
    }
    void demo(const std::string& path, const std::string& body) {
        on("GET /v1/overlays/demo" + path, 200, body);
    }
};

void expect_warning_at(std::size_t limit, const std::string& path, const std::string& key,
                       const std::vector<std::string>& command) {
    Daemon daemon;
    for (const std::size_t count : {limit - 1, limit}) {
        json::object answer{{"is_ok", true}};
        answer[key] = json::array(count, json::object{{"host", "a"}});
        daemon.on("GET /v1/" + path, 200, json::serialize(answer));
        const std::string said = ask(daemon, command).err;
        EXPECT_EQ(said.contains(fmt::format("only {} {}", count, key)), count == limit) << key;
    }
}

TEST(CutAnswers, a_full_list_gets_a_warning) {
    expect_warning_at(kProblemsMax, "overlays/demo/status", "drains", {"status"});
    expect_warning_at(kAlertsMax, "overlays/demo/status", "alerts", {"status", "--json"});
    expect_warning_at(kConditionsMax, "info", "conditions", {"info"});
    expect_warning_at(kReadersNamedMax, "overlays/demo/services/web/readers", "readers",
                      {"service", "readers", "web"});
}

TEST(CutAnswers, a_full_table_of_a_summary_gets_a_warning) {
    Daemon daemon;
    for (const std::size_t count : {kSummaryRowsMax - 1, kSummaryRowsMax}) {
        daemon.demo("/summary",
                    fmt::format(R"({{"is_on":true,"levels":[{{"zone":"fra","rows":{}}}]}})",
                                json::serialize(json::array(count, json::object()))));
        EXPECT_EQ(ask(daemon, {"summary", "show"}).err.contains("parts of fra"),
                  count == kSummaryRowsMax);
    }
}

TEST(CutAnswers, the_list_of_aggregates_marks_a_cut_one) {
    Daemon daemon;
    daemon.demo("/aggregates",
                R"({"aggregates":[{"rows":[[0]]},{"rows":[[0],[0]],"is_truncated":true}]})");
    const std::string out = ask(daemon, {"aggregate", "list"}).out;
    EXPECT_TRUE(out.contains("2 (cut)") && !out.contains("1 (cut)")) << out;
}

TEST(CutAnswers, top_reads_pages_up_to_its_limit_and_the_rest_for_the_next_picture) {
    Daemon daemon;
    const std::string news = "/events?members=1&events=0&";
    for (std::size_t page = 0; page < kTopPagesMax; ++page) {
        daemon.demo(news + (page == 0 ? "from=now" : fmt::format("cursor={}", page)),
                    fmt::format(R"({{"items":[{{}}],"next":"{}"}})", page + 1));
    }
    daemon.demo(fmt::format("{}cursor={}", news, kTopPagesMax),
                R"({"items":[{"type":"missed"}],"next":"end"})");
    daemon.demo(news + "cursor=end", R"({"items":[],"next":"end"})");
    EXPECT_FALSE(ask(daemon, {"top", "-n", "1"}).out.contains("changes are missing"));
    const Ended two = ask(daemon, {"top", "-n", "2", "--interval", "200ms"});
    EXPECT_TRUE(two.out.contains("changes are missing")) << two.out << two.err;
}

TEST(CutAnswers, a_watch_of_members_lists_them_again_after_missed_changes) {
    Daemon daemon;
    daemon.demo("/members", R"({"members":[{"name":"a"}]})");
    daemon.demo("/events?events=0&members=1&from=now",
                "event: missed\ndata: {}\n\nevent: ended\ndata: {}\n\n");
    const Ended ended = ask(daemon, {"members", "--watch", "--json"});
    const std::string present = "{\"kind\":\"present\",\"member\":{\"name\":\"a\"}}\n";
    EXPECT_EQ(ended.out, present + present);
    EXPECT_TRUE(ended.err.contains("changes are missing")) << ended.err;
}

TEST(CutAnswers, a_subscriber_learns_once_what_a_gossiperl_overlay_leaves_out) {
    Daemon daemon;
    daemon.on("POST /v1/overlays/demo/sessions", 200,
              "data: {\"type\":\"session\",\"id\":\"s\"}\n\ndata: {\"type\":\"paused\"}\n\n"
              "data: {\"type\":\"event\"}\n\n");
    daemon.on("PUT /v1/overlays/demo/sessions/s/subscriptions/events", 200, "{}");
    EXPECT_EQ(ask(daemon, {"subscribe", "-n", "1"}).err, "");
    daemon.demo("", R"({"protocol":"gossiperl"})");
    const Ended ended = ask(daemon, {"subscribe", "-n", "1"});
    EXPECT_EQ(ended.code, 0);
    EXPECT_EQ(ended.err.rfind("warning: with gossiperl's protocol"), 0U) << ended.err;
}

}  // namespace
}  // namespace grapevine::cli::cut_answers_test
