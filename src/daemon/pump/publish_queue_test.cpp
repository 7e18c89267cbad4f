// Requests to publish while a member cannot keep up: in turn, within bounds, never silently.

#include "daemon/pump/publish_queue.hpp"

#include <gtest/gtest.h>
#include <vector>

#include "base/limits.hpp"
#include "daemon/limits.hpp"
#include "runtime/testing.hpp"

namespace grapevine::daemon::publish_queue_test {
namespace {

using namespace std::chrono_literals;

struct Fixture {
    runtime::Loop loop;
    Instant ready_at{};
    std::vector<std::string> published;
    std::vector<PublishQueue::Receipt> receipts;
    std::optional<control::PressureView> pressure =
        control::PressureView{MemberId(7), "m7", 900, 45, 1000};
    bool is_held = false;
    int held_up = 0;
    std::optional<PublishQueue> queue;

    explicit Fixture(Duration timeout = 1h) {
        queue.emplace(
            loop,
            PublishQueue::Hooks{[this](Instant now) { return is_held ? now + 1ms : ready_at; },
                                [this] { ++held_up; },
                                [this](control::Publication wanted) {
                                    published.push_back(std::get<control::Publish>(wanted).topic);
                                    return control::PublishReceipt{"01", 1, published.size()};
                                },
                                [this](Instant) { return pressure; }},
            timeout);
    }
    void publish(std::string topic, std::size_t bytes = 1) {
        queue->publish(
            control::Publish{std::move(topic), Bytes(bytes)},
            [this](PublishQueue::Receipt receipt) { receipts.push_back(std::move(receipt)); });
    }
};

TEST(PublishQueue, nobody_waits_while_everybody_keeps_up) {
    Fixture f;
    f.publish("a");
    EXPECT_EQ(f.published, std::vector<std::string>{"a"});
    ASSERT_EQ(f.receipts.size(), 1U);
    EXPECT_EQ(f.receipts[0]->sequence, 1U);
    EXPECT_EQ(f.held_up, 0);
}

TEST(PublishQueue, who_waits_is_served_in_order_when_it_is_time) {
    Fixture f;
    f.is_held = true;
    f.publish("a");
    f.publish("b");
    EXPECT_TRUE(f.published.empty());
    EXPECT_EQ(f.queue->size(), 2U);
    EXPECT_EQ(f.held_up, 2);
    f.is_held = false;
    runtime::run_until(f.loop, [&] { return f.receipts.size() == 2; });
    EXPECT_EQ(f.published, (std::vector<std::string>{"a", "b"}));
    EXPECT_EQ(f.receipts.size(), 2U);
    EXPECT_EQ(f.queue->counters().delayed, 2U);
}

TEST(PublishQueue, one_request_above_the_limit_is_refused_as_busy_and_told_why) {
    Fixture f;
    f.ready_at = kNever;
    for (std::size_t i = 0; i < kPublishesWaitingMax; ++i) f.publish("a");
    EXPECT_TRUE(f.receipts.empty());
    f.publish("b");
    ASSERT_EQ(f.receipts.size(), 1U);
    const Refusal& refusal = f.receipts[0].error();
    EXPECT_EQ(refusal.code, Refusal::Code::busy);
    EXPECT_EQ(refusal.retry_seconds, 1U);
    EXPECT_NE(refusal.message.find("'m7' gets 45 events a second"), std::string::npos);
    EXPECT_EQ(f.queue->counters().refused, 1U);
}

TEST(PublishQueue, nobody_waits_for_longer_than_two_seconds) {
    Fixture f;
    f.ready_at = kNever;
    f.pressure->limit = 20;
    for (int i = 0; i < 40; ++i) f.publish("a");
    EXPECT_TRUE(f.receipts.empty());
    f.publish("b");
    ASSERT_EQ(f.receipts.size(), 1U);
    EXPECT_EQ(f.receipts[0].error().retry_seconds, 3U);
}

TEST(PublishQueue, the_bytes_that_wait_are_bounded) {
    Fixture f;
    f.ready_at = kNever;
    for (std::size_t i = 0; i < kPublishBytesWaitingMax / kEventPayloadBytesMax; ++i) {
        f.publish("a", kEventPayloadBytesMax);
    }
    EXPECT_TRUE(f.receipts.empty());
    f.publish("b", 1);
    EXPECT_EQ(f.receipts.size(), 1U);
}

TEST(PublishQueue, the_end_is_told_to_those_who_wait) {
    Fixture f;
    f.ready_at = kNever;
    f.publish("a");
    f.queue.reset();
    ASSERT_EQ(f.receipts.size(), 1U);
    EXPECT_EQ(f.receipts[0].error().code, Refusal::Code::unavailable);
}

TEST(PublishQueue, a_full_network_of_our_own_is_named_as_such) {
    Fixture f;
    f.ready_at = kNever;
    f.pressure.reset();
    for (std::size_t i = 0; i <= kPublishesWaitingMax; ++i) f.publish("a");
    ASSERT_EQ(f.receipts.size(), 1U);
    EXPECT_NE(f.receipts[0].error().message.find("network of this host"), std::string::npos);
}

TEST(PublishQueue, a_request_whose_turn_does_not_come_is_refused_as_busy) {
    Fixture f(5ms);
    f.is_held = true;
    f.publish("a");
    runtime::run_until(f.loop, [&] { return !f.receipts.empty(); });
    EXPECT_TRUE(f.published.empty());
    EXPECT_EQ(f.receipts.at(0).error().code, Refusal::Code::busy);
}

}  // namespace
}  // namespace grapevine::daemon::publish_queue_test
