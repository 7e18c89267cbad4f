#include <gtest/gtest.h>

#include "sim/testing.hpp"
#include "sim/testing/feed_scenarios.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::feeds_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;

struct Group {
    explicit Group(WorldConfig config) : world(std::move(config)) {
        EXPECT_TRUE(start_and_converge(world));
        world.run_for(5s);
    }
    ~Group() { EXPECT_EQ(violations_of(world), ""); }
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;

    [[nodiscard]] const protocol::Node& node(HostIndex host) const {
        return world.overlay(host).node();
    }
    [[nodiscard]] protocol::Events::Counters events(HostIndex host) const {
        return node(host).bus().counters();
    }
    [[nodiscard]] std::size_t served() const { return node(0).bus().feed_server().feed_count(); }
    void expect_all(std::uint64_t count) const {
        for (const HostIndex host : world.members())
            EXPECT_EQ(events(host).delivered, count) << host;
    }

    World world;
};

TEST(Feeds, a_busy_stream_leaves_the_datagrams_and_an_idle_one_returns_to_them) {
    for_each_seed(4, [](std::uint64_t seed) {
        Group group(feed_world(Layout::star, seed));
        std::uint64_t count = publish_busily(group.world, 0, 200ms);
        const std::uint64_t pushed = group.events(0).pushed;
        const std::uint64_t bytes = group.world.overlay(0).counters().bytes_sent;
        const std::uint64_t later = publish_busily(group.world, 0, 200ms);
        EXPECT_EQ(group.served(), 4U);
        EXPECT_EQ(group.events(0).pushed, pushed);
        EXPECT_GT(group.world.overlay(0).counters().bytes_sent - bytes, 4 * later * 1800);
        group.expect_all(count += later);
        group.world.run_for(5s);
        EXPECT_EQ(group.world.connections().end_count(), 0U);
        ASSERT_TRUE(group.world.publish(0, "t", {}));
        group.world.run_for(10ms);
        group.expect_all(count + 1);
        EXPECT_EQ(group.node(1).bus().feed_client().counters().failures, 0U);
    });
}

TEST(Feeds, a_thousand_events_a_second_and_a_single_large_one_open_no_connection) {
    Group group(feed_world(Layout::star, 1));
    ASSERT_TRUE(group.world.publish(0, "t", Bytes(kEventPayloadBytesMax)));
    group.world.run_for(1s);
    for (int step = 0; step < 500; ++step) {
        ASSERT_TRUE(group.world.publish(0, "t", Bytes(128)));
        group.world.run_for(1ms);
        ASSERT_EQ(group.world.connections().end_count(), 0U);
    }
    EXPECT_EQ(group.node(1).bus().feed_client().counters().begun, 0U);
}

TEST(Feeds, nobody_connects_to_an_old_publisher_or_in_an_overlay_with_rumors) {
    WorldConfig old = feed_world(Layout::star, 1);
    old.has_feeds = [](HostIndex host) { return host != 0; };
    WorldConfig rumors = feed_world(Layout::star, 1);
    rumors.protocol.dissemination = protocol::Dissemination::rumor;
    for (const WorldConfig& config : {old, rumors}) {
        Group group(config);
        const std::uint64_t count = publish_busily(group.world, 0, 150ms);
        EXPECT_EQ(group.served(), 0U);
        group.world.run_for(5s);
        group.expect_all(count);
        EXPECT_EQ(group.node(1).bus().feed_client().counters().failures, 0U);
    }
}

TEST(Feeds, with_tcp_blocked_all_events_arrive_at_once_in_datagrams) {
    Group group(feed_world(Layout::star, 1));
    group.world.connections().faults().is_blocked = [](HostIndex) { return true; };
    const std::uint64_t count = publish_busily(group.world, 0, 300ms);
    group.expect_all(count);
    group.world.run_for(6s);
    EXPECT_EQ(group.node(1).bus().feed_client().counters().failures, 1U);
}

