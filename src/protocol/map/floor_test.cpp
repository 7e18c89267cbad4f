#include "protocol/map/floor.hpp"

#include <gtest/gtest.h>

#include "protocol/map/clock.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol::floor_test {
namespace {

constexpr std::uint64_t kHour = 3'600'000;
constexpr std::uint64_t kStart = 1'700'000'000'000;
constexpr Duration kDay = std::chrono::hours(24);

Stamp hour(double hours) {
    return stamp_at(kStart + static_cast<std::uint64_t>(hours * kHour));
}

/// A floor that was born at hour 0, raised every three hours up to `last`, and in sync at the end.
Floor raised(double last, std::uint32_t members = 5, MemberId by = MemberId(1)) {
    Floor floor(kDay);
    floor.note_birth(hour(0));
    for (double at = 3; at <= last; at += 3) floor.raise(hour(at), by, members);
    floor.note_synced(hour(last));
    return floor;
}

TEST(Floor, lets_go_of_what_is_dead_for_longer_than_the_grace) {
    EXPECT_EQ(raised(48).collected(), hour(24));
    EXPECT_EQ(Floor(kDay).collected(), Stamp{});
}

TEST(Floor, an_absence_of_more_than_half_the_grace_is_a_gap) {
    Floor shortly = raised(60);
    Floor longer = raised(57);
    for (Floor* floor : {&shortly, &longer}) floor->follow(hour(72), raised(72).shown());
    EXPECT_EQ(shortly.horizon().gap, Stamp{});
    EXPECT_EQ(longer.horizon().gap, hour(66));
    shortly.follow(hour(72), longer.shown());
    EXPECT_EQ(shortly.horizon().gap, hour(66)) << "a gap spreads";
}

TEST(Floor, a_gap_becomes_the_horizon_when_no_more_old_cells_arrive) {
    Floor fresh(kDay);
    fresh.follow(hour(72), raised(72).shown());
    fresh.note_synced(hour(72));
    fresh.note_taken(hour(1));
    fresh.note_synced(hour(72.1));
    EXPECT_EQ(fresh.horizon().date, Stamp{});
    fresh.note_synced(hour(72.2));
    EXPECT_EQ(fresh.horizon().date, hour(48));
}

TEST(Floor, a_newcomer_in_sync_has_its_horizon_at_once_after_a_departure_or_a_restart) {
    Floor fresh(kDay);
    fresh.follow(hour(72), raised(72).shown());
    fresh.note_birth(hour(72));
    fresh.note_departure();
    fresh.note_synced(hour(72));
    EXPECT_EQ(fresh.horizon().date, Stamp{});
    Floor restarted(kDay);
    restarted.restore(fresh.view(), fresh.horizon());
    EXPECT_EQ(restarted.horizon().date, hour(48));
    fresh.note_departure();
    EXPECT_EQ(fresh.horizon().date, hour(48));
}

TEST(Floor, what_an_earlier_release_has_collected_is_behind_the_horizon) {
    Floor upgraded(kDay);
    upgraded.restore(raised(72).view(), std::nullopt);
    EXPECT_EQ(upgraded.horizon().date, hour(48));
}

TEST(Floor, raises_of_a_clock_that_is_far_ahead_are_ignored) {
    Floor floor = raised(48);
    floor.follow(hour(48), raised(500).shown());
    EXPECT_EQ(floor.collected(), hour(24));
}

TEST(Floor, two_that_raise_at_once_in_one_group_agree) {
    Floor one = raised(24);
    Floor other = raised(24);
    one.raise(hour(27), MemberId(1), 5);
    other.raise(hour(27.001), MemberId(2), 5);
    one.follow(hour(27.001), other.shown());
    EXPECT_EQ(one.collected(), other.collected());
}

TEST(Floor, a_week_without_power_ages_tombstones_by_a_quarter_of_the_grace) {
    Floor first = raised(24);
    first.raise(hour(24 + 7 * 24), MemberId(1), 2);
    EXPECT_EQ(first.collected(), hour(6));
}

TEST(Floor, a_raise_is_due_every_eighth_of_the_grace_and_later_for_others) {
    Floor floor = raised(24);
    EXPECT_FALSE(floor.is_due(hour(24.5), 0));
    EXPECT_FALSE(floor.is_due(hour(26.9), 0));
    EXPECT_TRUE(floor.is_due(hour(27.1), 0));
    EXPECT_FALSE(floor.is_due(hour(27.1), 1));
    EXPECT_TRUE(floor.is_due(hour(27.9), 1));
}

TEST(Floor, remembers_a_limited_number_of_raises_and_they_span_more_than_half_the_grace) {
    const Floor floor = raised(200);
    EXPECT_EQ(floor.view().raises.size(), kFloorRaisesMax);
    EXPECT_LT(floor.view().raises.front().at, hour(200 - 12));
}

}  // namespace
}  // namespace grapevine::protocol::floor_test
