#pragma once

#include "base/ids.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Identifies one event.
struct EventKey {
    wire::StreamId stream;
    EventSequence sequence;
    friend auto operator<=>(const EventKey&, const EventKey&) = default;
};

}  // namespace grapevine::protocol
