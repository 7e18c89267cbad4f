#include <gtest/gtest.h>
#include <iostream>

#include "sim/testing/answer_chaos.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::answer_chaos_heavy_test {
namespace {

using grapevine::testing::for_each_seed;
using grapevine::testing::is_soak;

// In this run, two hosts of one zone start in the same millisecond, and one of them moves away.
TEST(Answers, drop_the_row_of_a_host_that_has_moved_although_its_time_is_that_of_another) {
    AnswerTally tally;
    EXPECT_EQ(answer_chaos(982'897'200, tally), "");
}

// A soak has ten times these seeds: 2,000.
TEST(Answers, about_the_whole_group_are_true_or_refused_under_chaos) {
    AnswerTally tally;
    for_each_seed(is_soak() ? 200 : 30,
                  [&](std::uint64_t seed) { EXPECT_EQ(answer_chaos(seed, tally), ""); });
    std::cout << tally.text();
    EXPECT_EQ(tally.finding(), "");
}

}  // namespace
}  // namespace grapevine::sim::answer_chaos_heavy_test
