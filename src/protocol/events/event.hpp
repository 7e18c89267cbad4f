#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// An event as subscribers see it. Immutable and shared: store, log and streams hold one copy.
struct Event {
    wire::StreamId stream;
    EventSequence sequence;
    WallTime published_at;
    std::string topic;
    /// As sent: if it has dependencies, their names are in front of the content.
    std::shared_ptr<const Bytes> payload;
    /// As in wire::EventFragment.
    bool has_dependencies = false;
    bool is_traced = false;
    /// Hops from the publisher to us, on the path of this copy; 0 at the publisher, at most 255.
    std::uint8_t hops = 0;
    /// Events that subscribers must see before it, and their size in `payload` (causal.hpp).
    std::vector<EventKey> after{};
    std::size_t dependency_bytes = 0;
    /// It was published at this time of our own clock, or earlier (age.hpp).
    Instant existed_at = kNever;
};
using SharedEvent = std::shared_ptr<const Event>;

/// Memory of an event besides its payload and topic: the struct, two control blocks, two entries
/// of the retention. It is counted, because a million empty events need memory too.
inline constexpr std::size_t kEventOverheadBytes = 256;

/// The payload as it was published.
inline std::shared_ptr<const Bytes> content_of(const Event& event) {
    if (event.dependency_bytes == 0) return event.payload;
    const auto begin = static_cast<std::ptrdiff_t>(event.dependency_bytes);
    return std::make_shared<const Bytes>(event.payload->begin() + begin, event.payload->end());
}

inline std::size_t cost_of(const Event& event) {
    return event.payload->size() + event.topic.size() + kEventOverheadBytes;
}

}  // namespace grapevine::protocol
