#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/mutant.hpp"
#include "base/time.hpp"
#include "protocol/events/run.hpp"

// Members pass on how old an event is, because their civil clocks can be wrong by years. An age is
// always a lower bound: the time in the network, and that in which a host was off, is not counted.
namespace grapevine::protocol {

/// The age to send for something that existed at `existed_at`. It is a thousandth short, because
/// NTP can slew each of two monotonic clocks by half of that. It stops growing after 49 days.
inline std::uint32_t age_ms_of(Instant now, Instant existed_at) {
    if (existed_at >= now) return 0;
    const Duration age = now - existed_at;
    return static_cast<std::uint32_t>(
        std::min<std::int64_t>((age - age / 1000) / std::chrono::milliseconds(1), UINT32_MAX));
}

/// Only the events of channel 0 travel with an age.
inline std::uint32_t age_to_send(Instant now, const Run& run) {
    if (run.stream.channel != 0 || GV_MUTANT(send_no_age)) return 0;
    return age_ms_of(now, run.existed_at) * (GV_MUTANT(overstate_age) ? 4 : 1);
}

}  // namespace grapevine::protocol