TEST(Feeds, a_restarted_member_fetches_a_backlog_of_a_dead_publisher_from_any_holder) {
    for_each_seed(4, [](std::uint64_t seed) {
        Group group(feed_world(Layout::star, seed));
        const std::uint64_t count = publish_busily(group.world, 0, 500ms);
        group.world.kill(0, Crash::process);
        group.world.kill(1, Crash::process);
        group.world.run_for(3s);
        group.world.start(1);
        group.world.run_for(3s);
        group.expect_all(count);
        EXPECT_GT(group.node(1).bus().feed_client().counters().events, count / 2);
        EXPECT_EQ(group.events(1).pushed, 0U) << "a backlog is not forwarded";
    });
}

TEST(Feeds, a_source_without_the_position_causes_one_gap_and_the_rest_arrives) {
    for_each_seed(4, [](std::uint64_t seed) {
        WorldConfig config = feed_world(Layout::star, seed);
        config.protocol.retention_bytes = std::size_t{1} << 20U;
        Group group(config);
        std::uint64_t count = publish_busily(group.world, 0, 200ms);
        group.world.connections().stall(1, 400ms);
        count += publish_busily(group.world, 0, 400ms);
        group.world.run_for(5s);
        EXPECT_EQ(group.events(1).gaps, 1U);
        EXPECT_EQ(group.events(1).delivered + group.events(1).lost, count);
        EXPECT_GT(group.events(1).delivered, count / 2);
    });
}

TEST(Feeds, a_thin_connection_still_slows_its_publisher) {
    Group group(feed_world(Layout::star, 1));
    publish_busily(group.world, 0, 200ms);
    group.world.connections().faults().bytes_per_second = protocol::FeedTrial::kFastRate * 9 / 8;
    // The backlog exceeds two windows after 1.2 s, and a report takes two samples after that.
    publish_busily(group.world, 0, 3s, 2);
    EXPECT_EQ(group.served(), 4U);
    EXPECT_EQ(group.events(1).feed_yields, 0U) << "a fast feed may stay behind";
    EXPECT_GT(group.events(0).pressure_heard, 0U);
    EXPECT_GT(group.world.publish_at(0), group.world.clock(0));
}

TEST(Feeds, a_backlog_below_two_windows_does_not_slow_the_publisher) {
    Group group(feed_world(Layout::star, 1));
    std::uint64_t count = publish_busily(group.world, 0, 200ms);
    group.world.connections().faults().bytes_per_second = 1'000'000;
    count += publish_busily(group.world, 0, 1100ms);
    group.world.run_for(5s);
    EXPECT_EQ(group.events(0).pressure_heard, 0U);
    group.expect_all(count);
}

