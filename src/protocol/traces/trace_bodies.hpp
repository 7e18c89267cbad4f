#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"
#include "protocol/traces/traces.hpp"

// The bodies of questions of the kind `trace` and of their answers: FORMAT.md, section 10.2.
namespace grapevine::protocol {

/// A member's answer about one event.
struct TraceAnswer {
    /// Civil time of the answer at the answering member, in microseconds since 1970; 0 if unknown.
    /// Ages are subtracted from it, so that changes of the clock since the event have no effect.
    std::int64_t wall_us = 0;
    /// It has received the event.
    bool has_event = false;
    struct Note {
        MemberId from;
        std::uint8_t hops = 0;
        TraceRepair repair = TraceRepair::none;
        std::uint32_t duplicates = 0;
        std::uint64_t age_us = 0;  ///< Since the event was complete there, by its steady clock.
        friend bool operator==(const Note&, const Note&) = default;
    };
    std::optional<Note> note;  ///< Only with `has_event`.
    friend bool operator==(const TraceAnswer&, const TraceAnswer&) = default;
};

/// Higher ages (a hundred years) and times (the year 5138) are invalid, and could overflow in
/// calculations.
inline constexpr std::uint64_t kTraceAgeMaxUs = 100ULL * 366 * 86'400 * 1'000'000;
inline constexpr std::int64_t kTraceWallMaxUs = 100'000'000'000LL * 1'000'000;

Bytes encode_trace_question(const EventKey& event);
Result<EventKey> decode_trace_question(ByteView bytes);

Bytes encode_trace_answer(const TraceAnswer& answer);
Result<TraceAnswer> decode_trace_answer(ByteView bytes);

}  // namespace grapevine::protocol
