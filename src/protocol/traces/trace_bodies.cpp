#include "protocol/traces/trace_bodies.hpp"

#include "protocol/events/event_key_fields.hpp"

namespace grapevine::protocol {

void fields(auto& coder, Of<TraceAnswer::Note> auto& note) {
    coder.fixed("trace.from", note.from);
    coder.fixed("trace.hops", note.hops);
    coder.fixed("trace.repair", note.repair);
    coder.require("trace.repair", note.repair <= TraceRepair::frontier);
    coder.varint("trace.duplicates", note.duplicates);
    coder.varint("trace.age", note.age_us);
    // Ages are used in calculations with instants, so impossibly high ages are refused.
    coder.require("trace.age", note.age_us <= kTraceAgeMaxUs);
}

void fields(auto& coder, Of<TraceAnswer> auto& answer) {
    constexpr std::uint8_t kUnknown = 0;
    constexpr std::uint8_t kHere = 1;
    constexpr std::uint8_t kNoted = 2;
    coder.fixed("trace.wall", answer.wall_us);
    coder.require("trace.wall", answer.wall_us >= 0 && answer.wall_us <= kTraceWallMaxUs);
    std::uint8_t state = answer.note ? kNoted : answer.has_event ? kHere : kUnknown;
    coder.fixed("trace.state", state);
    coder.require("trace.state", state <= kNoted);
    coder.store(answer.has_event, state != kUnknown);
    if (state == kNoted) coder.store(answer.note, TraceAnswer::Note{});
    if (answer.note) fields(coder, *answer.note);
}

Bytes encode_trace_question(const EventKey& event) {
    Bytes bytes;
    write_fields(bytes, event);
    return bytes;
}
Result<EventKey> decode_trace_question(ByteView bytes) {
    return decode_fields<EventKey>(bytes, "trace");
}
Bytes encode_trace_answer(const TraceAnswer& answer) {
    Bytes bytes;
    write_fields(bytes, answer);
    return bytes;
}
Result<TraceAnswer> decode_trace_answer(ByteView bytes) {
    return decode_fields<TraceAnswer>(bytes, "trace");
}

}  // namespace grapevine::protocol
