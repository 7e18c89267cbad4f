#include "daemon/pump/event_requests.hpp"

#include <gtest/gtest.h>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::event_requests_test {
namespace {

using EventRequestsTest = PumpTest;

TEST_F(EventRequestsTest, published_events_are_reported_in_order) {
    const auto publish = [&](const control::Publish& wanted) {
        return wait<control::PublishReceipt>(
            [&](const auto& reply) { pump_->publish(wanted, reply); });
    };
    const control::PublishReceipt first = publish({.topic = "first"}).value();
    ASSERT_TRUE(publish({.topic = "second"}));
    const auto events = reported<control::LogItem::Event>();
    ASSERT_EQ(events.size(), 2U);
    EXPECT_EQ(events[0].topic(), "first");
    EXPECT_EQ(events[1].sequence, first.sequence + 1);
}

TEST_F(EventRequestsTest, a_dependency_that_cannot_exist_is_refused) {
    const auto receipt = wait<control::PublishReceipt>([&](const auto& reply) {
        pump_->publish(control::Publish{.topic = "a", .after = {control::EventId{}}}, reply);
    });
    ASSERT_FALSE(receipt);
    EXPECT_EQ(receipt.error().field, "event");
    EXPECT_TRUE(reported<control::LogItem::Event>().empty());
}

}  // namespace
}  // namespace grapevine::daemon::event_requests_test
