#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>

#include "base/math.hpp"
#include "base/time.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// How long a suspect has to refute, depending on the number of its accusers.
///
/// Source: Lifeguard (Dadgar et al. 2018), section IV-B (LHA-Suspicion): a slow node suspects
/// others wrongly, but no other member agrees. So a suspicion begins with a long timer (Max).
/// Each independent confirmation by another member shortens it towards Min, the first one
/// most.
///
///     timeout(C) = max(Min, Max - (Max - Min) log(C + 1) / log(K + 1))
///     Min = alpha log10(n) T,   Max = beta Min
///
/// The logarithm is at least one (n = 10), as in memberlist. Otherwise Min would fall to zero below
/// ten members, but a suspect always needs time for a round trip to answer.
///
/// K is at most the number of members that can confirm: n without ourselves and the suspect. If
/// there is no such member (n = 2), the timeout is Min from the start.
/// Deviation: memberlist uses Min if fewer than K others exist. Then a group of four would never
/// use the second opinion that it can get.
struct SuspicionTimes {
    Duration minimum{};
    Duration maximum{};
    std::uint32_t confirmations_max = 0;  ///< K after the adjustment.

    /// `member_count`: alive and suspect members, ourselves and the suspect included.
    static SuspicionTimes make(const ProtocolConfig& config, std::size_t member_count) {
        const double scale =
            math::log10(std::max(static_cast<double>(member_count), 10.0)) * config.suspicion_alpha;
        const double minimum = scale * static_cast<double>(config.probe_period.count());
        const double maximum = minimum * std::max(config.suspicion_beta, 1.0);
        const std::size_t witnesses = member_count > 2 ? member_count - 2 : 0;
        return {
            Duration(static_cast<Duration::rep>(minimum)),
            Duration(static_cast<Duration::rep>(maximum)),
            static_cast<std::uint32_t>(
                std::min<std::size_t>(config.suspicion_confirmations, witnesses)),
        };
    }

    /// `confirmations` is C: independent accusers after the first.
    [[nodiscard]] Duration timeout(std::uint32_t confirmations) const {
        if (confirmations_max == 0) return minimum;
        const double fraction = math::log(static_cast<double>(confirmations) + 1) /
                                math::log(static_cast<double>(confirmations_max) + 1);
        const double span = static_cast<double>((maximum - minimum).count());
        const Duration shortened =
            maximum - Duration(static_cast<Duration::rep>(std::llround(span * fraction)));
        return std::max(minimum, shortened);
    }
};

}  // namespace grapevine::protocol
