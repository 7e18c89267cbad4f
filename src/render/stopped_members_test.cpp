#include <gtest/gtest.h>

#include "render/testing.hpp"

namespace grapevine::render::stopped_members_test {
namespace {

using namespace testing;

/// /a has the members a and b, with a grace of ten seconds. /plain has them without a grace.
struct Grace : ::testing::Test, World {
    Grace() {
        set_member("b");
        const char* const names = "{{#m}}{{name}}{{/m}}";
        file() = make_template("/a", names, {.name = "m", .kind = Kind::members, .grace = 10s});
        group().timing.quiet = 0s;
        host.config.groups.push_back(
            {.name = "plain",
             .templates = {make_template("/plain", names, {.name = "m", .kind = Kind::members})}});
        start();
    }
    void stop_b() {
        members["b"].as_object()["status"] = "left";
        members["b"].as_object()["may_be_restarting"] = true;
        tell({"member", "", json::object{{"member", members["b"]}}});
    }
};

TEST_F(Grace, a_restart_changes_only_lists_without_it) {
    stop_b();
    run(9s);
    EXPECT_EQ(host.text("/plain"), "a");
    set_member("b");
    run(1min);
    EXPECT_EQ(host.text("/plain"), "ab");
    EXPECT_TRUE(host.runs.empty());
}

TEST_F(Grace, a_member_that_stays_away_is_dropped_at_its_end) {
    stop_b();
    run(9900ms);
    EXPECT_EQ(host.text(), "ab");
    run(200ms);
    EXPECT_EQ(host.text(), "a");
}

TEST_F(Grace, a_death_and_a_lasting_absence_get_none) {
    for (const char* status : {"dead", "left"}) {
        set_member("b", status);
        run(100ms);
        EXPECT_EQ(host.text(), "a") << status;
        set_member("b");
        run(1min);
    }
}

TEST_F(Grace, a_retirement_ends_it) {
    stop_b();
    run(1s);
    tell({"member", "", {{"kind", "forgotten"}, {"member", members["b"]}}});
    run(100ms);
    EXPECT_EQ(host.text(), "a");
}

TEST_F(Grace, a_member_that_restarts_together_with_our_daemon_stays) {
    host.stop_daemon();
    members.erase("b");
    set_member("c");
    run(1s);
    host.start_daemon();
    run(8s);
    EXPECT_EQ(host.text("/plain"), "ac");
    EXPECT_EQ(host.text(), "abc");
    run(4s);
    EXPECT_EQ(host.text(), "ac");
}

}  // namespace
}  // namespace grapevine::render::stopped_members_test
