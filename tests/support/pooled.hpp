#pragma once

#include <cstdint>
#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

// Judges a statistical claim, such as "99% of crashes are known within 850 ms", on the samples of
// all seeds together. Safety, and bounds that follow from timers, are asserted for each seed.
//
//     Samples times("ms until all know");
//     for_each_seed(20, [&](std::uint64_t seed) { times.add(crash_one(seed)); });
//     EXPECT_TRUE(times.quantile_is_at_most(0.99, 850));
//
// The test states the claimed figure, and these functions add the margin: a claim that is exactly
// true fails in about one run of 10,000. The margin shrinks as the samples grow. So a pass does not
// prove a claim: plant a bug, and see that the usual number of seeds rejects it.
//
// Samples must be independent. Values with a common cause, such as the times at which all members
// learn of one crash, are one sample: add their mean or their maximum.
//
// Each verdict prints its figures. A failure also has the command that repeats all its seeds.
namespace grapevine::testing {

inline constexpr double kFalseAlarmRate = 1e-4;

/// The standard deviation of one sample, measured with correct code. The test states it, because
/// a few samples cannot estimate it, and a bug that scatters them must not widen the margin.
struct StandardDeviation {
    double value;
};

/// The smallest count that `trials` exceed with at most kFalseAlarmRate, if each counts with the
/// probability `share` (above 0 and below 1). Exact, from the binomial distribution.
std::uint64_t allowed_count(std::uint64_t trials, double share);

/// Whether `count` of `trials` agrees with a probability of at most `share`. Also fails if the
/// trials are too few for any count to fail, except in a run with fewer seeds than usual.
::testing::AssertionResult share_is_at_most(const std::string& name, std::uint64_t count,
                                            std::uint64_t trials, double share);

/// The measurements of one quantity. Without any, every claim fails.
class Samples {
public:
    /// `name` includes the unit.
    explicit Samples(std::string name) : name_(std::move(name)) {}

    void add(double value) { values_.push_back(value); }

    /// For any distribution; see `share_is_at_most`. A median needs 14 samples.
    [[nodiscard]] ::testing::AssertionResult quantile_is_at_most(double quantile,
                                                                 double claimed) const;
    /// The margin assumes that the mean is about normal. For rare large values, claim a quantile.
    [[nodiscard]] ::testing::AssertionResult mean_is_at_most(double claimed,
                                                             StandardDeviation deviation) const;
    [[nodiscard]] ::testing::AssertionResult mean_is_at_least(double claimed,
                                                              StandardDeviation deviation) const;

private:
    /// `sign` is 1 for an upper bound and -1 for a lower one.
    [[nodiscard]] ::testing::AssertionResult judge_mean(double claimed, StandardDeviation deviation,
                                                        double sign) const;

    std::string name_;
    std::vector<double> values_;
};

/// Whether `for_each_seed` runs fewer seeds than a test asks for: in a replay of one seed, and
/// with GRAPEVINE_FEWER_SEEDS=1.
bool has_fewer_seeds();

}  // namespace grapevine::testing
