#include "protocol/detection/overload.hpp"

#include <gtest/gtest.h>

#include "protocol/detection/rings_testing.hpp"

namespace grapevine::protocol::overload_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant kStart(1h);

Overload of_lan() {
    Overload overload;
    overload.configure(profile_config(Profile::lan));
    return overload;
}

TEST(Overload, one_slow_member_and_one_pause_of_this_host_are_none) {
    Overload overload = of_lan();
    for (int count = 1; count < 10; ++count) {
        overload.answered_late(kStart, MemberId(2), 1s);
        overload.woke(kStart, kStart - count * 1s);
    }
    EXPECT_EQ(overload.patience(kStart, 100), 0s);
}

TEST(Overload, the_patience_follows_the_third_delay_and_the_group_for_ten_seconds) {
    Overload overload = of_lan();
    overload.answered_late(kStart, MemberId(2), 50ms);
    overload.answered_late(kStart, MemberId(3), 3s);
    overload.woke(kStart, kStart - 1s);
    EXPECT_EQ(overload.patience(kStart, 3), 800ms);
    EXPECT_EQ(overload.patience(kStart, 5000), 15s);
    EXPECT_EQ(overload.patience(kStart + 9s, 100), 5s);
    EXPECT_EQ(overload.patience(kStart + 10s, 100), 0s);
}

TEST(Overload, beyond_its_limit_it_keeps_the_longest_delays) {
    Overload overload = of_lan();
    for (std::uint64_t id = 1; id <= Overload::kDelaysMax + 1; ++id)
        overload.answered_late(kStart, MemberId(id), id <= 3 ? 100ms : 1ms);
    EXPECT_EQ(overload.patience(kStart, 100), 10s);
}

TEST(Overload, an_observer_whose_timers_are_late_declares_a_death_later) {
    testing::Stage stage(100);
    stage.run_for(2s);
    const auto run_late_for = [&](Duration time) {
        for (const Instant end = stage.now + time; stage.now < end;)
            stage.advance(std::max(stage.now, stage.rings.deadline()) + 30ms);
    };
    run_late_for(1s);
    stage.silent = {stage.subject(0)};
    run_late_for(2s);
    EXPECT_TRUE(stage.times_of<Detector::Declared>().empty());
    EXPECT_TRUE(stage.times_of<Detector::Missed>().empty());
    run_late_for(3s);
    EXPECT_FALSE(stage.times_of<Detector::Declared>().empty());
}

TEST(Overload, only_a_rush_of_arrivals_in_a_large_group_delays_a_death_and_not_for_ever) {
    const auto declared_at = [](std::uint64_t members, Duration gap) {
        testing::Stage stage(members);
        while (stage.now < Instant(10s)) {
            if (stage.now == Instant(2s)) stage.silent = {stage.subject(0)};
            stage.rings.note_arrival(stage.now);
            stage.run_for(gap);
        }
        return stage.times_of<Detector::Declared>().at(0);
    };
    EXPECT_EQ(declared_at(100, 100ms) - declared_at(100, 500ms), 1s);
    EXPECT_EQ(declared_at(64, 100ms), declared_at(64, 500ms));
}

}  // namespace
}  // namespace grapevine::protocol::overload_test