TEST(Feeds, a_large_event_among_small_ones_does_not_make_a_backlog_look_larger) {
    Group group(feed_world(Layout::star, 1));
    World& world = group.world;
    publish_busily(world, 0, 200ms, 2);
    world.connections().faults().bytes_per_second = 5'000'000;
    // Large events are most of the bytes, so most samples follow one of them.
    for (int step = 0; step < 200; ++step) {
        world.publish_batch(0, numbered_batch(100, 8));
        ASSERT_TRUE(world.publish(0, "t", Bytes(58'000)));
        world.run_for(10ms);
    }
    world.publish_batch(0, numbered_batch(100, 8));
    EXPECT_EQ(group.served(), 4U);
    EXPECT_EQ(group.events(0).pressure_heard, 0U);
}

TEST(Feeds, a_slow_feed_returns_if_datagrams_are_slower_and_only_then_is_its_rate_reported) {
    Group group(world_config(2, protocol::Profile::lan, 1));
    World& world = group.world;
    publish_busily(world, 0, 200ms);
    world.connections().faults().bytes_per_second = 1'000'000;
    NetworkConfig thin = world.network().config();
    thin.delay_min = 10ms;
    thin.link_capacity = 4;
    world.network().configure(thin);
    publish_busily(world, 0, 1s, 2);
    EXPECT_EQ(group.events(0).pressure_heard, 0U);
    publish_busily(world, 0, 2s);
    EXPECT_EQ(group.events(1).feed_yields, 1U);
    EXPECT_EQ(group.served(), 1U);
    EXPECT_GT(group.events(0).pressure_heard, 0U);
    world.run_for(3s);
    EXPECT_EQ(group.events(1).feed_yields, 1U);
    EXPECT_EQ(group.served(), 1U);
}

TEST(Feeds, a_pause_of_the_receiver_ends_no_feed) {
    for_each_seed(4, [](std::uint64_t seed) {
        WorldConfig config = world_config(2, protocol::Profile::lan, seed);
        config.protocol.ring_pause = 3s;
        Group group(std::move(config));
        std::uint64_t count = publish_busily(group.world, 0, 300ms);
        group.world.connections().faults().bytes_per_second = 3'000'000;
        count += publish_busily(group.world, 0, 300ms);
        group.world.stall(1, 1500ms);
        group.world.connections().faults() = {};
        count += publish_busily(group.world, 0, 2s);
        group.expect_all(count);
        EXPECT_EQ(group.events(1).feed_yields, 0U);
        EXPECT_EQ(group.node(1).bus().feed_client().counters().failures, 0U);
    });
}

TEST(Feeds, an_event_whose_dependency_is_lost_delays_a_feed_only_for_the_patience) {
    Group group(feed_world(Layout::star, 1));
    World& world = group.world;
    std::uint64_t count = publish_busily(world, 0, 200ms);
    const protocol::EventKey lost{{MemberId(0xaa), Epoch(1)}, EventSequence(1)};
    ASSERT_TRUE(world.command(0, "publish", [&](overlay::Overlay& overlay, Instant now) {
        return overlay.node(now)->publish(now, WallTime{1}, "t", {}, {.after = {lost}});
    }));
    count += 1 + publish_busily(world, 0, world.config().protocol.causal_patience + 20ms);
    group.expect_all(count);
    EXPECT_EQ(group.node(1).bus().feed_client().counters().failures, 0U);
}

TEST(Feeds, a_publisher_that_stops_first_hands_over_the_events_of_its_channels) {
    WorldConfig config = feed_world(Layout::star, 1);
    config.subscriber_topics = {kBusyTopic};
    Group group(std::move(config));
    World& world = group.world;
    for (HostIndex host = 1; host < world.size(); ++host) world.set_interest(host, {kBusyTopic});
    world.run_for(5s);
    std::uint64_t count = publish_busily(world, 0, 200ms);
    world.connections().faults().bytes_per_second = 1'000'000;
    count += publish_busily(world, 0, 200ms);
    ASSERT_EQ(group.served(), 4U);
    ASSERT_LT(group.events(1).delivered, count);
    const auto hand_over = [](overlay::Overlay& overlay, Instant now) {
        overlay.node(now)->bus(now)->hand_over(now);
        return overlay.node().bus().is_handed_over();
    };
    world.run_until([&] { return world.command(0, "hand_over", hand_over); }, 2s, 20ms);
    world.leave(0);
    world.kill(0, Crash::process);
    world.run_for(10s);
    group.expect_all(count);
}

TEST(Feeds, the_death_of_a_member_and_a_new_key_close_connections) {
    Group group(feed_world(Layout::star, 1));
    publish_busily(group.world, 0, 200ms);
    group.world.leave(4);
    group.world.run_for(100ms);
    EXPECT_EQ(group.served(), 3U);
    ASSERT_TRUE(group.world.rotate_keys(0));
    EXPECT_EQ(group.served(), 0U);
    const std::uint64_t count = publish_busily(group.world, 0, 200ms) * 2;
    group.world.run_for(5s);
    group.expect_all(count);
}

TEST(Feeds, old_members_get_live_runs_from_their_relays) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(relayed_feeds(seed), ""); });
}

TEST(Feeds, datagrams_take_over_from_a_stalled_connection) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(stalled_feeds(seed), ""); });
}

TEST(Feeds, a_connection_that_trickles_or_carries_only_small_writes_yields_ever_more_rarely) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(slow_feeds(seed), ""); });
}

TEST(Feeds, a_restart_of_the_publisher_keeps_the_order_for_a_host_that_is_seconds_behind) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(restart_before_a_backlog(seed), ""); });
}

}  // namespace
}  // namespace grapevine::sim::feeds_test
