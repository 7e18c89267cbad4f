#pragma once

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// How an event was obtained.
enum class TraceRepair : std::uint8_t {
    none = 0,      ///< It came without a request.
    asked = 1,     ///< A later event showed that it was missing, and we requested it.
    frontier = 2,  ///< An announcement or a digest named it, and we requested it.
};

/// How a member learned of an event (an infection, in the words of Demers et al. 1987).
struct TraceNote {
    MemberId from;          ///< The sender of it, or of its last part; kNobody: published here.
    std::uint8_t hops = 0;  ///< From the publisher, on the path of this copy.
    TraceRepair repair = TraceRepair::none;
    Instant learned_at{};          ///< When all of it had arrived here.
    std::uint32_t duplicates = 0;  ///< Fragments of it that arrived again.
    friend bool operator==(const TraceNote&, const TraceNote&) = default;
};

/// The notes of one member about events that were published with a trace: from which member and
/// when it got each event, by which repair, and how many duplicates came. The notes of all members
/// together are the infection tree (trace_report.hpp).
///
/// A note is kept as long as events are retained. Above kTraceNotesMax, the oldest note is removed:
/// tracing all events shortens the time that notes are kept, and has no other cost.
class Traces {
public:
    explicit Traces(Duration life) : life_(life) {}

    void configure(Duration life) { life_ = life; }

    /// All of the event has arrived. A second call for the same event is ignored.
    void learned(const EventKey& event, TraceNote note) {
        const auto is_over = [&](const EventKey& oldest) {
            return note.learned_at - notes_.at(oldest).learned_at > life_;
        };
        while (!order_.empty() && is_over(order_.front())) drop_oldest();
        if (!notes_.emplace(event, note).second) return;
        order_.push_back(event);
        if (order_.size() > kTraceNotesMax) drop_oldest();
    }
    /// A fragment of it arrived again. Does nothing if there is no note.
    void duplicate(const EventKey& event) {
        const auto found = notes_.find(event);
        if (found == notes_.end() || found->second.duplicates == UINT32_MAX) return;
        ++found->second.duplicates;
    }

    /// Null if there is no note, or if it is too old.
    [[nodiscard]] const TraceNote* find(Instant now, const EventKey& event) const {
        const auto found = notes_.find(event);
        if (found == notes_.end() || now - found->second.learned_at > life_) return nullptr;
        return &found->second;
    }
    [[nodiscard]] std::size_t count() const { return notes_.size(); }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const {
        assert(notes_.size() == order_.size() && order_.size() <= kTraceNotesMax);
    }

private:
    void drop_oldest() {
        notes_.erase(order_.front());
        order_.pop_front();
    }

    Duration life_;
    std::map<EventKey, TraceNote> notes_;
    std::deque<EventKey> order_;  ///< Oldest first.
};

}  // namespace grapevine::protocol
