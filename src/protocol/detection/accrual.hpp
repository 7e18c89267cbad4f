#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.hpp"
#include "base/wide.hpp"

// Computes a level of suspicion instead of a verdict: how improbable it is that no message has
// arrived for this long.
//
// Source: Hayashibara, Defago, Yared, Katayama, "The phi Accrual Failure Detector", SRDS 2004,
// section 4.
namespace grapevine::protocol {

/// phi = -log10(1 - F(elapsed)), F the normal distribution of the paper: at phi = 1 the chance that
/// the next arrival is merely late is 1 in 10, at 8 it is 1 in 10^8. `deviation` must be above
/// zero. Results above about 320 are infinite.
double phi_normal(double elapsed, double mean, double deviation);

/// The same with the exponential distribution, as Cassandra computes it: elapsed / (mean ln 10).
double phi_exponential(double elapsed, double mean);

/// Returns the (elapsed - mean) / deviation at which `phi_normal` is `phi` (0.01 to 300).
double phi_normal_deviations(double phi);

/// The last inter-arrival times with their mean and deviation. The sums are integers of
/// microseconds: no rounding errors, and the same result on every machine. 4 bytes per time.
class ArrivalWindow {
public:
    /// Keeps the last `capacity` times (1 or more).
    explicit ArrivalWindow(std::size_t capacity);

    /// `gap` must not be negative. A gap above about 71 minutes counts as about 71 minutes.
    void add(Duration gap);

    [[nodiscard]] std::size_t count() const { return gaps_.size(); }
    /// In nanoseconds. The window must contain at least one time.
    [[nodiscard]] double mean() const;
    [[nodiscard]] double deviation() const;

private:
    std::size_t capacity_;
    std::vector<std::uint32_t> gaps_;  ///< In microseconds; a ring buffer once it is full.
    std::size_t oldest_ = 0;
    std::uint64_t sum_ = 0;
    Wide squares_;
};

}  // namespace grapevine::protocol
