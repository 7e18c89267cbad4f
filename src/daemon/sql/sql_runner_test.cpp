#include "daemon/sql/sql_runner.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "daemon/host/testing.hpp"

namespace grapevine::daemon::sql_runner_test {
namespace {

class SqlRunnerTest : public HostTest {
protected:
    Outcome<control::TableView> run(const std::string& sql) {
        return wait<control::TableView>(
            [&](const auto& reply) { host_.run_sql("a", {.sql = sql}, reply); });
    }
};

TEST_F(SqlRunnerTest, counts_statements_in_the_metrics_that_they_can_read) {
    create("a");
    ASSERT_TRUE(run("select name from members"));
    ASSERT_FALSE(run("select nonsense from members"));
    const auto counted =
        run("select name from metrics where name like 'sql\\_%' escape '\\' and value = 1");
    EXPECT_EQ(counted.value().rows.size(), 2U);  // Answered and refused, but not aborted.
}

TEST_F(SqlRunnerTest, refuses_the_statement_above_the_limit_and_answers_the_others) {
    create("a");
    std::vector<Outcome<control::TableView>> answers;
    for (std::size_t count = 0; count <= kSqlQueueMax; ++count) {
        host_.run_sql(
            "a", {.sql = "select name from members"},
            [&](Outcome<control::TableView> answer) { answers.push_back(std::move(answer)); });
    }
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers[0].error().code, Refusal::Code::busy);
    until([&] { return answers.size() == kSqlQueueMax + 1; });
    EXPECT_EQ(std::ranges::count_if(answers, [](const auto& answer) { return answer.has_value(); }),
              std::ptrdiff_t{kSqlQueueMax});
    EXPECT_TRUE(run("select name from members"));
}

}  // namespace
}  // namespace grapevine::daemon::sql_runner_test
