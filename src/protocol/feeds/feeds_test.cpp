#include <gtest/gtest.h>

#include "protocol/events/events_testing.hpp"
#include "protocol/feeds/feed_client.hpp"
#include "protocol/feeds/feed_server.hpp"

namespace grapevine::protocol::feeds_test {
namespace {

using namespace std::chrono_literals;
using namespace wire::native;
using test::at;
using test::kPublisher;
using test::kStream;

Bytes frame_of(std::initializer_list<FeedMessage> messages) {
    Bytes frame;
    for (const FeedMessage& message : messages) {
        append_feed_message(frame, message);
        if (const auto* const data = std::get_if<FeedData>(&message))
            Writer(frame).bytes(data->bytes);
    }
    return frame;
}

/// The actions of this type among all that the machine has.
template <typename Action>
std::vector<Action> actions_of(auto& machine) {
    std::vector<Action> found;
    while (auto action = machine.poll()) {
        if (auto* const each = std::get_if<Action>(&*action)) found.push_back(std::move(*each));
    }
    return found;
}

struct FeedClients : ::testing::Test {
    void subscribe(Instant now) {
        client.want(now, kPublisher, kStream);
        client.opened(now, kPublisher);
        client.subscribe(now, kPublisher, kStream, EventSequence(1));
        ASSERT_EQ(actions_of<FeedClient::Ready>(client).size(), 1U);
    }
    void advance_to(Instant end) {
        while (client.deadline() <= end) client.advance(client.deadline());
    }
    static FeedRun head_of(ByteView entries, std::uint32_t count = 1) {
        return {.first = EventSequence(1),
                .count = count,
                .total_bytes = static_cast<std::uint32_t>(entries.size())};
    }

    ProtocolConfig config;
    bool is_behind = true;
    FeedClient client{config, [this](const wire::StreamId&) { return is_behind; }};
};

TEST_F(FeedClients, put_a_run_together_from_several_frames) {
    subscribe(at(0s));
    const SharedBatch event = SharedBatch::of({"t", Bytes(kEventPayloadBytesMax, 7)});
    const ByteView bytes = event.view();
    client.handle(at(0s), kPublisher, frame_of({head_of(bytes), FeedData{bytes.first(9)}}));
    EXPECT_FALSE(client.has_actions());
    client.handle(at(0s), kPublisher, frame_of({FeedData{bytes.subspan(9)}}));
    EXPECT_EQ(*actions_of<FeedClient::Received>(client).at(0).run->entries.bytes, *event.bytes);
}

TEST_F(FeedClients, close_a_connection_whose_run_no_publisher_could_have_made) {
    const auto entry = [](std::string_view topic, std::size_t bytes) {
        return *SharedBatch::of({topic, Bytes(bytes)}).bytes;
    };
    Bytes two = entry("t", 1);
    Writer(two).bytes(entry("t", kRunPayloadBytesMax + 1));
    for (const auto& [entries, count] : std::initializer_list<std::pair<Bytes, std::uint32_t>>{
             {entry("", 1), 1},
             {entry("a\n", 1), 1},
             {entry(std::string(kTopicBytesMax + 1, 't'), 1), 1},
             {entry("t", kEventPayloadBytesMax + 1), 1},
             {entry("t", 1), 2},
             {two, 1},
             {two, 2}}) {
        client.drop_all();
        subscribe(at(0s));
        client.handle(at(0s), kPublisher, frame_of({head_of(entries, count), FeedData{entries}}));
        EXPECT_EQ(actions_of<CloseConnection>(client).size(), 1U);
    }
    EXPECT_EQ(client.counters().malformed, 7U);
    EXPECT_EQ(client.counters().events, 0U);
}

TEST_F(FeedClients, end_a_silent_feed_after_one_interval_and_not_before) {
    subscribe(at(0s));
    advance_to(at(config.frontier_interval - 1ms));
    EXPECT_FALSE(client.has_actions());
    advance_to(at(config.frontier_interval));
    EXPECT_EQ(actions_of<FeedClient::Ended>(client).size(), 1U);
    EXPECT_FALSE(client.can_ask(at(config.frontier_interval), kPublisher));
}

TEST_F(FeedClients, take_the_runs_of_an_idle_feed_until_its_source_has_ended_it) {
    is_behind = false;
    subscribe(at(0s));
    advance_to(at(config.frontier_interval));
    EXPECT_EQ(actions_of<SendOnConnection>(client).at(0).head, frame_of({FeedStop{0}}));
    const SharedBatch event = SharedBatch::of({"t", {}});
    client.handle(at(1s), kPublisher, frame_of({head_of(event.view()), FeedData{event.view()}}));
    EXPECT_EQ(actions_of<FeedClient::Received>(client).size(), 1U);
    client.handle(at(1s), kPublisher, frame_of({FeedEnd{0, EventSequence(1), EventSequence(1)}}));
    advance_to(at(1min));
    EXPECT_EQ(actions_of<CloseConnection>(client).size(), 1U);
    EXPECT_EQ(client.counters().failures, 0U);
    EXPECT_EQ(client.deadline(), kNever);
}

TEST_F(FeedClients, avoid_a_source_twice_as_long_after_each_failure) {
    Instant now = at(0s);
    for (Duration pause = config.repair_retry; now < at(5min);
         pause = std::min(2 * pause, FeedClient::kAvoidMax)) {
        client.want(now, kPublisher, kStream);
        ASSERT_EQ(actions_of<OpenConnection>(client).size(), 1U);
        client.closed(now, kPublisher);
        advance_to(now += pause);
        EXPECT_FALSE(client.can_ask(now - 1ms, kPublisher));
    }
}

TEST_F(FeedClients, ask_a_limited_number_of_sources_for_a_limited_number_of_streams) {
    for (std::uint32_t epoch = 0; epoch <= kFeedsPerPeerMax; ++epoch)
        client.want(at(0s), kPublisher, {kPublisher, Epoch(epoch)});
    client.opened(at(0s), kPublisher);
    EXPECT_EQ(actions_of<FeedClient::Ready>(client).size(), kFeedsPerPeerMax);
    for (std::uint64_t id = 0; id < kFeedPeersMax; ++id)
        client.want(at(0s), MemberId(100 + id), kStream);
    EXPECT_EQ(actions_of<OpenConnection>(client).size(), kFeedPeersMax - 1);
}

struct FeedServers : ::testing::Test {
    FeedServers() {
        bus.hear(at(100s), kPublisher, test::fragment(1));
        server.opened(at(100s), kClient);
        server.handle(at(100s), kClient, frame_of({FeedAck{}}));
    }
    void subscribe(std::uint32_t number, std::uint64_t first) {
        server.handle(at(100s), kClient,
                      frame_of({FeedSubscribe{number, kStream, EventSequence(first)}}));
    }

