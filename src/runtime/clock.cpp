#include "runtime/clock.hpp"

#include <ctime>

namespace grapevine::runtime {

Instant SteadyClock::now() const {
    return Instant(
        std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - origin_));
}

std::chrono::steady_clock::time_point SteadyClock::to_system(Instant instant) const {
    using Target = std::chrono::steady_clock::time_point;
    const Duration since_origin = instant.time_since_epoch();
    if (since_origin > Duration::max() - origin_.time_since_epoch()) return Target::max();
    return origin_ + since_origin;
}

std::int64_t monotonic_microseconds() {
    const auto since_boot = std::chrono::steady_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::microseconds>(since_boot).count();
}

Instant boot_now() {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return Instant(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec));
}

WallTime wall_now() {
    return WallTime{wall_microseconds() / 1000};
}

std::int64_t wall_microseconds() {
    // Not system_clock: in Debian 12's C++ library for 32-bit processors it ends in 2038.
    timespec now{};
    ::clock_gettime(CLOCK_REALTIME, &now);
    return std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

}  // namespace grapevine::runtime
