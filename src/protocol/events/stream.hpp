#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_pool.hpp"
#include "protocol/events/run.hpp"
#include "protocol/limits.hpp"
#include "wire/messages.hpp"
#include "wire/rules.hpp"

namespace grapevine::protocol {

/// One fragment of one event of a stream. If the event's size is unknown, index 0 is requested.
struct Part {
    std::uint64_t sequence = 0;
    std::uint16_t index = 0;
    friend auto operator<=>(const Part&, const Part&) = default;
};

/// What all streams together hold in memory or have requested, for limits over all streams.
struct Load {
    std::size_t assembly_bytes = 0;  ///< By `assembly_cost`.
    std::size_t waiting_bytes = 0;
    std::size_t in_flight = 0;
};

/// The number of fragments of an event of `total_bytes` (one if it is empty), and the size of each.
inline std::uint16_t fragment_count_of(std::size_t total_bytes) {
    return wire::fragment_count(static_cast<std::uint32_t>(total_bytes));
}
inline std::size_t fragment_bytes_of(std::size_t total_bytes, std::uint16_t index) {
    return wire::fragment_bytes(static_cast<std::uint32_t>(total_bytes), index);
}
/// What an incomplete event of `total_bytes` counts against kAssemblyBytesMax. The least cost
/// covers its topic and its bookkeeping.
inline std::size_t assembly_cost(std::size_t total_bytes) {
    return std::max<std::size_t>(total_bytes, 4096);
}
/// Only the first fragment of a large event is pushed.
inline bool is_large(std::size_t total_bytes) {
    static_assert(kRunPayloadBytesMax == kEagerFragmentsMax * kFragmentBytesMax);
    return total_bytes > kRunPayloadBytesMax;
}
inline bool is_large(const Run& run) {
    return is_large(run.entries.front().payload.size());
}
/// Our distance from the publisher, if the member that sent us the event has a distance of `hops`.
std::uint8_t hops_after(std::uint8_t hops);

/// Puts the events of one publisher and epoch in order. It knows which events were delivered, wait
/// behind a hole, are known to exist, or were given up.
///
///     1 ......... next-1 | next .... lost_to | head ....................... known
///       delivered or       given up, and       holes, waiting events and
///       reported lost      not yet reported    assemblies in any order
///
/// A gap is reported when the first event after it can be delivered (or when no later event is
/// known), so that holes that are given up one after the other become one gap with the right
/// limits. A stream decides nothing about time, sources or giving up: `Repair` and `Events` do.
///
/// Memory: kWaitingBytesMax and kAssemblyBytesMax over all streams (`Load`). Above that, new events
/// are refused, except for the head, because all others wait for it. Refused events are requested
/// again.
class Stream {
public:
    /// Whether events below the first one that we can get are reported as a gap.
    enum class Start : std::uint8_t {
        told,    ///< We are older than the stream: all events below are missing.
        untold,  ///< We came later, and do not report earlier events.
    };
    enum class Verdict : std::uint8_t { duplicate, conflict, full, partial, complete };
    struct Lost {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
    };
    using Ready = std::variant<SharedRun, Lost>;

    /// Begins with the event `first` as the next one.
    Stream(wire::StreamId id, std::uint64_t first, Start start);

    /// An event of which all fragments have arrived.
    struct Completed {
        std::shared_ptr<Run> run;
        /// The member that sent a part without a request; kNobody if all parts were requested.
        MemberId pushed_by;
    };
    /// Takes a fragment that is consistent in itself. `pushed_by` is the member that sent it
    /// without a request, kNobody if it was requested. On `complete`, `completed` has the event.
    Verdict accept(const wire::EventFragment& fragment, MemberId pushed_by, Load& load,
                   EventPool& pool, Completed& completed);
    /// Takes a run that begins at the head and ends within the hole there.
    void accept(SharedRun run, Load& load);
    /// Adds the next events of our own, which count as delivered. Returns the first sequence.
    EventSequence append(std::uint32_t count = 1);

