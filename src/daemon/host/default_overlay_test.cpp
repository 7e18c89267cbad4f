#include "daemon/host/default_overlay.hpp"

#include <gtest/gtest.h>

namespace grapevine::daemon::default_overlay_test {
namespace {

TEST(FirstOverlayRule, the_only_overlay_keeps_the_files_when_others_are_added) {
    const FirstOverlay first = FirstOverlay().with({}).with({"prod"});
    EXPECT_EQ(first.of_files(), "prod");
    EXPECT_EQ(first.with({"a", "prod"}).of_files(), "prod");
}

TEST(FirstOverlayRule, of_two_overlays_that_come_together_none_is_first_until_one_goes) {
    const FirstOverlay first = FirstOverlay().with({"prod", "staging"});
    EXPECT_EQ(first, FirstOverlay());
    EXPECT_EQ(first.with({"prod"}).of_files(), "prod");
}

TEST(FirstOverlayRule, an_added_overlay_does_not_take_the_place_of_the_first) {
    const FirstOverlay both = FirstOverlay().with({"prod"}).with({"prod", "staging"});
    EXPECT_EQ(both.with({"staging"}).with({"staging"}), both);
}

TEST(FirstOverlayRule, an_overlay_that_replaces_all_others_is_first) {
    const FirstOverlay first = FirstOverlay().with({"demo"});
    EXPECT_EQ(first.with({"prod"}).of_files(), "prod");
    EXPECT_EQ(first.with({"demo", "prod"}).with({}).with({"prod"}).of_files(), "prod");
}

TEST(FirstOverlayRule, a_stored_name_alone_gets_the_files_only_as_the_only_overlay) {
    FirstOverlay stored;
    stored.name = "prod";
    const FirstOverlay both = stored.with({"prod", "staging"});
    EXPECT_EQ(both.name, "prod");
    EXPECT_EQ(both.of_files(), std::nullopt);
    EXPECT_EQ(both.with({"prod"}).of_files(), "prod");
}

}  // namespace
}  // namespace grapevine::daemon::default_overlay_test
