#include "daemon/host/query_router.hpp"

#include <gtest/gtest.h>
#include <string>
#include <variant>
#include <vector>

#include "daemon/host/testing.hpp"

namespace grapevine::daemon::query_router_test {
namespace {

using QueryRouterTest = HostTest;

TEST_F(QueryRouterTest, carries_a_query_to_an_application_and_its_answer_back) {
    create("a");
    std::vector<control::QueryCall> calls;
    const auto serving =
        host_.serve("a", "load", [&](const control::QueryCall& call) { calls.push_back(call); });
    std::vector<control::QueryItem> items;
    const auto asking = host_.query(
        "a", {.name = "load", .patience_ms = 120'000},
        [&](const Outcome<control::QueryItem>& item) { items.push_back(item.value()); });
    until([&] { return !calls.empty(); });
    ASSERT_TRUE(host_.answer_query("a", calls.at(0).id, {'4', '2'}));
    until([&] { return items.size() == 2; });
    EXPECT_EQ(as_text(std::get<control::QueryAnswer>(items.at(0)).payload), "42");
    EXPECT_EQ(std::get<control::QueryEnd>(items.at(1)).answered.size(), 1U);
}

TEST_F(QueryRouterTest, a_released_query_gets_no_answer) {
    create("a");
    bool is_first_answered = false;
    bool is_second_answered = false;
    host_.query("a", {.name = "version"}, [&](const auto& /*item*/) { is_first_answered = true; })
        .reset();
    const auto second = host_.query("a", {.name = "version"},
                                    [&](const auto& /*item*/) { is_second_answered = true; });
    until([&] { return is_second_answered; });
    EXPECT_FALSE(is_first_answered);
}

TEST_F(QueryRouterTest, a_query_to_an_unknown_overlay_is_refused_at_once) {
    std::vector<Refusal::Code> codes;
    const auto asking = host_.query(
        "b", {.name = "version"},
        [&](const Outcome<control::QueryItem>& item) { codes.push_back(item.error().code); });
    EXPECT_EQ(codes, std::vector{Refusal::Code::not_found});
}

}  // namespace
}  // namespace grapevine::daemon::query_router_test
