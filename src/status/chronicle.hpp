#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "service/selector.hpp"
#include "status/history.hpp"
#include "status/picture.hpp"
#include "status/repetitions.hpp"

namespace grapevine::status {

/// Writes the history: compares each host with what was last recorded of it, and records the
/// difference. What was last recorded is read from the history itself, so a restart of the daemon
/// repeats nothing, and finds what has changed meanwhile.
///
/// A *subject* is a member, an instance, a drain, a condition or a template. When one has changed
/// kStreakMax times without a calm of kCalmMs, its further changes are folded into one entry for
/// each History::kFoldMs. Repetitions folds the same change of many hosts.
class Chronicle {
public:
    static constexpr std::uint32_t kStreakMax = 6;
    /// A rolling deploy reconfigures a proxy twice for each instance, and each cause is of
    /// interest.
    static constexpr std::uint32_t kReconfigurationStreakMax = 40;
    static constexpr std::int64_t kCalmMs = 10LL * 60 * 1000;
    /// Deregistered instances of one host whose streaks are kept. Each deregistration there reads
    /// them, and a loop that registers new ids makes thousands before the next sweep.
    static constexpr std::ptrdiff_t kRemovedKept = 512;
    /// After a partition, the entries of a host arrive up to this much later than its return.
    static constexpr std::int64_t kCatchUpMs = 5000;

    /// What a renderer has announced.
    struct Reconfiguration {
        std::string name;
        std::string action;
        std::string cause;
        std::int64_t at_ms = 0;
    };
    /// first: what works is taken as known, and is not recorded unless it was otherwise before.
    enum class Look : std::uint8_t { first, later };

    /// `history` outlives it.
    explicit Chronicle(History& history);

    /// `host` has its instances in `scope`. The others are as they were at the last comparison.
    void compare(std::int64_t now_ms, const HostView& host, Look look,
                 const service::InstanceScope& scope = {});
    /// It has just returned, so `compare` leaves out its instances and must be called again.
    [[nodiscard]] bool is_catching_up(std::int64_t now_ms, MemberId host) const;
    /// The host is not known any more.
    void forget(MemberId host) { hosts_.erase(host); }
    /// No other hosts than these are known.
    void keep(const std::set<MemberId>& hosts) {
        std::erase_if(hosts_, [&](const auto& entry) { return !hosts.contains(entry.first); });
    }
    /// Ignores one that is not newer than the last: a restarted daemon gets old events again.
    void add(std::int64_t now_ms, const HostView& host, const Reconfiguration& reconfiguration);
    void add(std::int64_t now_ms, const HostView& self, const service::Selector::Shift& shift);
    void add(std::int64_t now_ms, const control::Eviction& eviction);
    /// Those that an earlier daemon has left open.
    void end_failovers(std::int64_t now_ms, const HostView& self);
    /// This daemon has not followed the overlay in this time.
    void add_absence(const HostView& self, control::HistoryEvent event, std::int64_t from_ms,
                     std::int64_t until_ms);
    /// Frees what it knows of subjects that have ended and are calm.
    void sweep(std::int64_t now_ms);

    /// Each recorded change, also if it was folded.
    struct Change {
        control::HistoryEntry entry;
        bool is_folded = false;  ///< Into an entry that was there before.
    };
    [[nodiscard]] std::vector<Change> take_changes() { return std::exchange(changes_, {}); }

private:
    struct Subject {
        control::HistoryEvent event = control::HistoryEvent::joined;
        std::uint32_t streak = 0;
        std::int64_t at_ms = 0;        ///< Of the last change, as its entry has it.
        std::int64_t recorded_ms = 0;  ///< When it was noticed here.
        History::Number fold = 0;      ///< The entry that takes further changes; 0: none.
        std::string service{};
        control::Severity worst = control::Severity::info;  ///< Of this streak.
        bool is_absent = false;  ///< Its host did not have this instance at the last comparison.
    };
    /// By a letter for the kind, and a name.
    using Subjects = std::map<std::string, Subject>;
    /// One comparison of one host.
    struct Turn {
        std::int64_t now_ms;
        const HostView& host;
        Look look;
        Subjects& subjects;

        [[nodiscard]] const Subject* find(const std::string& key) const;
        [[nodiscard]] bool is(const std::string& key, control::HistoryEvent event) const;
    };

    void compare_member(const Turn& turn);
    void compare_instance(const Turn& turn, const InstanceView& instance);
    void compare_drain(const Turn& turn, const InstanceView& instance);
    void compare_bulletin(const Turn& turn);
    void end_conditions(const Turn& turn);
    void end_absent(const Turn& turn, const service::InstanceScope& scope);
    /// Completes `entry`. Without a time it happened now.
    void record(const Turn& turn, const std::string& key, control::HistoryEntry entry);

    History& history_;
    Repetitions repetitions_{history_};
    std::map<MemberId, Subjects> hosts_;
    std::vector<Change> changes_;
};

}  // namespace grapevine::status
