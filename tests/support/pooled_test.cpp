#include "support/pooled.hpp"

#include <cstdlib>
#include <gtest/gtest.h>
#include <limits>
#include <optional>
#include <string>

namespace grapevine::testing::pooled_test {
namespace {

Samples repeated(int count, double value) {
    Samples samples("ms");
    for (int index = 0; index < count; ++index) samples.add(value);
    return samples;
}

/// Sets a variable of the environment while it lives.
class Variable {
public:
    Variable(const char* name, const char* value) : name_(name) {
        if (const char* before = std::getenv(name)) before_ = before;
        ::setenv(name, value, 1);
    }
    Variable(const Variable&) = delete;
    Variable& operator=(const Variable&) = delete;
    ~Variable() { before_ ? ::setenv(name_, before_->c_str(), 1) : ::unsetenv(name_); }

private:
    const char* name_;
    std::optional<std::string> before_;
};

// The expected counts are from sums of exact fractions.
TEST(Pooled, the_allowed_count_is_that_of_the_binomial_distribution) {
    EXPECT_EQ(allowed_count(13, 0.5), 13U);
    EXPECT_EQ(allowed_count(14, 0.5), 13U);
    EXPECT_EQ(allowed_count(100, 0.5), 68U);
    EXPECT_EQ(allowed_count(15, 0.01), 3U);
    EXPECT_EQ(allowed_count(4000, 0.001), 13U);
    EXPECT_EQ(allowed_count(10, 0.000001), 0U);
}

TEST(Pooled, a_quantile_fails_with_one_sample_more_than_allowed) {
    Samples samples = repeated(12, 850);
    for (int index = 0; index < 3; ++index) samples.add(851);
    EXPECT_TRUE(samples.quantile_is_at_most(0.99, 850));
    samples.add(851);
    EXPECT_FALSE(samples.quantile_is_at_most(0.99, 850));
}

TEST(Pooled, the_margin_of_a_mean_halves_with_four_times_the_samples) {
    constexpr StandardDeviation kTen{10};
    EXPECT_TRUE(repeated(1, 137).mean_is_at_most(100, kTen));
    EXPECT_FALSE(repeated(1, 138).mean_is_at_most(100, kTen));
    EXPECT_TRUE(repeated(4, 118).mean_is_at_most(100, kTen));
    EXPECT_FALSE(repeated(4, 119).mean_is_at_most(100, kTen));
    EXPECT_TRUE(repeated(4, 82).mean_is_at_least(100, kTen));
    EXPECT_FALSE(repeated(4, 81).mean_is_at_least(100, kTen));
}

TEST(Pooled, scattered_samples_do_not_widen_the_margin) {
    Samples samples = repeated(3, 100);
    samples.add(1000);
    EXPECT_FALSE(samples.mean_is_at_most(100, StandardDeviation{10}));
}

TEST(Pooled, no_claim_holds_without_numbers) {
    for (const int count : {0, 20}) {
        const Samples samples = repeated(count, std::numeric_limits<double>::quiet_NaN());
        EXPECT_FALSE(samples.quantile_is_at_most(0.5, 1));
        EXPECT_FALSE(samples.mean_is_at_most(1, StandardDeviation{1}));
        EXPECT_FALSE(samples.mean_is_at_least(1, StandardDeviation{1}));
    }
}

TEST(Pooled, a_claim_that_cannot_fail_is_refused_unless_seeds_are_left_out) {
    EXPECT_EQ(static_cast<bool>(repeated(13, 0).quantile_is_at_most(0.5, 1)), has_fewer_seeds());
    const Variable seed("GRAPEVINE_SEED", "7");
    EXPECT_TRUE(repeated(13, 0).quantile_is_at_most(0.5, 1));
}

TEST(Pooled, a_failure_has_its_replay) {
    const Variable soak("GRAPEVINE_SOAK", "1");
    const Variable first("GRAPEVINE_SOAK_SEED", "8412");
    const std::string text = share_is_at_most("late", 69, 100, 0.5).message();
    EXPECT_TRUE(text.contains("late: 69 of 100; claimed 50%, limit 68")) << text;
    EXPECT_TRUE(text.contains("replay: GRAPEVINE_SOAK=1 GRAPEVINE_SOAK_SEED=8412 ")) << text;
    EXPECT_TRUE(text.contains("--gtest_filter=Pooled.a_failure_has_its_replay")) << text;
}

}  // namespace
}  // namespace grapevine::testing::pooled_test
