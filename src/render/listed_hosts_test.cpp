#include <gtest/gtest.h>

#include "render/testing.hpp"

namespace grapevine::render::listed_hosts_test {
namespace {

using namespace testing;

/// The file names the host b, whose instance was the last one, and failed before admission began.
struct HeldFile : ::testing::Test, World {
    void SetUp() override {
        set_web("a", false);
        set_member("b");
        set_web("b");
        start();
        set_web("b", false);
        run(1min);
        ASSERT_FALSE(host.saved.contains("hosts.g"));
        members["a"].as_object()["role"] = "any";
        host.stop_daemon();
        run(1s);
        host.start_daemon();
        run(1min);
        ASSERT_EQ(host.text(), "b");
    }

    void evict_b() {
        evicted.push_back({{"id", "b"}, {"status", "evicted"}});
        tell({"member", "", {{"kind", "forgotten"}, {"member", members["b"]}}});
        members.erase("b");
        instances.erase("b");
    }
};

TEST_F(HeldFile, loses_a_host_that_is_evicted_while_the_renderer_is_away) {
    host.renderer.reset();
    evict_b();
    start();
    EXPECT_EQ(host.text(), "");
}

TEST_F(HeldFile, does_not_wait_long_after_a_failed_request) {
    host.failing_path = "/admission";
    evict_b();
    run(2s);
    ASSERT_TRUE(host.log.contains("the evictions cannot be read"));
    host.failing_path = "none";
    run(3s);
    EXPECT_EQ(host.text(), "");
}

TEST_F(HeldFile, follows_other_lists_while_that_one_is_empty_also_after_a_restart) {
    evict_b();
    run(1min);
    host.renderer.reset();
    file().text = Template::parse("{{#web}}{{host}}{{/web}}:{{#all}}{{name}}{{/all}}").value();
    file().reads.push_back({.name = "all", .kind = Kind::members});
    start();
    EXPECT_EQ(host.text(), ":a");
}

TEST_F(HeldFile, gets_the_next_instance_without_the_usual_interval) {
    evict_b();
    run(1500ms);
    ASSERT_EQ(host.text(), "");
    set_web("a");
    run(1s);
    EXPECT_EQ(host.text(), "a");
    set_web("a", false);
    run(1min);
    EXPECT_EQ(host.text(), "a") << "the minimum holds again";
}

/// The file has lost the evicted host b, and keeps the last instance of "db", which was on c.
struct KeptList : ::testing::Test, World {
    void SetUp() override {
        members["a"].as_object()["role"] = "any";
        set_member("b");
        set_member("c");
        set_web("b");
        file().text = Template::parse("{{#web}}{{host}}{{/web}}:{{#db}}{{host}}{{/db}}").value();
        file().reads.push_back({.name = "db", .subject = "db", .minimum = 1});
        start();
        for (const bool is_available : {true, false}) {
            const json::object db{{"id", "db"},
                                  {"name", "db"},
                                  {"host", "c"},
                                  {"host_id", "c"},
                                  {"is_available", is_available}};
            tell({"service", "", json::object{{"instance", db}}});
            run(1min);
        }
        evict("b");
        demand(true);
        run(1s);
        ASSERT_EQ(host.text(), "a:c");
    }

    void demand_without(const char* id) {
        tell({"confirm", "", {{"service", "web"}, {"index", index}, {"evicted", id}}});
    }
    void evict(const std::string& name) {
        evicted.push_back({{"id", name}, {"status", "evicted"}});
        tell({"member", "", {{"kind", "forgotten"}, {"member", members[name]}}});
        members.erase(name);
        set_web(name, false);
    }
};

TEST_F(KeptList, is_no_refusal_for_the_other_list) {
    demand(true, "db");
    run(1s);
    ASSERT_EQ(host.confirmed.size(), 2U);
    EXPECT_EQ(string_at(host.confirmed[0], "refusal"), "");
    EXPECT_TRUE(string_at(host.confirmed[1], "refusal").contains("'db' has 0 entries"));
}

TEST_F(KeptList, loses_a_host_that_is_evicted_right_after_the_first) {
    evict("c");
    demand_without("c");
    run(1500ms);
    EXPECT_EQ(host.text(), "a:");
    ASSERT_EQ(host.confirmed.size(), 2U);
    EXPECT_EQ(string_at(host.confirmed[1], "evicted"), "c");
}

TEST_F(KeptList, confirms_an_eviction_only_if_no_list_of_the_file_names_that_host) {
    host.succeeds = [](const Command&) { return false; };
    evict("c");
    demand_without("c");
    demand_without("d");
    run(1min);
    ASSERT_EQ(host.confirmed.size(), 2U);
    EXPECT_EQ(string_at(host.confirmed[1], "evicted"), "d");
    EXPECT_EQ(string_at(host.confirmed[1], "refusal"), "");
    host.succeeds = [](const Command&) { return true; };
    run(2min);
    EXPECT_EQ(host.confirmed.size(), 3U);
}

}  // namespace
}  // namespace grapevine::render::listed_hosts_test
