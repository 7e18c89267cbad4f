#include "daemon/gossiperl/passed_events.hpp"

#include <cstdint>
#include <gtest/gtest.h>

namespace grapevine::daemon::passed_events_test {
namespace {

protocol::Event event_of(std::uint64_t publisher, std::uint64_t sequence, std::int64_t date_ms) {
    return {.stream = {MemberId(publisher), Epoch(7), 0},
            .sequence = EventSequence(sequence),
            .published_at = {date_ms}};
}

TEST(PassedEvents, a_successor_passes_only_what_came_later_whatever_its_date_is) {
    PassedEvents before(WallTime{1000});
    EXPECT_TRUE(before.pass(event_of(UINT64_MAX, 5, 2000)));
    PassedEvents after = PassedEvents::parse(before.to_text()).value_or(PassedEvents({}));
    EXPECT_FALSE(after.pass(event_of(UINT64_MAX, 5, 2000)));
    EXPECT_TRUE(after.pass(event_of(UINT64_MAX, 6, 1500)));
    EXPECT_TRUE(after.pass(event_of(2, 1, 1500)));
    EXPECT_TRUE(after.is_unknown(event_of(3, 1, 999)));
    EXPECT_FALSE(after.is_unknown(event_of(3, 1, 1000)));
}

TEST(PassedEvents, above_the_limit_the_oldest_stream_becomes_unknown) {
    PassedEvents passed(WallTime{0});
    for (std::uint32_t number = 1; number <= kPassedStreamsMax + 1; ++number)
        EXPECT_TRUE(passed.pass(event_of(number, 1, number)));
    EXPECT_TRUE(passed.is_unknown(event_of(1, 1, 1)));
    EXPECT_FALSE(passed.is_unknown(event_of(2, 1, 2)));
    EXPECT_FALSE(passed.pass(event_of(2, 1, 2)));
    EXPECT_TRUE(PassedEvents::parse(passed.to_text()));
    EXPECT_FALSE(PassedEvents::parse(passed.to_text() + " 1 7 0 1 1"));
}

TEST(PassedEvents, damaged_text_is_refused) {
    EXPECT_TRUE(PassedEvents::parse("5"));
    for (const char* text : {"", "x", "5x", "5 1 7 0 1", "5 1 7 0 1 1 "})
        EXPECT_FALSE(PassedEvents::parse(text)) << text;
}

}  // namespace
}  // namespace grapevine::daemon::passed_events_test
