#include <algorithm>
#include <gtest/gtest.h>

#include "cli/testing.hpp"

namespace grapevine::cli::groups_test {
namespace {

constexpr const char* kIdle =
    R"({"name":"mailers","topic":"order.*","workers":0,"hosts":[],"waiting":150,"running":0,)"
    R"("oldest_age_ms":4200,"failing":1,"failures_max":7,"dropped":3})";
constexpr const char* kBusy =
    R"({"name":"resizers","topic":"picture.>","workers":1,"waiting":0,"running":0,"dropped":0,)"
    R"("hosts":[{"id":"01","name":"web-1","workers":1,"slots":4}]})";
constexpr const char* kRetirements = "POST /v1/overlays/demo/retirements";

class GroupCommands : public ::testing::Test {
protected:
    GroupCommands() {
        daemon_.on("GET /v1/overlays/demo/groups", 200,
                   fmt::format(R"({{"groups":[{},{}]}})", kIdle, kBusy));
        daemon_.on("DELETE /v1/overlays/demo/groups/mailers?topic=order.%2A", 200,
                   fmt::format(R"({{"groups":[{}]}})", kIdle));
    }

    Ended command(std::vector<std::string> words) {
        words.insert(words.end(), {"-o", "demo"});
        return ask(daemon_, std::move(words));
    }
    bool has_deleted() { return std::ranges::count(daemon_.asked(), "DELETE", &Asked::method) > 0; }

    FakeDaemon daemon_;
};

TEST_F(GroupCommands, the_table_has_the_jobs_of_each_group) {
    EXPECT_EQ(command({"groups"}).out,
              "GROUP     WORKERS  WAITING  RUNNING  OLDEST  FAILING  DROPPED  TOPIC\n"
              "mailers         0      150        0   4.2 s   1 (7x)        3  order.*\n"
              "resizers        1        0        0                0        0  picture.>\n");
}

TEST_F(GroupCommands, one_group_has_its_hosts_and_no_column_for_drops_without_any) {
    EXPECT_EQ(command({"groups", "resizers"}).out,
              "GROUP     WORKERS  WAITING  RUNNING  OLDEST  FAILING  TOPIC\n"
              "resizers        1        0        0                0  picture.>\n"
              "\n"
              "HOST   WORKERS  SLOTS\n"
              "web-1        1      4\n");
    EXPECT_EQ(command({"groups", "resizer"}).code, 4);
}

TEST_F(GroupCommands, a_pattern_retires_the_groups_without_workers) {
    EXPECT_EQ(command({"retire", "*ers", "--dry-run"}).out,
              "would retire the group mailers (order.*), and discard 150 jobs\n"
              "skipped: the group resizers (picture.>) still has workers\n");
    EXPECT_FALSE(has_deleted());
    EXPECT_EQ(command({"retire", "mailers"}).out,
              "retired the group mailers (order.*), and discarded 150 jobs\n");
}

TEST_F(GroupCommands, one_name_that_cannot_be_retired_changes_nothing) {
    EXPECT_EQ(command({"retire", "mailers", "resizers"}).code, 1);
    EXPECT_EQ(command({"retire", "mailers", "unknown"}).code, 4);
    EXPECT_TRUE(command({"retire", "mailer"}).err.contains("see 'grapevine groups'"));
    EXPECT_EQ(command({"retire", "--group", "mailers", "unknown"}).code, 4);
    EXPECT_FALSE(has_deleted());
}

TEST_F(GroupCommands, a_name_with_several_topics_needs_one_of_them) {
    daemon_.on("GET /v1/overlays/demo/groups", 200,
               fmt::format(R"({{"groups":[{},{{"name":"mailers","topic":"other"}}]}})", kIdle));
    EXPECT_TRUE(command({"retire", "mailers"}).err.contains("say which with --topic"));
    EXPECT_EQ(command({"retire", "mailers", "--topic", "order"}).code, 4);
    EXPECT_FALSE(has_deleted());
    EXPECT_EQ(command({"retire", "mailers", "--topic", "order.*"}).out,
              "retired the group mailers (order.*), and discarded 150 jobs\n");
}

TEST_F(GroupCommands, a_host_that_is_away_is_shown_and_keeps_its_group) {
    daemon_.on("GET /v1/overlays/demo/groups", 200,
               R"({"groups":[{"name":"mailers","topic":"order.*","absent_hosts":["web-2"]}]})");
    EXPECT_TRUE(command({"groups", "mailers"}).out.ends_with("may have workers: web-2\n"));
    EXPECT_TRUE(command({"retire", "mailers"}).err.contains("grapevine retire --host web-2"));
    EXPECT_FALSE(has_deleted());
}

TEST_F(GroupCommands, a_name_of_a_group_and_a_service_needs_a_flag) {
    daemon_.on(kRetirements, 200, R"({"hosts":[],"services":["mailers"],"skipped":[]})");
    EXPECT_TRUE(command({"retire", "mailers"}).err.contains("say which with --group"));
    EXPECT_EQ(command({"retire", "--service", "mailers"}).out, "retired services: mailers\n");
    EXPECT_FALSE(has_deleted());
    EXPECT_EQ(command({"retire", "--group", "mailers"}).code, 0);
    EXPECT_TRUE(has_deleted());
}

TEST_F(GroupCommands, a_worker_without_its_command_sends_no_request) {
    for (const char* program : {"no-such-program", "/nonexistent/program", "/"}) {
        const Ended ended =
            run_command({"work", "a", "b", "--", program}, {}, {{"GRAPEVINE_URL", daemon_.url()}});
        EXPECT_EQ(ended.code, 4) << program;
        EXPECT_TRUE(ended.err.contains(program)) << ended.err;
    }
    EXPECT_TRUE(daemon_.asked().empty());
}

TEST_F(GroupCommands, one_slot_too_many_is_wrong_usage) {
    EXPECT_EQ(command({"work", "a", "b", "true", "--concurrency", "1025"}).code, 2);
}

}  // namespace
}  // namespace grapevine::cli::groups_test
