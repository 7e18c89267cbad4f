#include "protocol/events/send_window.hpp"

#include <gtest/gtest.h>

#include "protocol/events/event_network.hpp"
#include "support/seeds.hpp"

namespace grapevine::protocol::send_window_test {
namespace {

using namespace std::chrono_literals;
using test::EventNetwork;

constexpr MemberId kFast{2};
constexpr MemberId kSlow{3};

struct SendWindowTest : ::testing::Test {
    SendWindow window;
    Instant now{};

    SendWindowTest() {
        window.configure({1000, 30s, 100ms});
        window.watch(kFast);
        window.watch(kSlow);
        window.published(now, 1, 999);
        EXPECT_FALSE(window.is_full());
        window.published(now, 2, 1);
        window.confirmed(kFast, 2);
    }
    void ask() {
        now = window.deadline();
        for (const MemberId member : window.advance(now)) EXPECT_EQ(member, kSlow);
    }
};

TEST_F(SendWindowTest, is_full_until_the_slowest_member_confirms) {
    EXPECT_EQ(window.state(now).value_or(Pace::State()).slowest.slowest, kSlow);
    window.confirmed(kSlow, 1);
    EXPECT_FALSE(window.is_full());
    EXPECT_EQ(window.deadline(), kNever);
}

TEST_F(SendWindowTest, a_silent_member_is_left_behind_until_it_has_caught_up) {
    while (window.is_full()) ask();
    EXPECT_GE(now, Instant(SendWindow::kSilence));
    EXPECT_LE(now, Instant(SendWindow::kSilence + 100ms));
    window.published(now, 3, 1000);
    EXPECT_EQ(window.advance(window.deadline()).size(), 2U);
    window.confirmed(kSlow, 1);
    EXPECT_EQ(window.left_behind(now), 1U);
    window.confirmed(kSlow, 2);
    EXPECT_EQ(window.left_behind(now), 0U);
}

TEST_F(SendWindowTest, a_member_that_answers_without_progress_is_left_behind_later) {
    while (window.is_full()) {
        ask();
        window.confirmed(kSlow, 0);
    }
    EXPECT_GE(now, Instant(30s));
    EXPECT_LE(now, Instant(30s + 100ms));
    EXPECT_EQ(window.left_behind(now), 1U);
}

TEST_F(SendWindowTest, a_restarted_member_holds_nobody_back_until_it_has_caught_up) {
    window.forget(kSlow);
    window.published(now, 3, 1000);
    window.watch(kSlow);
    EXPECT_EQ(window.advance(window.deadline()).size(), 2U);
    window.confirmed(kFast, 3);
    window.confirmed(kSlow, 1);
    EXPECT_FALSE(window.is_full());
    window.published(now, 4, 1000);
    EXPECT_EQ(window.advance(window.deadline()).size(), 2U);
    window.confirmed(kSlow, 3);
    window.confirmed(kFast, 4);
    EXPECT_TRUE(window.is_full());
}

TEST_F(SendWindowTest, a_member_that_reports_a_backlog_holds_the_publisher_back) {
    window.forget(kSlow);
    window.published(now, 3, 1000);
    window.watch(kSlow, SendWindow::Reason::report);
    EXPECT_EQ(window.advance(window.deadline()).size(), 2U);
    window.confirmed(kFast, 3);
    window.confirmed(kSlow, 1);
    EXPECT_TRUE(window.is_full());
}

TEST_F(SendWindowTest, a_member_that_has_lost_its_events_in_a_crash_counts_as_silent) {
    window.confirmed(kSlow, 2);
    window.published(now, 3, 1000);
    window.confirmed(kFast, 3);
    while (window.is_full()) {
        ask();
        window.confirmed(kSlow, 1);
    }
    EXPECT_LE(now, Instant(SendWindow::kSilence + 100ms));
}

TEST_F(SendWindowTest, a_stall_of_the_publisher_is_no_silence_of_others) {
    ask();
    EXPECT_EQ(window.advance(now + 10s).size(), 1U);
    EXPECT_TRUE(window.is_full());
}

TEST(HoldUp, names_a_member_only_while_a_long_wait_lasts) {
    HoldUp hold_up;
    Instant now{1h};
    for (const Instant end = now + HoldUp::kLong; now < end; now += 1s) {
        hold_up.note(now, kSlow);
        EXPECT_EQ(hold_up.culprit(now), kNobody);
    }
    hold_up.note(now, kSlow);
    EXPECT_EQ(hold_up.culprit(now + HoldUp::kPause), kSlow);
    now += HoldUp::kPause + 1ms;
    EXPECT_EQ(hold_up.culprit(now), kNobody);
    hold_up.note(now, kSlow);
    EXPECT_EQ(hold_up.culprit(now), kNobody);
}

TEST(RequestWindow, grows_to_what_the_line_holds_and_shrinks_with_queues_and_losses) {
    const auto after = [](RequestWindow& window, Duration delay) {
        for (std::size_t part = 0; part <= kRequestWindowMax; ++part) window.arrived(delay);
        return window.size();
    };
    RequestWindow near;
    EXPECT_EQ(after(near, 30us), kBufferedPartsMax);
    RequestWindow far;
    EXPECT_EQ(after(far, 80ms), kRequestWindowMax);
    far.lost();
    EXPECT_EQ(far.size(), kRequestWindowMax / 2);
    EXPECT_EQ(after(far, 120ms), kRequestRangesMax);
}

TEST_F(SendWindowTest, one_member_above_the_limit_is_not_watched) {
    for (std::uint64_t id = 1; id <= kWindowMembersMax + 1; ++id) window.watch(MemberId{id});
    EXPECT_EQ(window.watched_count(), kWindowMembersMax);
}

/// The first members publish three times the retention in all, as fast as they are allowed to.
void expect_no_loss(std::size_t members, std::size_t publishers, std::size_t bytes) {
    grapevine::testing::for_each_seed(1, [=](std::uint64_t seed) {
        ProtocolConfig config;
        config.retention_bytes = 1U << 20U;
        EventNetwork network(members, seed, config);
        network.run_for(10s);
        const std::size_t each = 3 * config.retention_bytes / publishers / bytes;
        const auto is_complete = [&](const auto& node) {
            const Events::Counters& counters = node->events->counters();
            return counters.delivered + counters.lost == each * publishers;
        };
        while (!std::ranges::all_of(network.members(), is_complete)) {
            for (std::uint64_t id = 1; id <= publishers; ++id) {
                Events& events = *network.at(id).events;
                while (events.counters().published < each &&
                       events.publish_at(network.now()) <= network.now())
                    network.publish(id, "t", Bytes(bytes));
            }
            network.run_for(2ms);
            ASSERT_LT(network.now(), Instant(40s));
        }
        for (const auto& node : network.members()) EXPECT_EQ(node->events->counters().lost, 0U);
    });
}

TEST(LargeEvents, one_publisher_does_not_outrun_its_receivers) {
    expect_no_loss(3, 1, 100'000);
    expect_no_loss(3, 1, 1'000'000);
}

TEST(LargeEvents, publishers_whose_windows_exceed_the_retention_together_lose_nothing) {
    expect_no_loss(12, 12, 30'000);
}

TEST(LargeEvents, members_that_the_publisher_does_not_ask_lose_nothing) {
    expect_no_loss(40, 1, 50'000);
}

TEST(LargeEvents, a_long_line_carries_many_parts_in_a_round_trip) {
    EventNetwork network(2, 1);
    network.faults.delay_min = network.faults.delay_max = 20ms;
    network.run_for(10s);
    for (int i = 0; i < 30; ++i) network.publish(1, "t", Bytes(64'000));
    // At 32 parts each, it would take 63 round trips.
    network.run_for(12 * 40ms);
    EXPECT_EQ(network.at(2).told.events.size(), 30U);
}

TEST(SmallEvents, a_publisher_without_pauses_does_not_outrun_its_receivers) {
    expect_no_loss(2, 1, 900);
}

TEST(SmallEvents, a_silent_far_or_stuck_member_delays_none_at_an_ordinary_rate) {
    enum class Trouble : std::uint8_t { silent, far, stuck };
    for (const Trouble trouble : {Trouble::silent, Trouble::far, Trouble::stuck}) {
        EventNetwork network(2, 1);
        network.run_for(10s);
        if (trouble == Trouble::far) network.faults.delay_min = network.faults.delay_max = 200ms;
        network.is_lost = [trouble](MemberId, const wire::Section& section) {
            return trouble == Trouble::silent ||
                   (trouble == Trouble::stuck &&
                    std::holds_alternative<wire::EventFragment>(section));
        };
        const auto may_publish = [&] {
            return network.at(1).events->publish_at(network.now()) <= network.now();
        };
        // Two windows at 8,000 a second, before any report can slow the publisher.
        for (int i = 0; i < 3600; ++i) {
            ASSERT_TRUE(may_publish()) << i;
            network.publish(1, "t", Bytes(900));
            network.run_for(125us);
        }
        for (int i = 0; i < 200; ++i) network.publish(1, "t", Bytes(900));
        EXPECT_FALSE(may_publish());
    }
}

TEST(OwnPast, a_restarted_member_publishes_when_it_has_its_events_or_has_waited) {
    for (const bool has_link : {true, false}) {
        EventNetwork network(2, 1);
        network.publish(1, "t", Bytes(1));
        network.run_for(10s);
        network.faults.loss = has_link ? 0 : 1;
        network.restart(MemberId{1}, Epoch{2});
        Events& events = *network.at(1).events;
        const Instant end = network.now() + network.config.causal_patience;
        events.await_own_past(network.now());
        while (events.publish_at(network.now()) > network.now()) network.run_for(1ms);
        EXPECT_EQ(network.at(1).told.events.size(), has_link ? 1U : 0U);
        EXPECT_EQ(network.now() < end, has_link);
        EXPECT_LE(network.now(), end);
    }
}

}  // namespace
}  // namespace grapevine::protocol::send_window_test
