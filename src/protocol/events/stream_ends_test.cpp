#include "protocol/events/stream_ends.hpp"

#include "protocol/events/events_testing.hpp"

namespace grapevine::protocol::stream_ends_test {
namespace {

using namespace test;

std::vector<StreamEnd> after_restart(const OwnStreams& before, Instant stop,
                                     MemberId self = kSelf) {
    OwnStreams next(self);
    next.restore(at(0s), before.to_store(stop));
    return parse_stream_ends(at(0s), self, next.take_announcement(at(0s)).value_or(""));
}

TEST(OwnStreams, the_end_is_known_only_if_no_event_follows_the_close) {
    OwnStreams own(kSelf);
    EXPECT_TRUE(after_restart(own, at(1s)).empty());
    EXPECT_TRUE(own.published(at(1s), Epoch(7), EventSequence(1)));
    EXPECT_FALSE(own.published(at(2s), Epoch(7), EventSequence(2)));
    EXPECT_FALSE(after_restart(own, at(3s)).at(0).last);
    own.close();
    EXPECT_EQ(after_restart(own, at(3s)).at(0).last, 2U);
    EXPECT_EQ(after_restart(own, at(3s)).at(0).existed_at, at(-998ms));
    EXPECT_TRUE(own.published(at(4s), Epoch(7), EventSequence(3)));
    EXPECT_FALSE(after_restart(own, at(5s)).at(0).last);
}

TEST(OwnStreams, the_oldest_end_goes_at_the_limit_and_a_clone_announces_none) {
    OwnStreams own(kSelf);
    for (std::uint32_t epoch = 1; epoch <= kStreamEndsMax + 1; ++epoch) {
        own.supersede();
        EXPECT_TRUE(own.published(at(1s), Epoch(epoch), EventSequence(1)));
    }
    EXPECT_EQ(after_restart(own, at(1s)).size(), kStreamEndsMax);
    EXPECT_EQ(after_restart(own, at(1s)).at(0).epoch, Epoch(2));
    EXPECT_TRUE(after_restart(own, at(1s), kPublisher).empty());
}

TEST(OwnStreams, a_start_writes_the_record_three_times_at_most) {
    OwnStreams own(kSelf);
    own.restore(at(0s), "0000000000000001 7 0 0");
    int count = 0;
    for (Duration time{}; time < 1h; time += 1s) count += own.take_announcement(at(time)) ? 1 : 0;
    EXPECT_EQ(count, 3);
}

TEST(StreamEnds, a_malformed_text_has_none) {
    for (const char* text : {"", "1 7 2", "1 7 2 -1", "1 7 2 4294967296", "1 7 2 3 x", "x 7 2 3"})
        EXPECT_TRUE(parse_stream_ends(at(0s), kSelf, text).empty()) << text;
}

TEST(StreamEnds, a_known_end_gives_a_gap_only_for_what_lacks) {
    for (const std::uint64_t last : {1U, 3U}) {
        Fixture f;
        f.hear(at(100s), kPublisher, fragment(1));
        f.events->take_ends(at(101s), kPublisher, {{kStream.epoch, last, at(101s)}});
        f.advance_to(at(110s));
        EXPECT_FALSE(f.events->poll_mark());
        ASSERT_EQ(f.gaps.size(), last == 1 ? 0U : 1U);
        if (last == 1) continue;
        EXPECT_EQ(f.gaps[0].first, EventSequence(2));
        EXPECT_EQ(f.gaps[0].last, EventSequence(3));
        EXPECT_TRUE(f.gaps[0].ended_at);
    }
}

TEST(StreamEnds, an_unknown_end_gives_one_mark) {
    Fixture f;
    for (const Instant now : {at(101s), at(111s)})
        f.events->take_ends(now, kPublisher, {{kStream.epoch, std::nullopt, at(101s)}});
    EXPECT_EQ(f.events->poll_mark().value().kind, StreamMark::Kind::broken);
    EXPECT_FALSE(f.events->poll_mark());
}

TEST(StreamEnds, an_end_above_the_limit_counts_as_unknown) {
    StreamMarks marks;
    for (std::uint64_t id = 1; id <= kStreamsMax + 1; ++id) {
        EXPECT_FALSE(marks.has_actions());
        marks.take_ends(at(0s), MemberId(id), {{Epoch(1), 1, at(0s)}}, false);
    }
    EXPECT_EQ(marks.poll().value().kind, StreamMark::Kind::broken);
}

TEST(StreamEnds, the_next_stream_waits_for_the_rest_of_the_last_one) {
    Fixture f;
    f.hear(at(100s), MemberId(3), frontier(1, 1));
    f.hear(at(100s), kPublisher, fragment(1, {kPublisher, Epoch(2)}));
    EXPECT_TRUE(f.delivered.empty());
    f.hear(at(100s), MemberId(3), fragment(1));
    ASSERT_EQ(f.delivered.size(), 2U);
    EXPECT_EQ(f.delivered[0]->stream, kStream);
}

TEST(StreamEnds, a_backlog_of_several_epochs_keeps_its_order_although_it_cannot_all_wait) {
    const wire::StreamId next{kPublisher, Epoch(2)};
    const wire::StreamId last{kPublisher, Epoch(3)};
    constexpr std::uint64_t kSlowCount = 4;
    Fixture f(1);
    f.hear(at(100s), kPublisher,
           EventFrontier{false,
                         {{kStream, EventSequence(1), EventSequence(kSlowCount)},
                          {next, EventSequence(1), EventSequence(kCausalWaitingMax)},
                          {last, EventSequence(1), EventSequence(1)}}});
    // The first epoch takes longer than any patience. The others come as soon as they are
    // requested.
    for (Duration time = 10ms; time <= kSlowCount * 1s + 20ms; time += 10ms) {
        const Instant now = at(100s) + time;
        if (time % 1s == 0s)
            f.hear(now, kPublisher, fragment(static_cast<std::uint64_t>(time / 1s)));
        f.advance_to(now);
        while (!f.sent.empty()) {
            const auto requests = f.sent_of<EventRequest>();
            f.sent.clear();
            for (const auto& [to, request] : requests) {
                if (request.stream == kStream) continue;
                for (const EventRequest::Range& range : request.ranges)
                    f.events->handle(now, to, fragment(range.first.value(), request.stream));
            }
            f.drain();
        }
    }
    EXPECT_EQ(f.delivered.size(), kSlowCount + kCausalWaitingMax + 1);
    EXPECT_TRUE(std::ranges::is_sorted(f.delivered, {}, &protocol::Run::stream));
    EXPECT_EQ(f.events->causal().counters().displaced, 0U);
    EXPECT_EQ(f.events->counters().pressure_told, 0U);
}

TEST(StreamEnds, one_mark_precedes_the_events_that_overtake_an_epoch_which_has_stopped) {
    Fixture f;
    const wire::StreamId next{kPublisher, Epoch(2)};
    f.hear(at(100s), MemberId(3), frontier(1, 2));
    f.hear(at(100s), kPublisher, fragment(1, next));
    f.advance_to(at(101s));
    f.hear(at(101s), MemberId(3), fragment(1));
    f.advance_to(at(101s) + f.config.causal_patience - 1ms);
    EXPECT_EQ(f.delivered.size(), 1U);
    EXPECT_FALSE(f.events->poll_mark());
    f.advance_to(at(101s) + f.config.causal_patience);
    EXPECT_EQ(f.delivered.size(), 2U);
    const StreamMark mark = f.events->poll_mark().value();
    EXPECT_EQ(mark.kind, StreamMark::Kind::broken);
    EXPECT_EQ(mark.stream, kStream);
    f.hear(at(101s) + f.config.causal_patience, kPublisher, fragment(2, next));
    EXPECT_EQ(f.delivered.size(), 3U);
    EXPECT_FALSE(f.events->poll_mark());
}

TEST(StreamEnds, events_that_wait_for_an_epoch_leave_it_half_of_the_room) {
    Fixture f;
    f.hear(at(100s), MemberId(3), frontier(1, 2));
    std::uint64_t count = 0;
    while (f.events->counters().deferred == 0)
        f.events->handle(at(100s), kPublisher, fragment(++count, {kPublisher, Epoch(2)}));
    EXPECT_LE(count, kWaitingBytesMax / 2 / kEventOverheadBytes);
    EXPECT_GT(count, kCausalWaitingMax);
    for (const std::uint64_t sequence : {2U, 1U}) f.hear(at(100s), MemberId(3), fragment(sequence));
    EXPECT_EQ(f.delivered.size(), 2 + count - 1);
    EXPECT_TRUE(std::ranges::is_sorted(f.delivered, {}, &protocol::Run::stream));
}

TEST(StreamEnds, an_epoch_that_nobody_sends_delays_the_repair_of_the_next_only_for_the_patience) {
    Fixture f;
    const wire::StreamId next{kPublisher, Epoch(2)};
    const auto is_requested = [&] {
        return std::ranges::any_of(f.sent_of<EventRequest>(),
                                   [&](const auto& sent) { return sent.second.stream == next; });
    };
    f.hear(at(100s), MemberId(3), frontier(1, 1));
    f.hear(at(100s), kPublisher, fragment(2, next));
    f.advance_to(at(100s) + f.config.causal_patience - 1ms);
    EXPECT_FALSE(is_requested());
    f.advance_to(at(100s) + f.config.causal_patience + 2 * f.config.repair_retry);
    EXPECT_TRUE(is_requested());
    EXPECT_TRUE(f.gaps.empty());
}

}  // namespace
}  // namespace grapevine::protocol::stream_ends_test
