#include "api/settled_view.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <string>

#include "api/routes.hpp"
#include "api/testing/bench.hpp"

namespace grapevine::api::testing::settled_view_test {
namespace {

std::shared_ptr<FakeExchange> ask_operation(Bench& bench, std::string_view operation) {
    const auto all = routes();
    const auto route = std::ranges::find(all, operation, &Route::operation);
    if (route == all.end()) return nullptr;
    std::string path(route->pattern);
    for (const std::string_view placeholder : {"{overlay}", "{name}"}) {
        const std::size_t at = path.find(placeholder);
        if (at != std::string::npos) path.replace(at, placeholder.size(), "a");
    }
    return bench.ask(std::string(route->method), path, route->body == Body::none ? "" : "{}");
}

TEST(SettledView, nothing_speaks_for_all_while_members_are_missing) {
    for (const std::string_view operation : kNeedSettledView) {
        Bench bench;
        bench.control.view_check = refuse(Refusal::Code::unavailable, "too few", "wait");
        const auto exchange = ask_operation(bench, operation);
        ASSERT_TRUE(exchange && exchange->response) << operation;
        EXPECT_EQ(exchange->response->status, 503) << operation;
        EXPECT_TRUE(exchange->response->body.contains("too few")) << operation;
        EXPECT_EQ(bench.ask("GET", "/v1/overlays/a/members")->response->status, 200);
    }
}

TEST(SettledView, a_question_waits_for_the_start_and_is_checked_again_then) {
    for (const bool has_members : {true, false}) {
        Bench bench;
        FakeServices& services = *bench.control.current_services;
        services.has_settled = false;
        const auto early = bench.ask("GET", "/v1/overlays/a/owners?key=k");
        EXPECT_FALSE(early->response);
        if (!has_members) bench.control.view_check = refuse(Refusal::Code::unavailable, "too few");
        services.has_settled = true;
        services.change();
        ASSERT_TRUE(early->response);
        EXPECT_EQ(early->response->status, has_members ? 200 : 503);
    }
}

}  // namespace
}  // namespace grapevine::api::testing::settled_view_test
