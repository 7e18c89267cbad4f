#pragma once

#include <cstdint>
#include <string>

#include "control/event_id.hpp"
#include "wire/messages.hpp"

namespace grapevine::client {

/// The entry of a cursor which says that its reader knows of the unknown end of this stream. Each
/// start of a daemon learns that end again. The entry has the form of
/// an event of the channel of the shared map, of which no event is ever in a log.
inline control::EventId break_of(const std::string& publisher, std::uint32_t epoch) {
    return {publisher, epoch, 1, wire::kStateChannel};
}

}  // namespace grapevine::client
