#include "protocol/coordinates/path_watch.hpp"

#include <gtest/gtest.h>

#include "protocol/events/event_network.hpp"

namespace grapevine::protocol::path_watch_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kMute(1);

/// A hundred members, so each has its turn every ten seconds. All but one answer at once.
struct WatchedPaths : ::testing::Test {
    test::FixedPeers peers;
    PathWatch watch{profile_config(Profile::lan), peers, peers, 1};
    Instant now{1h};
    bool is_mute = true;
    wire::Ack withheld;

    WatchedPaths() {
        std::vector<MemberId> members;
        for (std::uint64_t id = 1; id <= 100; ++id) members.emplace_back(id);
        peers.set(members);
        watch.watch(now, members);
    }
    void answer() {
        while (const auto action = watch.poll()) {
            const auto* const sent = std::get_if<PathWatch::SendProbe>(&*action);
            if (sent == nullptr) continue;
            const wire::Ack ack{std::get<wire::Ping>(sent->message).sequence};
            if (is_mute && sent->to == kMute) {
                withheld = ack;
            } else {
                watch.handle(now, sent->to, ack);
            }
        }
    }
    void run_for(Duration time, Duration lateness = 0s) {
        answer();
        for (const Instant end = now + time; now < end; answer()) {
            now = std::max(now, watch.deadline()) + lateness;
            watch.advance(now);
        }
    }
    [[nodiscard]] bool is_silent() const {
        return std::ranges::any_of(watch.verdicts(), &PathWatch::Verdict::is_silent);
    }
};

TEST_F(WatchedPaths, few_new_members_are_pinged_at_once) {
    EXPECT_EQ(watch.pings(), PathWatch::kFirstPings);
    std::vector<MemberId> members;
    for (std::uint64_t id = 101; id <= 1000; ++id) {
        members.emplace_back(id);
        watch.watch(now, members);
    }
    EXPECT_EQ(watch.pings(), PathWatch::kFirstBudget);
}

TEST_F(WatchedPaths, a_late_answer_ends_a_silence_before_the_next_turn) {
    run_for(1500ms);
    ASSERT_TRUE(is_silent());
    is_mute = false;
    watch.handle(now, kMute, withheld);
    answer();
    EXPECT_FALSE(is_silent());
}

TEST_F(WatchedPaths, a_reader_with_late_timers_and_a_backlog_calls_a_path_silent_later) {
    for (int count = 0; count <= Overload::kWaitingAtOnce; ++count) watch.note_waiting(now);
    run_for(2s, 25ms);
    EXPECT_FALSE(is_silent());
    EXPECT_EQ(std::ranges::count_if(watch.verdicts(), &PathWatch::Verdict::is_overdue), 1);
    run_for(3s, 25ms);
    EXPECT_TRUE(is_silent());
    EXPECT_EQ(std::ranges::count_if(watch.verdicts(), &PathWatch::Verdict::is_overdue), 0);
}

}  // namespace
}  // namespace grapevine::protocol::path_watch_test
