#pragma once

#include "protocol/events/event_key.hpp"
#include "wire/native/member_fields.hpp"

namespace grapevine::protocol {

/// The encoding of an event's key in traces and in dependencies. See base/fields.hpp.
void fields(auto& coder, Of<EventKey> auto& event) {
    wire::stream_fields(coder, event.stream, "event.stream", "event.publisher");
    coder.varint("event.sequence", event.sequence);
    coder.require("event.sequence", event.sequence != EventSequence{});
}

}  // namespace grapevine::protocol
