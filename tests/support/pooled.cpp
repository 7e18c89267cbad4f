#include "support/pooled.hpp"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <cstdlib>
#include <fmt/core.h>
#include <numeric>

#include "support/seeds.hpp"

namespace grapevine::testing {
namespace {

/// A normal value exceeds its mean by so many standard deviations with kFalseAlarmRate.
constexpr double kMarginDeviations = 3.719;

::testing::AssertionResult verdict(bool holds, const std::string& figures) {
    fmt::print("pooled: {}\n", figures);
    if (holds) return ::testing::AssertionSuccess() << figures;
    std::string variables;
    for (const char* name :
         {"GRAPEVINE_SOAK", "GRAPEVINE_SOAK_SEED", "GRAPEVINE_SEED", "GRAPEVINE_FEWER_SEEDS"}) {
        if (const char* value = std::getenv(name)) variables += fmt::format("{}={} ", name, value);
    }
    const ::testing::TestInfo& test = *::testing::UnitTest::GetInstance()->current_test_info();
    return ::testing::AssertionFailure()
           << fmt::format("{}\nreplay: {}<this program> --gtest_filter={}.{}\n", figures, variables,
                          test.test_suite_name(), test.name());
}

}  // namespace

bool has_fewer_seeds() {
    return wants_fewer_seeds() || std::getenv("GRAPEVINE_SEED") != nullptr;
}

std::uint64_t allowed_count(std::uint64_t trials, double share) {
    assert(share > 0 && share < 1);
    // In logarithms, because the probability that all trials count can be below the least double.
    double log_probability = static_cast<double>(trials) * std::log(share);
    double tail = 0;
    for (std::uint64_t count = trials; count > 0; --count) {
        tail += std::exp(log_probability);
        if (tail > kFalseAlarmRate) return count;
        const double ways = static_cast<double>(count) / static_cast<double>(trials - count + 1);
        log_probability += std::log(ways * (1 - share) / share);
    }
    return 0;
}

::testing::AssertionResult share_is_at_most(const std::string& name, std::uint64_t count,
                                            std::uint64_t trials, double share) {
    assert(count <= trials);
    const std::uint64_t allowed = allowed_count(trials, share);
    const std::string figures = fmt::format("{}: {} of {}; claimed {:.3g}%, limit {}", name, count,
                                            trials, 100 * share, allowed);
    if (allowed < trials) return verdict(count <= allowed, figures);
    return verdict(trials > 0 && has_fewer_seeds(), figures + "; too few samples to judge");
}

::testing::AssertionResult Samples::quantile_is_at_most(double quantile, double claimed) const {
    const auto within = static_cast<std::uint64_t>(
        std::ranges::count_if(values_, [claimed](double value) { return value <= claimed; }));
    return share_is_at_most(fmt::format("{} above {:g}", name_, claimed), values_.size() - within,
                            values_.size(), 1 - quantile);
}

::testing::AssertionResult Samples::mean_is_at_most(double claimed,
                                                    StandardDeviation deviation) const {
    return judge_mean(claimed, deviation, 1);
}

::testing::AssertionResult Samples::mean_is_at_least(double claimed,
                                                     StandardDeviation deviation) const {
    return judge_mean(claimed, deviation, -1);
}

::testing::AssertionResult Samples::judge_mean(double claimed, StandardDeviation deviation,
                                               double sign) const {
    assert(deviation.value > 0);
    if (values_.empty()) return verdict(false, name_ + ": no samples");
    const auto count = static_cast<double>(values_.size());
    const double mean = std::accumulate(values_.begin(), values_.end(), 0.0) / count;
    double squares = 0;
    for (const double value : values_) squares += (value - mean) * (value - mean);
    const double limit = claimed + sign * kMarginDeviations * deviation.value / std::sqrt(count);
    return verdict(
        sign * mean <= sign * limit,
        fmt::format("{}: mean {:.4g} of {}, deviation {:.3g}; claimed {:g}, limit {:.4g}", name_,
                    mean, values_.size(), std::sqrt(squares / std::max(count - 1, 1.0)), claimed,
                    limit));
}

}  // namespace grapevine::testing
