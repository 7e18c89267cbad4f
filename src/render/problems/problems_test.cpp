#include <gtest/gtest.h>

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

}  // namespace
}  // namespace grapevine::render::problems_test
