#include "daemon/pump/admin/admin_requests.hpp"

#include <gtest/gtest.h>
#include <vector>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::admin_requests_test {
namespace {

using AdminRequestsTest = PumpTest;

TEST_F(AdminRequestsTest, a_rotation_replaces_the_key_of_the_ring) {
    const std::vector<KeyText> before = pump_->ring();
    ASSERT_TRUE(pump_->admin().rotate_keys({}));
    ASSERT_TRUE(written());
    until([&] { return pump_->admin().keys().is_complete; });
    ASSERT_EQ(pump_->ring().size(), 1U);
    EXPECT_NE(pump_->ring(), before);
}

TEST_F(AdminRequestsTest, a_rotation_without_an_unknown_member_changes_nothing) {
    const auto rotated = pump_->admin().rotate_keys({.without = {"nobody"}});
    ASSERT_FALSE(rotated);
    EXPECT_EQ(rotated.error().code, Refusal::Code::not_found);
    EXPECT_EQ(pump_->admin().keys().epoch, 0U);
}

TEST_F(AdminRequestsTest, a_wipe_needs_an_operator) {
    EXPECT_FALSE(pump_->admin().wipe({.part = "records"}));
    EXPECT_TRUE(pump_->admin().wipes().empty());
}

TEST_F(AdminRequestsTest, a_statement_is_checked_before_its_signature) {
    const auto set = wait<control::Decided<control::SummaryView>>([&](const auto& reply) {
        pump_->admin().set_summary({.name = "load", .sql = "select nonsense from members"}, reply);
    });
    ASSERT_FALSE(set);
    EXPECT_TRUE(set.error().message.contains("nonsense")) << set.error().message;
}

}  // namespace
}  // namespace grapevine::daemon::admin_requests_test
