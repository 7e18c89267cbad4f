#include "base/wide.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"

namespace grapevine::wide_test {

TEST(Wide, both_ways_to_multiply_agree) {
    EXPECT_EQ(Wide::product_by_halves(UINT64_MAX, UINT64_MAX), (Wide{UINT64_MAX - 1, 1}));
    Random random(1);
    for (unsigned round = 0; round < 10'000; ++round) {
        const std::uint64_t a = random.next() >> (round % 64);
        const std::uint64_t b = random.next();
        ASSERT_EQ(Wide::product_by_halves(a, b), Wide::product(b, a)) << a << " * " << b;
    }
}

TEST(Wide, carries_reach_the_high_half) {
    EXPECT_EQ((Wide{1, UINT64_MAX} + Wide{2, 1}), (Wide{4, 0}));
    EXPECT_EQ((Wide{4, 0} - Wide{2, 1}), (Wide{1, UINT64_MAX}));
    EXPECT_EQ((Wide{1, UINT64_MAX} * 2), (Wide{3, UINT64_MAX - 1}));
    EXPECT_EQ((Wide{1, 1ULL << 63U}).to_double(), 0x1.8p64);
}

TEST(Wide, a_size_never_wraps_around) {
    EXPECT_EQ(clamped_size(7), 7U);
    EXPECT_GE(clamped_size(1ULL << 32U), UINT32_MAX);
}

}  // namespace grapevine::wide_test