    static constexpr MemberId kClient{3};
    test::Fixture bus;
    FeedServer server{bus.config, [this](std::uint32_t) { return bus.events.get(); }};
};

TEST_F(FeedServers, wait_for_the_next_event_and_answer_a_later_position_with_their_frontier) {
    subscribe(0, 2);
    subscribe(1, 3);
    EXPECT_EQ(actions_of<SendOnConnection>(server).back().head,
              frame_of({FeedEnd{1, EventSequence(1), EventSequence(1)}}));
    EXPECT_EQ(server.feed_count(), 1U);
}

TEST_F(FeedServers, end_a_feed_at_a_request_unless_the_subscription_may_have_overtaken_it) {
    subscribe(0, 2);
    server.abandoned(at(100s + bus.config.repair_retry - 1ms), kClient, kStream);
    EXPECT_TRUE(server.is_subscribed(kClient, kStream));
    server.abandoned(at(100s + bus.config.repair_retry), kClient, kStream);
    EXPECT_FALSE(server.is_subscribed(kClient, kStream));
}

TEST_F(FeedServers, close_a_connection_without_acks) {
    subscribe(0, 2);
    bus.hear(at(101s), kPublisher, test::fragment(2));
    server.advanced(at(101s), kStream);
    server.advance(at(103s));
    EXPECT_TRUE(actions_of<CloseConnection>(server).empty());
    server.advance(at(104s));
    EXPECT_EQ(actions_of<CloseConnection>(server).size(), 1U);
    EXPECT_EQ(server.deadline(), kNever);
}

TEST_F(FeedServers, serve_a_limited_number_of_clients_and_feeds) {
    for (std::uint32_t number = 0; number <= kFeedsPerPeerMax; ++number) subscribe(number, 2);
    EXPECT_EQ(server.feed_count(), kFeedsPerPeerMax);
    for (std::uint64_t id = 0; id < kFeedPeersMax; ++id)
        server.opened(at(100s), MemberId(100 + id));
    EXPECT_EQ(actions_of<CloseConnection>(server).size(), 1U);
}

/// Fills the window, and acknowledges its pings after `delay`.
void round_trip(ConnectionWindow& window, Instant& now, Duration delay) {
    int pings = window.take_ping(now) ? 1 : 0;
    while (window.has_room()) {
        window.sent(window.size() / 4);
        pings += window.take_ping(now) ? 1 : 0;
    }
    for (now += delay; pings > 0; --pings) ASSERT_TRUE(window.acked(now));
}

TEST(ConnectionWindow, grows_to_its_limit_on_a_long_line_and_shrinks_behind_a_queue) {
    ConnectionWindow window;
    Instant now;
    for (int round = 0; round < 20; ++round) round_trip(window, now, 40ms);
    EXPECT_EQ(window.size(), kFeedWindowBytesMax);
    for (int round = 0; round < 10; ++round) round_trip(window, now, 110ms);
    EXPECT_EQ(window.size(), ConnectionWindow::kBytesMin);
    EXPECT_FALSE(window.acked(now));
}

}  // namespace
}  // namespace grapevine::protocol::feeds_test
