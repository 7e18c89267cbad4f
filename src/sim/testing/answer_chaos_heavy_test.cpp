#include <gtest/gtest.h>
#include <iostream>

#include "sim/testing/answer_chaos.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::answer_chaos_heavy_test {
namespace {

using grapevine::testing::for_each_seed;
using grapevine::testing::is_soak;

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
