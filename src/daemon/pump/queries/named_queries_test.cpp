#include "daemon/pump/queries/named_queries.hpp"

#include <gtest/gtest.h>
#include <string>
#include <variant>
#include <vector>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::named_queries_test {
namespace {

class NamedQueriesTest : public PumpTest {
protected:
    static constexpr std::uint64_t kTicket = 7;

    ~NamedQueriesTest() override { pump_.reset(); }  // It may still add to `items_`.

    void ask(const std::string& name) {
        pump_->query(
            kTicket, {.name = name, .patience_ms = 120'000},
            [this](Outcome<control::QueryItem> item) { items_.push_back(std::move(item)); });
    }
    /// Waits for one answer and the end.
    std::string answer() {
        until([&] { return items_.size() == 2; });
        EXPECT_TRUE(std::holds_alternative<control::QueryEnd>(items_.at(1).value()));
        return std::string(as_text(std::get<control::QueryAnswer>(items_.at(0).value()).payload));
    }

    std::vector<Outcome<control::QueryItem>> items_;
};

TEST_F(NamedQueriesTest, a_built_in_query_is_answered_without_an_application) {
    ask("version");
    EXPECT_TRUE(answer().contains(GRAPEVINE_VERSION));
    EXPECT_TRUE(queries_.empty());
}

TEST_F(NamedQueriesTest, another_query_is_answered_by_an_application) {
    ask("load");
    until([&] { return !queries_.empty(); });
    const client::QueryDesk::Query& query = queries_.at(0);
    EXPECT_EQ(query.name, "load");
    pump_->answer_query(query.from, query.number, client::QueryDesk::Verdict::answered, {'4', '2'});
    EXPECT_EQ(answer(), "42");
}

TEST_F(NamedQueriesTest, an_open_query_is_refused_when_the_overlay_ends) {
    ask("load");
    pump_.reset();
    ASSERT_EQ(items_.size(), 1U);
    EXPECT_FALSE(items_[0]);
}

TEST_F(NamedQueriesTest, an_ended_query_gets_nothing_more) {
    ask("load");
    pump_->end_query(kTicket);
    pump_.reset();
    EXPECT_TRUE(items_.empty());
}

}  // namespace
}  // namespace grapevine::daemon::named_queries_test
