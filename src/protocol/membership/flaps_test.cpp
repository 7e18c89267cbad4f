#include "protocol/membership/flaps.hpp"

#include <gtest/gtest.h>

#include "protocol/limits.hpp"

namespace grapevine::protocol::flaps_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kDeaf(7);
constexpr Instant kStart{};

Flaps after_three_deaths() {
    Flaps flaps;
    for (int times = 0; times < 3; ++times) flaps.died(kStart, kDeaf);
    return flaps;
}

TEST(Flaps, two_deaths_are_free_and_each_further_one_doubles_the_hold_up_to_a_minute) {
    Flaps flaps;
    for (int times = 0; times < 2; ++times) {
        flaps.died(kStart, kDeaf);
        EXPECT_FALSE(flaps.is_held(kStart, kDeaf, 2));
    }
    for (const Duration hold : {15s, 30s, 60s, 60s, 60s}) {
        flaps.died(kStart, kDeaf);
        EXPECT_TRUE(flaps.is_held(kStart + hold - 1ns, kDeaf, 2));
        EXPECT_FALSE(flaps.is_held(kStart + hold, kDeaf, 2));
    }
    EXPECT_FALSE(flaps.is_held(kStart, MemberId(8), 2));
}

TEST(Flaps, deaths_are_forgotten_after_five_minutes) {
    for (const Duration last : {Flaps::kWindow, Flaps::kWindow + 1ns}) {
        Flaps flaps;
        for (const Duration when : {Duration{}, Duration(1min), last})
            flaps.died(kStart + when, kDeaf);
        EXPECT_EQ(flaps.is_held(kStart + last, kDeaf, 2), last == Flaps::kWindow);
    }
}

TEST(Flaps, no_member_is_held_if_many_have_died) {
    Flaps flaps = after_three_deaths();
    flaps.died(kStart, MemberId(8));
    EXPECT_TRUE(flaps.is_held(kStart, kDeaf, 8));
    EXPECT_FALSE(flaps.is_held(kStart, kDeaf, 7));
    flaps.died(kStart + 1min, kDeaf);
    EXPECT_TRUE(flaps.is_held(kStart + 1min, kDeaf, 7));
}

TEST(Flaps, the_one_that_died_longest_ago_is_displaced) {
    Flaps flaps = after_three_deaths();
    for (std::size_t other = 0; other < kFlapsMax; ++other) {
        flaps.died(kStart + 1s, MemberId(1000 + other));
    }
    EXPECT_EQ(flaps.size(), kFlapsMax);
    flaps.died(kStart + 2min, kDeaf);
    EXPECT_FALSE(flaps.is_held(kStart + 2min, kDeaf, 2));
}

}  // namespace
}  // namespace grapevine::protocol::flaps_test
