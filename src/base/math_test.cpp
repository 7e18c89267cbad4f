#include "base/math.hpp"

#include <bit>
#include <cmath>
#include <gtest/gtest.h>

#include "base/random.hpp"

namespace grapevine::math_test {

TEST(Math, results_are_close_to_those_of_the_c_library) {
    Random random(1);
    for (int round = 0; round < 10'000; ++round) {
        const double any = std::ldexp(1 + random.unit(), round % 2000 - 1000);
        const double small = std::ldexp(2 * random.unit() - 1, -(round % 60));
        ASSERT_NEAR(math::log(any) / std::log(any), 1, 1e-15) << any;
        ASSERT_NEAR(math::log10(any) / std::log10(any), 1, 1e-15) << any;
        ASSERT_NEAR(math::log1p(small) / std::log1p(small), 1, 1e-15) << small;
        ASSERT_NEAR(math::exp(700 * small) / std::exp(700 * small), 1, 1e-15) << small;
        ASSERT_NEAR(math::expm1(9 * small) / std::expm1(9 * small), 1, 1e-15) << small;
        ASSERT_NEAR(math::pow(any, small) / std::pow(any, small), 1, 1e-12) << any;
        ASSERT_NEAR(math::erfc(26 * small) / std::erfc(26 * small), 1, 1e-12) << small;
    }
}

TEST(Math, special_values_are_exact) {
    EXPECT_EQ(math::log(1), 0);
    EXPECT_EQ(math::log10(1000), 3);
    EXPECT_EQ(math::log10(0), -HUGE_VAL);
    EXPECT_EQ(math::log1p(-1), -HUGE_VAL);
    EXPECT_TRUE(std::isnan(math::log(-1)));
    EXPECT_EQ(math::exp(710), HUGE_VAL);
    EXPECT_EQ(math::expm1(-HUGE_VAL), -1);
    EXPECT_EQ(math::pow(0, 0), 1);
    EXPECT_EQ(math::pow(0, 0.5), 0);
    EXPECT_EQ(math::pow(0.5, 3), 0.125);
    EXPECT_EQ(math::erfc(0), 1);
    EXPECT_EQ(math::erfc(HUGE_VAL), 0);
}

TEST(Math, every_machine_computes_the_same_bits) {
    std::uint64_t hash = 0;
    for (int step = 1; step <= 1000; ++step) {
        const double x = step / 97.0;
        for (const double result : {math::log(x), math::log1p(x), math::log10(x), math::exp(x),
                                    math::expm1(-x), math::pow(x, x), math::erfc(x)}) {
            hash = scatter(hash ^ std::bit_cast<std::uint64_t>(result));
        }
    }
    EXPECT_EQ(hash, 0x8dd1c01aa26e0186U);
}

}  // namespace grapevine::math_test
