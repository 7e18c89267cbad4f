#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/events/run.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// Holds events back until the events that they depend on were delivered.
///
/// Source: Bailis et al., "The Potential Dangers of Causal Consistency and an Explicit
/// Solution", SoCC 2012: applications know the few events that a new one depends on. A system
/// that tracks all possible dependencies would send up to nine orders of magnitude more.
///
/// The problem: B publishes an answer to A's question, and C gets the answer first, because it
/// took another path. The idea: the answer names the question (`PublishOptions::after`). C
/// holds the answer, and all later events of B's stream, until the question was delivered or
/// `patience` is over. Then it is delivered with a flag, so that nothing waits forever for an
/// event that may never come.
///
/// An event counts as delivered if it was delivered or reported in a gap, because then subscribers
/// know that it is missing. Events from before we followed their stream count too. A dependency on
/// a stream that we do not follow is ignored. If nothing is known of its stream yet, we wait: its
/// first event may be late itself. The order of the stream ensures dependencies on the event's own
/// stream.
///
/// Streams continue while events wait here: other members can still request them from us, and
/// members with the same events have the same frontiers. Only subscribers wait.
///
/// Limits: kCausalWaitingMax events and gaps of kCausalBytesMax in all. Above that, the one
/// that has waited longest is delivered with a flag. A machine (protocol/machine.hpp).
class Causal {
public:
    /// Events are delivered in order per publisher, each once.
    struct Deliver {
        SharedRun run;
        /// Events that it depends on were not delivered before the wait ended.
        bool is_causal_unknown = false;
    };
    /// No member can send [first, last] of `stream`. Reported once, in place of the events.
    struct Gap {
        wire::StreamId stream;
        EventSequence first;
        EventSequence last;
        /// If these were the last events before a restart of the publisher: when they existed.
        std::optional<Instant> ended_at{};
    };
    using Action = std::variant<Deliver, Gap>;

    struct Counters {
        std::uint64_t held = 0;       ///< Events that had to wait for others.
        std::uint64_t unknown = 0;    ///< Events delivered although their dependencies were not.
        std::uint64_t displaced = 0;  ///< ... of them, because a limit was reached.
    };

    /// `has_passed`: true if the stream has passed on (or given up) this event and all before it,
    /// or if we do not follow the stream.
    using HasPassed = std::function<bool(const EventKey&)>;

    /// An event of an earlier epoch of the same publisher that waits here.
    /// All events of this stream depend on it.
    using Predecessor = std::function<std::optional<EventKey>(wire::StreamId)>;

    Causal(Duration patience, HasPassed has_passed, Predecessor predecessor = {})
        : patience_(patience),
          has_passed_(std::move(has_passed)),
          predecessor_(std::move(predecessor)) {}

    /// Takes the next event of a stream, or the next gap in it, in the order of the stream. They
    /// are delivered in that order.
    void offer(Instant now, SharedRun event);
    void offer(Instant now, const Gap& gap) { offer(now, gap.stream, Item(gap)); }
    /// `stream` has advanced, perhaps without an event or a gap: checks what waits for it.
    void moved(const wire::StreamId& stream) { wake(stream); }

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const {
        return timers_.empty() ? kNever : timers_.begin()->first;
    }

    [[nodiscard]] bool is_told(const EventKey& event) const;
    [[nodiscard]] std::size_t waiting_count() const { return waiting_count_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    using Item = std::variant<SharedRun, Gap>;
    struct Waiting {
        Item item;
        Instant until{};
    };
    /// A stream whose first item waits, and all items after it.
    struct Queue {
        std::deque<Waiting> items;
        wire::StreamId blocked_on;  ///< Stream of the first dependency that is not met.
    };
    using Queues = std::map<wire::StreamId, Queue>;

    void offer(Instant now, const wire::StreamId& stream, Item item);
    [[nodiscard]] std::optional<EventKey> first_unmet(const Item& item) const;
    void block(Queues::iterator queue, const wire::StreamId& on);
    void unblock(Queues::iterator queue);
    /// Delivers the first item of `queue`.
    void tell_first(Queues::iterator queue, bool is_unknown);
    void tell(const Item& item, bool is_unknown);
    /// Delivers from `queue` while dependencies are met. Removes the queue if it is empty.
    void release(Queues::iterator queue);
    /// `stream` has advanced: checks the queues that wait for it, then those that wait for them.
    void wake(const wire::StreamId& stream);
    void give_up_first();

    Duration patience_;
    HasPassed has_passed_;
    Predecessor predecessor_;
    Queues queues_;
    /// By the stream that blocks them: the queues to check when that stream advances.
    std::map<wire::StreamId, std::set<wire::StreamId>> blocked_;
    std::set<std::pair<Instant, wire::StreamId>> timers_;  ///< Of the first item of each queue.
    std::size_t waiting_count_ = 0;
    std::size_t waiting_bytes_ = 0;
    Outbox<Action> outbox_;
    Counters counters_;
};

// -- The block in front of the payload: FORMAT.md, section 6.11 --

/// Empty for no dependencies. At most kDependenciesMax, of different streams, in order.
Bytes encode_dependencies(const std::vector<EventKey>& after);

struct Dependencies {
    std::vector<EventKey> after;
    std::size_t bytes = 0;  ///< Size of the block. The payload follows it.
};
Result<Dependencies> decode_dependencies(ByteView payload);

/// Fills in the dependencies of `event` from its payload, which must be checked before.
void read_dependencies(Run& event);

/// The newest event of each stream in `after`, sorted: the dependencies that an event names.
std::vector<EventKey> newest_of_each(std::vector<EventKey> after);

}  // namespace grapevine::protocol
