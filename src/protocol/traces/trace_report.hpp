#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/query/gather.hpp"
#include "protocol/traces/trace_bodies.hpp"

namespace grapevine::protocol {

/// The infection tree of one event, built from the answers of its members.
///
/// The problem is time. A hop on a local network takes a fraction of a millisecond, and each member
/// reports by its own clocks when it received the event. There are two estimates:
///
///  * civil time by the member's clock. Its error is the difference between the hosts' clocks:
///    none on one host, and about a millisecond with a time service;
///  * the age of the member's note, subtracted from the middle of the question's round trip. Its
///    error is at most half of that round trip, whatever the clocks show.
///
/// The second estimate checks the first. If civil time is within half a round trip (and
/// kClockTolerance) of the middle, it is plausible and is used: `agreed`. If it is outside, that
/// clock is certainly wrong, and its difference is subtracted: `corrected`. Without a round trip
/// (the question was repeated) no check is possible: `unchecked`. Without civil time only the
/// second estimate is used: `estimated`.
///
/// If a hop is still negative, it is reported as it is and marked `is_skewed`: two estimates with
/// errors of about half a round trip each can differ by that much.
struct TraceReport {
    enum class Clock : std::uint8_t { agreed, corrected, unchecked, estimated };
    struct Node {
        MemberId member;
        TraceAnswer::Note note;
        /// Microseconds since 1970 by the asker's clock, or since its start if it knows no civil
        /// time.
        std::int64_t learned_us = 0;
        std::optional<std::int64_t> after_us;  ///< Time since the publisher had it.
        std::optional<std::int64_t> hop_us;    ///< Time since `note.from` had it.
        bool is_skewed = false;                ///< `hop_us` is negative.
        Clock clock = Clock::agreed;
        std::int64_t skew_us = 0;  ///< How far its civil time seems to be ahead of the asker's.
        std::optional<std::int64_t> round_trip_us;
    };
    std::vector<Node> nodes;         ///< In the order in which they received it.
    std::vector<MemberId> untraced;  ///< They have the event, but no note of it.
    std::vector<MemberId> lacking;   ///< They answered that they do not have it.
    std::vector<MemberId> silent;    ///< They sent no answer, or an invalid one.
    std::uint64_t duplicates = 0;
    std::uint64_t repairs = 0;
};

/// Clocks of one host may seem to differ by this: half a datagram's handling time on a busy host.
inline constexpr Duration kClockTolerance = std::chrono::microseconds(200);

/// `wall_zero_us`: civil time of instant zero at the asker; 0 if its driver has not set it.
TraceReport report_trace(MemberId publisher, const Gather::Gathered& gathered,
                         std::int64_t wall_zero_us);

}  // namespace grapevine::protocol
