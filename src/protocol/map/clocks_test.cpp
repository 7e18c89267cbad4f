#include "protocol/map/clocks.hpp"

#include <gtest/gtest.h>

namespace grapevine::protocol::clocks_test {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kHour = 3'600'000;

/// Member 1 among others whose clocks the test sets.
struct ClocksTest : ::testing::Test {
    Clocks::OffsetsMs others;
    std::set<MemberId> silent;
    std::size_t questions = 0;
    Instant now{1s};
    Clocks clocks{MemberId(1),
                  {.referees =
                       [this] {
                           std::vector ids{MemberId(1)};
                           for (const auto& [id, offset] : others) {
                               if (ids.size() < Clocks::kRefereesMax) ids.push_back(id);
                           }
                           return ids;
                       },
                   .any_peer =
                       [this] {
                           if (others.empty()) return std::vector<MemberId>();
                           return std::vector{others.begin()->first};
                       }}};

    void meet(const std::vector<std::int64_t>& offsets) {
        for (const std::int64_t offset : offsets) others[MemberId(others.size() + 2)] = offset;
        clocks.met(now);
        pass(1s);
    }
    void pass(Duration time) {
        for (const Instant end = now + time; clocks.deadline() <= end;) {
            now = std::max(now, clocks.deadline());
            clocks.advance(now);
            const auto ask = clocks.poll();
            if (!ask) continue;
            Clocks::OffsetsMs answers;
            for (const MemberId id : ask->members) {
                if (!silent.contains(id)) answers[id] = others.at(id);
            }
            questions += ask->members.size();
            clocks.measured(now, answers);
        }
    }
};

TEST_F(ClocksTest, right_clocks_cost_one_question_a_minute) {
    meet({Clocks::kToleranceMs, 0, -5});
    pass(10min);
    EXPECT_EQ(questions, 11U);
    EXPECT_EQ(clocks.correction_ms(), 0);
    EXPECT_TRUE(clocks.differing().empty());
}

TEST_F(ClocksTest, a_check_that_ends_late_is_repeated_without_the_referees) {
    meet({0, 0, 0});
    clocks.advance(now = clocks.deadline());
    ASSERT_TRUE(clocks.poll());
    clocks.measured(now += 20s, {{MemberId(2), -20'000}});
    questions = 0;
    pass(Clocks::kPauseMin);
    EXPECT_EQ(questions, 1U);
}

TEST_F(ClocksTest, a_clock_beyond_the_tolerance_follows_the_median) {
    meet({Clocks::kToleranceMs + 1, Clocks::kToleranceMs + 2});
    EXPECT_EQ(clocks.correction_ms(), Clocks::kToleranceMs + 1);
    EXPECT_FALSE(clocks.is_disputed());
}

TEST_F(ClocksTest, a_minority_is_reported_and_changes_nothing) {
    meet({kHour, kHour, 0, 0});
    EXPECT_EQ(clocks.correction_ms(), 0);
    EXPECT_EQ(clocks.lead_ms(), 0U);
    EXPECT_EQ(clocks.differing().size(), 2U);
    others[MemberId(2)] = 0;
    clocks.heard(now, MemberId(2), 0);
    pass(1s);
    EXPECT_EQ(clocks.differing().size(), 1U);
}

TEST_F(ClocksTest, two_members_keep_their_clocks_and_date_by_the_later_one) {
    meet({kHour});
    EXPECT_EQ(clocks.correction_ms(), 0);
    EXPECT_EQ(clocks.lead_ms(), kHour);
    EXPECT_TRUE(clocks.is_disputed());
}

TEST_F(ClocksTest, a_step_does_not_move_our_time_unless_the_others_stepped_too) {
    meet({0, 0});
    clocks.stepped(now, kHour);
    EXPECT_EQ(clocks.correction_ms(), -kHour);
    EXPECT_TRUE(clocks.is_disputed());
    pass(0s);
    EXPECT_EQ(clocks.correction_ms(), 0);
    EXPECT_FALSE(clocks.is_disputed());
}

TEST_F(ClocksTest, a_correction_stays_while_the_referees_are_silent) {
    meet({kHour, kHour});
    silent = {MemberId(2), MemberId(3)};
    pass(5min);
    EXPECT_EQ(clocks.correction_ms(), kHour);
}

TEST_F(ClocksTest, two_of_three_referees_confirm_the_time_if_they_agree) {
    silent = {MemberId(3)};
    meet({-kHour, -kHour});
    EXPECT_FALSE(clocks.is_confirmed());
    others[MemberId(2)] = 0;
    clocks.stepped(now, -kHour);
    pass(0s);
    EXPECT_TRUE(clocks.is_confirmed());
    EXPECT_EQ(clocks.correction_ms(), 0);
}

TEST_F(ClocksTest, without_a_median_a_step_is_not_followed_if_a_member_has_the_old_time) {
    meet({0, 0, 0});
    silent = {MemberId(3), MemberId(4)};
    others[MemberId(2)] = kHour;
    clocks.stepped(now, -kHour);
    pass(1min);
    EXPECT_EQ(clocks.correction_ms(), kHour);
    others[MemberId(2)] = 0;
    pass(1min);
    EXPECT_EQ(clocks.correction_ms(), 0) << "the other clock has made the same step";
}

TEST_F(ClocksTest, only_so_many_differing_members_are_followed) {
    meet({0, 0, 0, 0});
    for (std::size_t count = 0; count <= Clocks::kDifferingMax; ++count) {
        const MemberId id(100 + count);
        clocks.heard(now, id, others[id] = kHour);
        pass(2s);
    }
    EXPECT_EQ(clocks.differing().size(), Clocks::kDifferingMax);
}

}  // namespace
}  // namespace grapevine::protocol::clocks_test
