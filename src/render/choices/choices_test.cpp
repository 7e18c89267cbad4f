#include <gtest/gtest.h>

#include "render/testing.hpp"

namespace grapevine::render::choices_test {
namespace {

using namespace testing;

/// The file /a has the chosen instances on a and b, and the file /all those that all agree on.
struct Choices : ::testing::Test, World {
    Choices() {
        set_member("b");
        set_web("b");
        file().reads.front().choice = Choice{.service = "web"};
        host.config.groups.push_back({.name = "all", .templates = {make_template("/all")}});
    }

    void set_external(const std::string& checker) {
        set_member(checker);
        set_web(checker);
        json::object& row = instances[checker].as_object();
        row["is_external"] = true;
        row["address"] = "db.example";
        tell({"service", "", json::object{{"instance", row}}});
    }
    void remove(const std::string& name) {
        tell({"service", "", {{"kind", "removed"}, {"instance", instances[name]}}});
        instances.erase(name);
    }
};

TEST_F(Choices, only_a_list_that_asks_for_it_leaves_out_an_avoided_instance) {
    host.avoided = {"b"};
    start();
    EXPECT_EQ(host.text(), "a");
    EXPECT_EQ(host.text("/all"), "ab");
    host.avoided = {"a"};
    run(10s);
    EXPECT_EQ(host.text(), "b");
    EXPECT_EQ(host.text("/all"), "ab");
    EXPECT_TRUE(host.log.contains("(web on a is avoided, web on b is passing)")) << host.log;
}

TEST_F(Choices, alone_they_follow_a_daemon_that_has_just_started) {
    host.config.groups.pop_back();
    host.start_daemon();
    host.start_renderer();
    run(500ms);
    EXPECT_EQ(host.text(), "ab");
    for (int turn = 0; turn < 4; ++turn) {
        host.avoided = {turn % 2 == 0 ? "a" : "b"};
        run(4s);
        EXPECT_EQ(host.text(), turn % 2 == 0 ? "b" : "a");
    }
}

TEST_F(Choices, an_agreed_list_does_not_make_the_daemon_choose) {
    file().reads.front().choice.reset();
    start();
    EXPECT_EQ(host.text(), "ab");
    EXPECT_EQ(host.choices_asked, 0U);
}

TEST_F(Choices, a_failover_skips_the_default_quiet_time_and_another_change_does_not) {
    start();
    host.avoided = {"a"};
    run(200ms);
    EXPECT_EQ(host.text(), "b");
    run(1min);
    set_web("c");
    run(900ms);
    EXPECT_EQ(host.text(), "b");
    run(300ms);
    EXPECT_EQ(host.text(), "bc");
}

TEST_F(Choices, the_first_instance_after_none_skips_the_default_quiet_time_and_interval) {
    file().reads.front().minimum = 0;
    host.config.groups.front().timing.interval = 5s;
    start();
    run(1min);
    remove("a");
    remove("b");
    run(2500ms);
    EXPECT_EQ(host.text(), "");
    set_web("b");
    run(200ms);
    EXPECT_EQ(host.text(), "b");
}

TEST_F(Choices, a_drain_is_confirmed_only_when_the_file_has_the_new_choice) {
    host.avoided = {"b"};
    host.choice_time = 3s;
    start();
    set_web("a", false);
    host.avoided.clear();
    demand(true);
    while (host.confirmed.empty() && host.text() == "a") run(1ms);
    EXPECT_EQ(host.text(), "b");
    run(1s);
    ASSERT_EQ(host.confirmed.size(), 1U);
    EXPECT_EQ(string_at(host.confirmed.front(), "refusal"), "");
}

TEST_F(Choices, no_file_has_the_agreed_list_after_a_restart_of_the_daemon) {
    host.avoided = {"b"};
    host.choice_time = 3s;
    start();
    host.stop_daemon();
    run(5s);
    host.start_daemon();
    run(1min);
    EXPECT_EQ(host.runs.size(), 0U);
    host.avoided = {"a"};
    run(10s);
    EXPECT_EQ(host.text(), "b");
}

TEST_F(Choices, a_choice_that_cannot_be_read_keeps_its_file_and_stops_no_other) {
    start();
    host.is_choice_failing = true;
    run(500ms);
    EXPECT_FALSE(host.has_condition("template_failing"));
    set_web("c");
    demand(true);
    run(1min);
    EXPECT_EQ(host.text(), "ab");
    EXPECT_EQ(host.text("/all"), "abc");
    EXPECT_TRUE(host.has_condition("the chosen instances of web cannot be read"));
    EXPECT_EQ(host.confirmed.size(), 0U);
    host.is_choice_failing = false;
    run(3s);
    EXPECT_EQ(host.text(), "abc");
    EXPECT_FALSE(host.has_condition("template_failing"));
    EXPECT_EQ(host.confirmed.size(), 1U);
}

TEST_F(Choices, an_external_instance_keeps_its_place_and_slot_when_another_host_lists_it) {
    group().timing.quiet = group().timing.interval = 0s;
    const char* const text =
        "{{#web}}{{^is_free}}{{#is_external}}{{address}}{{/is_external}}{{/is_free}},{{/web}}";
    group().templates = {
        make_template("/a", "{{#web}}{{#is_external}}{{address}}{{/is_external}},{{/web}}"),
        make_template("/slots", text, {.name = "web", .subject = "web", .slots = 4})};
    start();
    set_external("c");
    run(1s);
    remove("a");
    run(1s);
    ASSERT_EQ(host.text("/slots"), ",,db.example,,");
    host.runs.clear();
    // The stream has the new one first.
    set_external("a");
    run(1s);
    remove("c");
    run(1s);
    EXPECT_EQ(host.runs.size(), 0U);
}

TEST_F(Choices, a_handler_does_not_run_for_a_field_that_its_saved_lists_lack) {
    handler();
    start();
    for (json::value& row : host.saved["handler.h"].at("lists").at("web").as_array())
        ASSERT_EQ(row.as_object().erase("is_external"), 1U);
    host.start_renderer();
    run(1min);
    EXPECT_EQ(host.runs.size(), 0U);
    set_web("c");
    run(1min);
    ASSERT_EQ(host.runs.size(), 1U);
    EXPECT_EQ(items_at(host.runs.front().input, "changes").size(), 1U);
}

}  // namespace
}  // namespace grapevine::render::choices_test
