#pragma once

#include "base/error.hpp"
#include "control/event_id.hpp"
#include "protocol/events/event_key.hpp"

// Ids of events, as the outside writes them and as the protocol does.
namespace grapevine::daemon {

control::EventId id_of(const protocol::EventKey& key);
/// Refuses an id without a publisher.
Outcome<protocol::EventKey> event_key_of(const control::EventId& id);

}  // namespace grapevine::daemon
