#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/containers/sliding_queue.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_pool.hpp"
#include "protocol/events/run.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// The events of all streams that we can still send to others. It keeps and drops whole runs.
///
/// Limited by bytes and by age since the event arrived here (not since it was published: clocks of
/// hosts differ). Above the limit of bytes, the streams that hold most lose their oldest events, so
/// a busy publisher shortens only its own retention. The newest event is kept whatever its size.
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

    /// `stream` loses nothing for lack of room while it holds at most `bytes` beside its last
    /// event.
    void reserve(wire::StreamId stream, std::size_t bytes) {
        reserved_for_ = stream;
        reserved_bytes_ = bytes;
    }

    /// Does nothing if one of its events is held already.
    void add(Instant now, SharedRun run);

    /// Withdraws an offered run that is close to a limit, and drops runs above the limits. Returns
    /// the last event of that run. Call it until it returns nothing, after every `add` and at the
    /// deadline.
    std::optional<EventKey> withdraw(Instant now);
    /// Up to a quarter of the notice late, so that many events share one.
    [[nodiscard]] Instant deadline() const;
    /// Drops all events of other streams at once.
    void keep_only(wire::StreamId stream);
    /// Drops events published before `before`, at once. Returns the last key of each run, in order.
    std::vector<EventKey> drop_published_before(WallTime before);

    /// The first run of `stream` that ends at or after `sequence`; null if there is none. Valid
    /// until the next change.
    [[nodiscard]] const Run* at_or_after(wire::StreamId stream, EventSequence sequence) const;
    /// The run with this event; null if it is not held.
    [[nodiscard]] const Run* find(const EventKey& event) const {
        const Run* found = at_or_after(event.stream, event.sequence);
        return found != nullptr && found->sequence <= event.sequence ? found : nullptr;
    }

    /// Calls `visit` with each run, by stream and sequence.
    template <typename Visit>
    void for_each(Visit visit) const {
        for (const auto& [stream, held] : streams_) {
            for (const Slot& slot : held.slots) visit(*slot.run);
        }
    }

    /// Payloads, topics, and kEventOverheadBytes for each run.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] std::size_t count() const { return count_; }

    /// The stream that fills the retention.
    struct Flood {
        wire::StreamId stream;
        std::size_t bytes = 0;  ///< That it holds.
    };
    /// Nothing unless an event has just been withdrawn for lack of room soon after it arrived.
    /// "Just" and "soon" are a tenth of the age limit, and at most 30 seconds.
    [[nodiscard]] std::optional<Flood> flood(Instant now) const;

    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    struct Slot {
        EventSequence sequence;  ///< The last one of the run, here and below.
        SharedRun run;
    };
    struct Offer {
        Instant stored_at;
        EventSequence sequence;
        std::size_t cost = 0;
    };
    /// The events of one stream; at least one.
    struct Held {
        SlidingQueue<Slot> slots;    ///< By sequence.
        SlidingQueue<Offer> offers;  ///< Those that are not withdrawn, by arrival.
        std::size_t offered_bytes = 0;
    };
    using Streams = std::map<wire::StreamId, Held>;
    struct Withdrawn {
        Instant drop_at;
        Streams::iterator stream;
        EventSequence sequence;
    };

    /// These return `streams_.end()` if no stream has to withdraw an event.
    Streams::iterator find_aged(Instant now);
    Streams::iterator find_largest();
    /// The offered bytes of a stream; 0 if it must not lose an event for lack of room.
    [[nodiscard]] std::size_t yielding_bytes(const Streams::value_type& stream) const;
    [[nodiscard]] Instant rounded_up(Instant time) const;
    void drop(Instant now);
    void remove(Held& held, EventSequence sequence);
    /// Drops all events for which `is_kept` is false, at once.
    template <typename IsKept>
    std::vector<EventKey> filter(IsKept is_kept);

    Duration age_{};
    std::size_t bytes_max_ = 0;
    Duration notice_{};
    std::size_t bytes_ = 0;
    std::size_t offered_bytes_ = 0;
    std::size_t count_ = 0;
    Streams streams_;
    SlidingQueue<Withdrawn> withdrawn_;  ///< In the order of withdrawal.
    wire::StreamId newest_;              ///< The stream of the last event that was added.
    wire::StreamId reserved_for_;
    std::size_t reserved_bytes_ = 0;
    Instant flooded_until_{};

    // Both searches continue where they stopped, so that an event costs no walk over all streams.
    Instant oldest_at_ = kNever;  ///< No offered event arrived earlier.
    wire::StreamId aged_cursor_;
    wire::StreamId largest_cursor_;
    std::size_t large_bytes_ = SIZE_MAX;  ///< A stream with more counts as one of the largest.
    EventPool pool_;
};

}  // namespace grapevine::protocol
