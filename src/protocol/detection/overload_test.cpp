#include "protocol/detection/overload.hpp"

#include <gtest/gtest.h>

#include "protocol/detection/rings_testing.hpp"
#include "protocol/node.hpp"
#include "protocol/testing.hpp"

namespace grapevine::protocol::overload_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant kStart(1h);

Overload of_lan() {
    Overload overload;
    overload.configure(profile_config(Profile::lan));
    return overload;
}

void let_wait(Overload& overload, Instant now, double datagrams) {
    for (int count = 0; count < datagrams; ++count) overload.waited(now);
}

TEST(Overload, one_slow_member_and_one_pause_of_this_host_are_none) {
    Overload overload = of_lan();
    for (int count = 1; count < 10; ++count) {
        overload.answered_late(kStart, MemberId(2), 1s);
        overload.woke(kStart, kStart - count * 1s);
    }
    EXPECT_EQ(overload.patience(kStart, 100), 0s);
}

TEST(Overload, the_patience_follows_the_third_delay_for_ten_seconds) {
    Overload overload = of_lan();
    overload.answered_late(kStart, MemberId(2), 50ms);
    overload.answered_late(kStart, MemberId(3), 3s);
    overload.woke(kStart, kStart - 1s);
    EXPECT_EQ(overload.patience(kStart, 3), 800ms);
    EXPECT_EQ(overload.patience(kStart + 9s, 5000), 800ms);
    EXPECT_EQ(overload.patience(kStart + 10s, 100), 0s);
}

TEST(Overload, the_patience_grows_with_the_group_only_for_ten_seconds_after_a_backlog) {
    Overload overload = of_lan();
    const auto delay_three = [&](Instant now) {
        for (std::uint64_t id = 1; id <= 3; ++id) overload.answered_late(now, MemberId(id), 50ms);
    };
    delay_three(kStart);
    let_wait(overload, kStart, Overload::kWaitingAtOnce);
    EXPECT_EQ(overload.patience(kStart, 5000), 800ms);
    let_wait(overload, kStart, 1);
    EXPECT_EQ(overload.patience(kStart, 3), 800ms);
    EXPECT_EQ(overload.patience(kStart, 5000), 15s);
    delay_three(kStart + 9s);
    EXPECT_EQ(overload.patience(kStart + 9s, 100), 5s);
    EXPECT_EQ(overload.patience(kStart + 10s, 100), 800ms);
}

TEST(Overload, a_node_takes_packets_of_one_instant_for_a_backlog) {
    const auto patience_after = [](Duration gap) {
        Node node(*testing::record_of(MemberId(1), 1), {}, Epoch(1), profile_config(Profile::lan),
                  1);
        Instant now = kStart;
        for (std::uint64_t id = 2; id < 102; ++id)
            node.hear_record(now, testing::record_of(MemberId(id), 1), /*is_repair=*/true);
        for (const Instant end = now + 5s; now < end; testing::drain(node))
            node.advance(now = std::max(now, node.deadline()) + 30ms);
        for (int count = 0; count < 40; ++count) node.receive(now += gap, MemberId(2), {});
        return node.detector().patience(now);
    };
    EXPECT_EQ(patience_after(1us), 16 * 30ms);
    EXPECT_EQ(patience_after(0us), 100 * 30ms);
}

TEST(Overload, beyond_its_limit_it_keeps_the_longest_delays) {
    Overload overload = of_lan();
    for (std::uint64_t id = 1; id <= Overload::kDelaysMax + 1; ++id)
        overload.answered_late(kStart, MemberId(id), id <= 3 ? 100ms : 1ms);
    EXPECT_EQ(overload.patience(kStart, 100), 1600ms);
}

TEST(Overload, an_observer_with_late_timers_and_a_backlog_declares_a_death_later) {
    testing::Stage stage(100);
    stage.run_for(2s);
    const auto run_late_for = [&](Duration time) {
        for (const Instant end = stage.now + time; stage.now < end;) {
            stage.advance(std::max(stage.now, stage.rings.deadline()) + 30ms);
            for (int count = 0; count < 20; ++count) stage.rings.note_waiting(stage.now);
        }
    };
    run_late_for(1s);
    stage.silent = {stage.subject(0)};
    run_late_for(2s);
    EXPECT_TRUE(stage.times_of<Detector::Declared>().empty());
    EXPECT_TRUE(stage.times_of<Detector::Missed>().empty());
    run_late_for(3s);
    EXPECT_FALSE(stage.times_of<Detector::Declared>().empty());
}

TEST(Overload, an_answer_counts_although_the_observer_has_been_late_since_its_ping) {
    testing::Silence silence(100, testing::Stage::Witness::says_dead);
    testing::Stage& stage = silence.stage;
    while (stage.pings(silence.subject, false).empty()) stage.run_until(stage.rings.deadline());
    wire::Ack answer;
    for (const auto& [to, ping] : stage.sent<wire::Ping>()) {
        if (to == silence.subject) answer.sequence = ping.sequence;
    }
    stage.advance(stage.now + 1s);
    stage.hear(silence.subject, answer);
    const auto is_of_subject = [&](const Detector::Answered& each) {
        return each.member == silence.subject;
    };
    EXPECT_EQ(stage.times_of<Detector::Answered>(is_of_subject).size(), 1U);
}

TEST(Overload, only_a_rush_of_arrivals_in_a_large_group_delays_a_death_and_not_for_ever) {
    const auto declared_at = [](std::uint64_t members, Duration gap) {
        testing::Stage stage(members);
        while (stage.now < Instant(10s)) {
            if (stage.now == Instant(2s)) stage.silent = {stage.subject(0)};
            stage.rings.note_arrival(stage.now, MemberId(999));
            stage.run_for(gap);
        }
        return stage.times_of<Detector::Declared>().at(0);
    };
    EXPECT_EQ(declared_at(100, 100ms) - declared_at(100, 500ms), 1s);
    EXPECT_EQ(declared_at(64, 100ms), declared_at(64, 500ms));
}

TEST(Overload, a_newcomer_to_a_large_group_gets_the_time_of_a_rush_and_nobody_else_does) {
    const auto declared_at = [](std::uint64_t members, std::optional<std::uint8_t> newcomer) {
        testing::Stage stage(members);
        stage.run_for(2s);
        stage.silent = {stage.subject(0)};
        if (newcomer) stage.rings.note_arrival(stage.now, stage.subject(*newcomer));
        stage.run_for(8s);
        return stage.times_of<Detector::Declared>().at(0);
    };
    EXPECT_GT(declared_at(100, 0), declared_at(100, {}));
    EXPECT_LE(declared_at(100, 0), declared_at(100, {}) + 1s);
    EXPECT_EQ(declared_at(100, 1), declared_at(100, {}));
    EXPECT_EQ(declared_at(64, 0), declared_at(64, {}));
}

}  // namespace
}  // namespace grapevine::protocol::overload_test
