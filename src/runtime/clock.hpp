#pragma once

#include <chrono>

#include "base/time.hpp"

namespace grapevine::runtime {

/// The time of one process. Only this and `wall_now` read a clock.
///
/// Monotonic (CLOCK_MONOTONIC, which stops while the host is suspended). Copies share their origin,
/// so Instants of one clock and its copies can be compared. Those of separate clocks cannot. Any
/// thread may read.
class SteadyClock {
public:
    /// Instant zero is now.
    SteadyClock() : origin_(std::chrono::steady_clock::now()) {}

    [[nodiscard]] Instant now() const;

    /// The same moment for a timer of the operating system. `kNever` stays never, and times beyond
    /// the range of the other clock (292 years) are clamped.
    [[nodiscard]] std::chrono::steady_clock::time_point to_system(Instant instant) const;

private:
    std::chrono::steady_clock::time_point origin_;
};

/// CLOCK_MONOTONIC in microseconds since the boot of the host, the same for all processes: for the
/// protocol of the service manager.
std::int64_t monotonic_microseconds();

/// CLOCK_BOOTTIME, which is monotonic too, but goes on while the host is suspended: for times that
/// are compared with ages from other hosts.
Instant boot_now();

/// The civil time of this host. It may jump; only for people and time stamps.
WallTime wall_now();
/// The same in microseconds since 1970, for comparing the clocks of hosts.
std::int64_t wall_microseconds();

}  // namespace grapevine::runtime
