#pragma once

#include <vector>

#include "base/limits.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"

namespace grapevine::protocol {

/// Options for publishing an event, besides topic and payload.
struct PublishOptions {
    /// Members keep a note of how they learned of it (traces.hpp).
    bool is_traced = false;
    /// Events that subscribers must see before this one, at most kDependenciesMax (causal.hpp).
    std::vector<EventKey> after{};
    /// Further events follow at once: the copies of this one wait this long for theirs, as with
    /// `event_gather`.
    Duration gather{};
};

}  // namespace grapevine::protocol
