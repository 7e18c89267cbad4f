#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/event_batch.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Consecutive events of one stream that were published together. A run is immutable and shared:
/// the stream, the retention, the connections and the log hold one copy.
///
/// A run of several events obeys `fits_run`. An event that is large, is traced, has dependencies or
/// has arrived in datagrams is a run of one.
struct Run {
    wire::StreamId stream;
    EventSequence sequence;  ///< The sequence of the first event.
    WallTime published_at;
    /// The payloads are as they are sent: the names of dependencies stand before the content.
    SharedBatch entries;
    bool has_dependencies = false;
    bool is_traced = false;
    /// Hops from the publisher to us, on the path of this copy; 0 at the publisher, at most 255.
    std::uint8_t hops = 0;
    /// Events that subscribers must see before this one, and the size of their names (causal.hpp).
    std::vector<EventKey> after{};
    std::size_t dependency_bytes = 0;
    /// The events were published at this time of our own clock, or earlier (age.hpp).
    Instant existed_at = kNever;

    [[nodiscard]] EventSequence last() const {
        return EventSequence(sequence.value() + entries.count - 1);
    }
    /// The position of an event of this run in `entries`.
    [[nodiscard]] std::uint32_t index_of(EventSequence event) const {
        return static_cast<std::uint32_t>(event.value() - sequence.value());
    }
};
using SharedRun = std::shared_ptr<const Run>;

/// Memory of a run besides its payloads and topics: the struct, two control blocks, two entries of
/// the retention, and the head of its first entry. It is counted, because a million empty events
/// need memory too.
inline constexpr std::size_t kEventOverheadBytes = 256;

inline std::size_t cost_of(const Run& run) {
    return run.entries.view().size() - BatchEntry::kHeadBytes + kEventOverheadBytes;
}

/// The entries with their payloads as they were published.
inline SharedBatch content_of(const Run& run) {
    if (run.dependency_bytes == 0) return run.entries;
    const BatchEntry entry = run.entries.front();
    return SharedBatch::of({entry.topic, entry.payload.subspan(run.dependency_bytes)});
}

}  // namespace grapevine::protocol
