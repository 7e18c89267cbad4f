#include "daemon/host/overlay_launcher.hpp"

#include <gtest/gtest.h>

#include "daemon/host/testing.hpp"

namespace grapevine::daemon::overlay_launcher_test {
namespace {

using OverlayLauncherTest = HostTest;

TEST_F(OverlayLauncherTest, an_overlay_that_is_opened_again_keeps_its_log_and_its_map) {
    create("a");
    ASSERT_TRUE(ask([](control::OverlayMap& map) { return map.put_state({.key = "kept"}); }));
    const auto log = host_.log("a");
    host_.renew();
    until([&] { return show("a").state == "running"; });
    EXPECT_EQ(host_.log("a"), log);
    EXPECT_TRUE(ask([](control::OverlayMap& map) { return map.state("kept", ""); }));
}

TEST_F(OverlayLauncherTest, a_removed_overlay_leaves_nothing_on_the_disk) {
    const control::OverlayView first = create("a");
    ASSERT_TRUE(ask([](control::OverlayMap& map) { return map.put_state({.key = "old"}); }));
    ASSERT_TRUE(wait<void>([&](const auto& reply) { host_.remove_overlay("a", reply); }));
    EXPECT_EQ(host_.log("a"), nullptr);
    EXPECT_NE(create("a").id, first.id);
    EXPECT_FALSE(ask([](control::OverlayMap& map) { return map.state("old", ""); }));
}

}  // namespace
}  // namespace grapevine::daemon::overlay_launcher_test
