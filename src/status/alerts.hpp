#pragma once

#include <map>
#include <string>
#include <vector>

#include "control/status.hpp"
#include "service/overlay_time.hpp"
#include "status/history.hpp"
#include "status/tallies.hpp"
#include "status/times.hpp"

namespace grapevine::status {

/// Decides which services, partitions and groups of workers page as critical. Each *subject* is
/// judged by itself, so an outage pages under its own name whatever else is going on. Incidents
/// only explain.
///
///     subject          is bad while                                          pages after
///     a service        no instance serves and one should, or a host testifies  kDownTime
///     its needs        fewer serve, are coming or are in maintenance           kShortTime
///     a partition      a zone is unreachable, or this host is isolated         kDownTime
///     a group          a host reports as an error that its jobs are at risk    no wait
///
/// Only the time in which a subject is bad counts, so the outages of a crash loop add up. An alert
/// ends after kCalmTime, or after kRelapseTime if the subject had been good for that long before.
///
/// What this host does not know changes nothing. While it is isolated, it ends no alert and raises
/// none about groups or the instances of others. It raises none in its first minute, or while it
/// catches up. But an alert that turns out to be out of date then ends at once, because it was
/// never true of the present. It holds at most one entry for each subject that was bad in the last
/// minute.
class Alerts {
public:
    /// `time` outlives it.
    explicit Alerts(const service::OverlayTime& time) : time_(time) {}

    /// This daemon has found its overlay. Alerts that fired before go on if they still hold.
    void start(Instant now, const std::vector<StoredAlert>& stored);
    /// Sets `view.alerts`. `view` has the problems of `find_problems`.
    void follow(Instant now, const Tallies& tallies, bool is_catching_up,
                control::StatusView& view);
    /// A person has dealt with those that have just become good.
    void drop_calm(Instant now);

    /// When `follow` may have another result for the same input.
    [[nodiscard]] Instant deadline() const { return deadline_; }
    [[nodiscard]] std::vector<StoredAlert> stored() const;
    void check_invariants() const;

private:
    enum class State : std::uint8_t {
        good,
        unrecovered,  ///< Not bad yet, and not good again: its instances are only starting.
        bad,
    };
    struct Key {
        control::AlertKind kind = control::AlertKind::service_down;
        std::string name;  ///< The name of the service or group, or the id of the partition.
        friend auto operator<=>(const Key&, const Key&) = default;
    };
    struct Finding {
        State state = State::good;
        std::string text{};
        bool is_testified = false;
        /// A host testifies, also without insisting. The time counts from then.
        bool has_witness = false;
    };
    struct Subject {
        Instant bad_since{};  ///< Later by the times in which it was not bad.
        Instant calm_since = kNever;
        Finding last{};  ///< Its state now, and what else was found when it was last bad.
        bool is_firing = false;
        bool has_relapsed = false;
        /// It fired before this daemon started or caught up, and does so at once if it still holds.
        bool is_resumed = false;
    };

    [[nodiscard]] static std::map<Key, Finding> findings_of(const Tallies& tallies,
                                                            const control::StatusView& view);
    [[nodiscard]] bool is_covered(const Key& key) const;
    void follow_bad(const Key& key, Subject& subject, bool is_catching_up);
    void follow_calm(Subject& subject, bool is_catching_up);
    [[nodiscard]] bool has_come(Instant at);

    const service::OverlayTime& time_;
    std::map<Key, Subject> subjects_;
    Instant started_at_ = kNever;
    Instant now_{};
    Instant deadline_ = kNever;
};

}  // namespace grapevine::status
