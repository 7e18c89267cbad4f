#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.hpp"

namespace grapevine::client {

/// The state of a member in the old protocol.
enum class Reachability : std::uint8_t { reachable, quarantine, unreachable };
std::string_view to_string(Reachability reachability);

/// A change of a member. The texts are those of the old protocol ("member_in", ...).
enum class MemberEvent : std::uint8_t { in, quarantine, unreachable, drop, out, rejoin };
std::string_view to_string(MemberEvent event);

/// All times count from the moment when a member was last heard. If a drop is due before the end of
/// the quarantine, it follows `unreachable` at once, like all overdue changes.
struct LivenessTimes {
    Duration quarantine_after = std::chrono::seconds(20);
    /// From the start of the quarantine to unreachable.
    Duration max_quarantined = std::chrono::seconds(10);
    /// Zero: never dropped.
    Duration drop_unreachable_after = std::chrono::seconds(180);
};

/// The states of silent members in the old protocol, by exact deadlines, so that traffic cannot
/// delay a change. For local clients and remote daemons.
///
///     (new) --> reachable --------> quarantine --------> unreachable --------> (gone)
///        in      ^        quarantine |      unreachable       |       drop, out
///                +------- rejoin ----+------------------------+
///
/// Deviation: the original checks once a second, and later with more traffic. It accepts every
/// heartbeat, even older ones and ones from the future. Here a change happens at its deadline, and
/// the time of the last heartbeat only increases.
///
/// A small machine: `heard`, `remove` and `advance` return the changes in order. After a stall over
/// several deadlines, each change is reported, in the order of the deadlines. Names are unique; the
/// owner limits their number. It sends nothing.
class Liveness {
public:
    struct Change {
        MemberEvent event;
        std::string name;
        friend bool operator==(const Change&, const Change&) = default;
    };

    explicit Liveness(LivenessTimes times);

    /// `at` is when the member showed life: now for its own message, earlier for a report of
    /// another member, never later than now. A new name is added (unless `at` is so old that it
    /// would be dropped at once; then nothing happens). The time of a known one only increases, and
    /// it rejoins only if `at` makes it reachable.
    ///
    /// Checks no deadline: after a stall of this process, a message that waited in a buffer counts
    /// before the change that its absence would have caused.
    std::vector<Change> heard(Instant now, const std::string& name, Instant at);
    /// The member has left: `out`, without `drop`. Does nothing if it is unknown.
    std::vector<Change> remove(const std::string& name);
    std::vector<Change> advance(Instant now);
    [[nodiscard]] Instant deadline() const;

    /// Known members keep their old times until their next message or change.
    void set_times(LivenessTimes times);

    struct Life {
        Reachability reachability = Reachability::reachable;
        Instant last_heard;
    };
    /// Null when unknown; valid until the next input.
    [[nodiscard]] const Life* find(std::string_view name) const;
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    struct Entry {
        Life life;
        Instant verdict_at = kNever;  ///< By the times that applied when it was set.
    };
    using Entries = std::map<std::string, Entry, std::less<>>;

    [[nodiscard]] Instant verdict_at(const Life& life) const;
    void schedule(const std::string& name, Entry& entry);
    void pass_verdict(Entries::iterator where, std::vector<Change>& changes);

    LivenessTimes times_;
    Entries entries_;
    /// Every entry whose next verdict is not `kNever`.
    std::set<std::pair<Instant, std::string>> verdicts_;
};

}  // namespace grapevine::client
