#pragma once

#include <memory>
#include <string>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/run.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// A copy of one event of a run, for consumers that handle events singly, such as old clients.
struct Event {
    wire::StreamId stream;
    EventSequence sequence;
    WallTime published_at;
    std::string topic;
    std::shared_ptr<const Bytes> payload;  ///< As it was published.
};

template <typename Handle>
void for_each_event(const Run& run, Handle handle) {
    EventSequence sequence = run.sequence;
    run.entries.for_each([&](const BatchEntry& entry) {
        const ByteView content = entry.payload.subspan(run.dependency_bytes);
        handle(Event{run.stream, sequence, run.published_at, std::string(entry.topic),
                     std::make_shared<const Bytes>(content.begin(), content.end())});
        sequence = sequence.next();
    });
}

}  // namespace grapevine::protocol
