#include "protocol/event_bus.hpp"

#include <gtest/gtest.h>

#include "protocol/node.hpp"
#include "protocol/parts_testing.hpp"

namespace grapevine::protocol::event_bus_test {
namespace {

struct Host : testing::NodeParts {
    EventBus bus{membership, membership, records, packer, Epoch(1), config, {"private.*"}, 1, 2};

    Host() { bus.events().peer_joined({}, kPeer); }
    bool publish(std::string topic) {
        return bus.publish({}, {}, std::move(topic), {1}, {}).has_value();
    }
    /// The events that were delivered here since the last call.
    std::vector<Events::Deliver> drain() {
        Outbox<Node::Action> outbox;
        bus.drain_events({}, outbox);
        bus.drain_channels({}, outbox);
        std::vector<Node::Action> actions;
        while (auto action = outbox.pop()) actions.push_back(*std::move(action));
        return testing::only<Events::Deliver>(actions);
    }
};

TEST(EventBus, an_event_goes_to_the_driver_and_to_the_packer) {
    Host host;
    ASSERT_TRUE(host.publish("news"));
    EXPECT_EQ(host.drain().size(), 1U);
    EXPECT_EQ(testing::only<wire::EventFragment>(host.flush().at(0).packet).size(), 1U);
}

TEST(EventBus, only_the_first_event_for_all_members_opens_the_stream) {
    Host host;
    ASSERT_TRUE(host.publish("private.a"));
    EXPECT_FALSE(host.bus.has_persist());
    ASSERT_TRUE(host.publish("news"));
    ASSERT_TRUE(host.bus.has_persist());
    EXPECT_TRUE(host.bus.take_persist().is_opening);
    ASSERT_TRUE(host.publish("news"));
    EXPECT_FALSE(host.bus.has_persist());
    host.bus.leave({});
    ASSERT_TRUE(host.bus.has_persist());
    EXPECT_FALSE(host.bus.take_persist().is_opening);
}

TEST(EventBus, events_are_published_in_the_latest_epoch) {
    Host host;
    host.bus.begin_epoch(Epoch(5));
    ASSERT_TRUE(host.publish("news"));
    EXPECT_EQ(host.drain().at(0).run->stream.epoch, Epoch(5));
}

}  // namespace
}  // namespace grapevine::protocol::event_bus_test
