#pragma once

#include <array>
#include <cstdint>

#include "base/time.hpp"
#include "protocol/detection/ring_sequence.hpp"

namespace grapevine::protocol {

/// Spreads the probes of our observers over the period, so that the first probe after a crash comes
/// within 1/K of the period.
///
/// The problem: K observers probe a member, each once per period T, at independent phases. After a
/// crash, the first probe comes at once at best, and after nearly all of T at worst: three random
/// phases leave a gap of .61 T on average. The time to the first probe is longer than t with
/// probability (1 - t/T)^3: .21 T in the median, .78 T for one crash of 100.
///
/// The idea: only the subject receives all K pings. In each ack, it sends the observer a
/// shift for its next ping: to the middle between the ping before and the ping after. This
/// converges to K gaps of T/K. Then the first probe after a crash always comes within T/K:
/// .17 T in the median, .33 T at most, for two bytes per ack. This limit helps most if the
/// period is long.
///
/// Source: ours for failure detection. The rule is that of Degesys, Rose, Patel, Nagpal, "DESYNC:
/// Self-Organizing Desynchronization and TDMA on Wireless Sensor Networks", IPSN 2007: there the
/// nodes receive each other's signals and move towards the middle.
/// Deviation: the whole shift in one step (alpha = 1), because the subject knows the new phases of
/// the others. In DESYNC, no node does. Deviation: at most a quarter of the period per step, so
/// that a wrong shift (after a stall, or by a liar) does little harm.
///
///     pings before    |A...B..................|C      C asks: where?
///     the middle      |A...B......^...........|A      halfway from B to the next A
///
/// Detection works without it: after a lost ack, the phase stays the same. If an observer ignores
/// its shifts, the others adapt to it. An observer without pings for three periods is ignored. A
/// subject that lies moves only its own probes, and each of its observers still probes it at least
/// once in 5/4 periods.
class RingPhases {
public:
    /// `period` is that of the observers. They all have the same configuration.
    RingPhases(std::uint8_t ring_count, Duration period);

    /// The standing ping of this ring has arrived. Returns the shift of the next one, relative to
    /// one period from now (negative: earlier), in whole milliseconds.
    std::chrono::milliseconds heard(Instant now, std::uint8_t ring);

    /// Uses another period from now on, and learns the phases of the pings again.
    void use_period(Duration period);

    /// This ring has a new observer.
    void forget(std::uint8_t ring) { slots_[ring] = {}; }

private:
    struct Slot {
        bool is_known = false;
        Instant heard_at{};
        Instant next_at{};  ///< When its next ping is due, if it applies our shift.
    };

    const std::uint8_t ring_count_;
    Duration period_;
    std::array<Slot, kRingsMax> slots_{};
};

/// The maximum shift in one step. Both the subject and the observer apply this limit.
constexpr Duration shift_max(Duration period) {
    return period / 4;
}

}  // namespace grapevine::protocol
