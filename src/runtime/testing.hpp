#pragma once

#include <chrono>
#include <functional>

#include "base/time.hpp"
#include "runtime/loop.hpp"

// Waits on a real loop in a way that a slow or stalled machine cannot fail.
namespace grapevine::runtime {

/// For something that must happen. Only a failing test waits this long.
inline constexpr Duration kTestPatience = std::chrono::seconds(60);

/// Runs the loop until `condition` holds. Returns false if it does not within kTestPatience.
inline bool run_until(Loop& loop, const std::function<bool()>& condition) {
    const Instant give_up = loop.now() + kTestPatience;
    while (!condition()) {
        if (loop.now() > give_up) return false;
        loop.run_for(std::chrono::milliseconds(1));
    }
    return true;
}

/// Runs the loop until all timers that are due within `duration` have fired. `Loop::run_for` can
/// return before that if the process was stalled.
inline void run_past(Loop& loop, Duration duration) {
    Timer marker(loop, [] {});
    marker.arm(loop.now() + duration);
    run_until(loop, [&] { return !marker.is_armed(); });
}

}  // namespace grapevine::runtime
