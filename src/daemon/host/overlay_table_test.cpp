#include "daemon/host/overlay_table.hpp"

#include <gtest/gtest.h>
#include <optional>

namespace grapevine::daemon::overlay_table_test {
namespace {

std::optional<Refusal::Code> code_of(const Outcome<HostedOverlay*>& found) {
    return found ? std::nullopt : std::optional(found.error().code);
}

TEST(OverlayTable, only_a_running_overlay_takes_requests) {
    OverlayTable table;
    EXPECT_EQ(code_of(table.find_running("a")), Refusal::Code::not_found);
    table.add("a").origin = OverlayOrigin::api;
    EXPECT_EQ(code_of(table.find_running("a")), Refusal::Code::unavailable);
    table.at("a").state = OverlayState::running;
    EXPECT_EQ(table.find_running("a"), table.get("a"));
}

TEST(OverlayTable, a_failed_overlay_is_refused_with_the_reason) {
    OverlayTable table;
    table.add("a").origin = OverlayOrigin::file;
    table.at("a").state = OverlayState::failed;
    table.at("a").obstacle = Refusal{Refusal::Code::unavailable, "the port is in use"};
    const auto found = table.find_running("a");
    ASSERT_FALSE(found);
    EXPECT_TRUE(found.error().message.contains("the port is in use"));
    EXPECT_EQ(found.error().cure, "the daemon keeps trying");
}

TEST(OverlayTable, an_overlay_of_the_file_cannot_be_changed_by_a_request) {
    OverlayTable table;
    table.add("file").origin = OverlayOrigin::file;
    table.add("api").origin = OverlayOrigin::api;
    EXPECT_EQ(code_of(table.find_changeable("file", "change")), Refusal::Code::conflict);
    EXPECT_TRUE(table.find_changeable("api", "change"));
}

TEST(OverlayTable, a_stopping_daemon_refuses_requests_and_keeps_its_overlays) {
    OverlayTable table;
    table.add("a").origin = OverlayOrigin::api;
    table.stop();
    EXPECT_EQ(code_of(table.find("a")), Refusal::Code::unavailable);
    EXPECT_NE(table.get("a"), nullptr);
}

}  // namespace
}  // namespace grapevine::daemon::overlay_table_test
