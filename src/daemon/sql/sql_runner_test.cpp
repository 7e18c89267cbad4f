#include "daemon/sql/sql_runner.hpp"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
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

TEST_F(SqlRunnerTest, a_statement_that_names_its_keys_gets_the_rows_of_a_scan) {
    create("a");
    for (const auto& pair : {std::pair("1", "2"), {"2", "3"}, {"3", "end"}, {"1025", "last"}}) {
        ASSERT_TRUE(ask([pair](control::OverlayMap& map) {
            return map.put_state({.key = pair.first, .value = pair.second});
        }));
    }
    const auto numbers = [](std::size_t count) {
        return "with recursive n(i) as (select 1025 union all select i - 1 from n limit " +
               std::to_string(count) + ") select value from n cross join state s on KEY = i || ''";
    };
    const std::vector<std::string> statements = {
        "select s.* from state s where KEY = '2'",
        "select value from state s where KEY in ('1', '3', 'none') order by 1",
        "select value from state s where KEY = 3",
        "select value from state s where KEY = (select value from state s where KEY = '1')",
        "select count(*), (select value from state s where KEY = '1') from state",
        // Without its key this fails.
        "select abs(coalesce((select value from state s where KEY = '1'), -1 << 63))",
        ("with recursive c(k) as (select '1' union all select value from c, state s where KEY = k) "
         "select k from c"),
        numbers(kSqlNamedKeysMax), numbers(kSqlNamedKeysMax + 1)};
    for (const std::string& statement : statements) {
        const auto with = [&](const char* key) {
            return run(boost::replace_all_copy(statement, "KEY", key));
        };
        const auto named = with("s.key");
        ASSERT_TRUE(named) << statement << ": " << named.error().message;
        EXPECT_FALSE(named->rows.empty()) << statement;
        EXPECT_EQ(named->rows, with("cast(s.key || '' as text)").value().rows) << statement;
    }
}

}  // namespace
}  // namespace grapevine::daemon::sql_runner_test
