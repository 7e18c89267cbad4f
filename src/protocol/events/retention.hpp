#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/containers/sliding_queue.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event.hpp"
#include "protocol/events/event_pool.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// The events of all streams that we can still send to others.
///
/// Limited by bytes and by age since the event arrived here (not since it was published: clocks of
/// hosts differ). Above the limit, the oldest events of all streams are dropped. A busy publisher
/// thus shortens the retention of all streams, but the newest event is kept whatever its size.
///
/// An event is withdrawn (no longer offered, but still sent on request) some time before it is
/// dropped. Otherwise a member that returns after a long absence requests events that expire
/// meanwhile, and reports several gaps instead of one.
class Retention {
public:
    /// `notice`: events are withdrawn this long before they are dropped, at most an eighth of
    /// `age`; and when they fill all but an eighth of the bytes.
    Retention(Duration age, std::size_t bytes_max, Duration notice) {
        configure(age, bytes_max, notice);
    }
    Retention(const Retention&) = delete;  // Its entries point to its streams.
    Retention& operator=(const Retention&) = delete;

    /// Makes the events for `add`, and gets those that are dropped.
    [[nodiscard]] EventPool& pool() { return pool_; }

    /// Sets new limits, also for events that are held already: call `withdraw` afterwards.
    void configure(Duration age, std::size_t bytes_max, Duration notice) {
        age_ = age;
        bytes_max_ = bytes_max;
        notice_ = std::min(notice, age / 8);
    }

    /// Does nothing if the event is held already.
    void add(Instant now, SharedEvent event);

    /// Withdraws the oldest offered event if it is close to a limit, and drops events above the
    /// limits. Call it until it returns nothing, after every `add` and at the deadline.
    std::optional<EventKey> withdraw(Instant now);
    /// Up to a quarter of the notice late, so that many events share one.
    [[nodiscard]] Instant deadline() const;
    /// Drops all events of other streams at once.
    void keep_only(wire::StreamId stream);
    /// Drops events published before `before`, at once. Returns their keys by stream and sequence.
    std::vector<EventKey> drop_published_before(WallTime before);

    /// The first event of `stream` at or after `sequence`; null if there is none. Valid until the
    /// next change.
    [[nodiscard]] const Event* at_or_after(wire::StreamId stream, EventSequence sequence) const;
    /// Null if it is not held.
    [[nodiscard]] const Event* find(const EventKey& event) const {
        const Event* found = at_or_after(event.stream, event.sequence);
        return found != nullptr && found->sequence == event.sequence ? found : nullptr;
    }

    /// Payloads, topics, and kEventOverheadBytes for each.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] std::size_t count() const { return order_.size(); }

    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    struct Slot {
        EventSequence sequence;
        SharedEvent event;
    };
    /// The events of each stream by sequence; at least one.
    using Streams = std::map<wire::StreamId, SlidingQueue<Slot>>;
    struct Entry {
        Instant stored_at;
        Streams::iterator stream;
        EventSequence sequence;
        std::size_t cost = 0;
    };

    void drop(Instant now);
    /// Removes the event from its stream, but not from `order_`.
    void remove(const Entry& entry);
    /// Drops all events for which `is_kept` is false, at once.
    template <typename IsKept>
    std::vector<EventKey> filter(IsKept is_kept);

    Duration age_{};
    std::size_t bytes_max_ = 0;
    Duration notice_{};
    std::size_t bytes_ = 0;
    std::size_t offered_bytes_ = 0;
    std::size_t withdrawn_count_ = 0;  ///< This many of the oldest are no longer offered.
    Streams streams_;
    SlidingQueue<Entry> order_;  ///< Oldest first.
    EventPool pool_;
};

}  // namespace grapevine::protocol