    /// Notes that `sequence` exists. If it is kSequenceAheadMax ahead: false, and no change.
    bool learn(std::uint64_t sequence);
    /// Ends the hole at the head up to `last`, which is at most `hole_end()`.
    void give_up(std::uint64_t last, Load& load);
    /// The next run or gap to report, in order; nothing while a hole comes first.
    std::optional<Ready> take(Load& load);
    /// Its start is settled: each event that is given up from now on is in a gap.
    void report_losses() { is_untold_ = false; }
    /// Our retention will soon drop this event: it is no longer offered.
    void withdrawn(std::uint64_t sequence);
    /// Subtracts this stream's share from `load`, before the stream is destroyed.
    void release(Load& load);

    [[nodiscard]] wire::StreamId id() const { return id_; }
    /// First event that was neither delivered nor given up.
    [[nodiscard]] std::uint64_t head() const { return std::max(next_, lost_to_ + 1); }
    /// Highest event that is known to exist.
    [[nodiscard]] std::uint64_t known() const { return known_; }
    /// Whole events behind the first hole.
    [[nodiscard]] std::size_t waiting_count() const { return waiting_.size(); }
    /// The event at the head is here, and was not taken yet.
    [[nodiscard]] bool has_head() const {
        return !waiting_.empty() && waiting_.begin()->first == head();
    }
    /// There is at least one hole, or an event that was not taken yet.
    [[nodiscard]] bool is_behind() const { return head() <= known_; }
    /// Last sequence of the hole at the head. Only while behind, and without `has_head`.
    [[nodiscard]] std::uint64_t hole_end() const;
    /// The events that we offer to others: [lowest, highest], empty if lowest is highest + 1.
    [[nodiscard]] std::uint64_t highest() const { return next_ - 1; }
    [[nodiscard]] std::uint64_t lowest() const { return std::min(run_first_, next_); }
    /// Number of events that are known to exist and are missing, without those given up.
    [[nodiscard]] std::uint64_t lacking() const {
        return is_behind() ? known_ - head() + 1 - waiting_.size() : 0;
    }
    /// Nothing was delivered yet, and earlier events that are lost are not reported.
    [[nodiscard]] bool is_untold() const { return is_untold_; }
    [[nodiscard]] bool is_idle() const { return waiting_.empty() && assemblies_.empty(); }

    /// Up to `max` missing parts that are not in `skip`, lowest first, of events up to `last`.
    [[nodiscard]] std::vector<Part> missing(std::uint64_t last, std::size_t max,
                                            const std::map<Part, Instant>& skip) const;

    void check_invariants() const;

private:
    struct Assembly {
        WallTime published_at;
        std::string topic;
        Bytes bytes;  ///< A batch of this one event, so the payload is at its end.
        std::vector<bool> has;
        std::size_t has_count = 0;
        MemberId pushed_by;
        std::uint8_t hops = 0;  ///< Hops of the sender of that part, or of the first one.
        bool has_dependencies = false;
        bool is_traced = false;
    };

    Verdict accept_part(const wire::EventFragment& fragment, MemberId pushed_by, Load& load,
                        EventPool& pool, Completed& completed);
    [[nodiscard]] bool has_room(const wire::EventFragment& fragment, const Load& load) const;
    std::shared_ptr<Run> keep(const wire::EventFragment& fragment, std::shared_ptr<Run> run,
                              std::uint8_t sender_hops, Load& load);
    void add_waiting(SharedRun run, Load& load);
    void drop_assemblies(std::uint64_t last, Load& load);

    wire::StreamId id_;
    std::uint64_t next_;
    std::uint64_t lost_to_;
    std::uint64_t known_;
    std::uint64_t run_first_;  ///< All of [run_first_, next_) is retained, and offered.
    bool is_untold_;
    using Waiting = std::map<std::uint64_t, SharedRun>;
    Waiting waiting_;
    Waiting::node_type spare_;  ///< Every event passes through `waiting_`, most of them alone.
    std::map<std::uint64_t, Assembly> assemblies_;
};

}  // namespace grapevine::protocol
