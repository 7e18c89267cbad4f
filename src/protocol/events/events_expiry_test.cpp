#include <gtest/gtest.h>

#include "protocol/events/events_testing.hpp"

namespace grapevine::protocol::events_expiry_test {
namespace {

using namespace test;

constexpr MemberId kOther{3};

struct EventsExpiry : ::testing::Test, Fixture {
    bool is_present = false;

    EventsExpiry() {
        events->ask_presence([this](MemberId) { return is_present; });
    }
    void jump_to(Duration time) {
        events->advance(at(time));
        drain();
    }
};

TEST_F(EventsExpiry, a_stream_expires_a_day_after_its_last_event_and_is_not_learned_again) {
    hear(at(100s), kPublisher, fragment(1));
    jump_to(24h);
    EXPECT_EQ(events->stream_count(), 2U);
    EXPECT_EQ(events->summary(), 0U) << "equal to that of a newcomer";
    jump_to(24h + 100s);
    hear(at(25h), kOther, frontier(2, 1));
    hear(at(25h), kOther, fragment(1));
    EXPECT_EQ(events->stream_count(), 1U);
    EXPECT_EQ(delivered.size(), 1U);
    EXPECT_TRUE(events->has_told({kStream, EventSequence{1}}));
}

TEST_F(EventsExpiry, the_stream_of_a_quiet_member_stays_and_its_earlier_epoch_does_not) {
    is_present = true;
    hear(at(100s), kPublisher, fragment(1));
    hear(at(100s), kPublisher, fragment(1, {kPublisher, Epoch{2}}));
    jump_to(1000h);
    EXPECT_EQ(events->stream_count(), 2U);
}

TEST_F(EventsExpiry, a_stream_that_ended_before_we_knew_it_is_no_gap) {
    hear(at(100s), kOther, frontier(8, 7));
    advance_to(at(200s));
    EXPECT_TRUE(gaps.empty());
    EXPECT_EQ(events->stream_count(), 1U);
}

TEST_F(EventsExpiry, a_publisher_that_returns_causes_a_gap_for_what_was_missed_only) {
    hear(at(100s), kPublisher, fragment(1));
    jump_to(48h);
    is_present = true;
    hear(at(48h), kPublisher, frontier(4, 3));
    advance_to(at(48h + 1s));
    ASSERT_EQ(gaps.size(), 1U);
    EXPECT_EQ(gaps[0].first, EventSequence{2});
    EXPECT_EQ(gaps[0].last, EventSequence{3});
}

TEST(ExpiredStreams, one_above_the_limit_displaces_the_oldest) {
    ExpiredStreams expired;
    Instant now{};
    for (std::uint64_t id = 1; id <= kExpiredStreamsMax + 1; ++id)
        expired.add(now += 1s, {MemberId{id}, Epoch{1}}, 7);
    EXPECT_EQ(expired.last_of({MemberId{1}, Epoch{1}}), 0U);
    EXPECT_EQ(expired.last_of({MemberId{2}, Epoch{1}}), 7U);
}

}  // namespace
}  // namespace grapevine::protocol::events_expiry_test
