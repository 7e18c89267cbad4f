#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/remit.hpp"
#include "control/severity.hpp"

// What is wrong in an overlay, and what has happened there. Times are milliseconds since 1970.
namespace grapevine::control {

enum class ProblemKind : std::uint8_t {
    member_dead,
    zone_unreachable,
    isolated,  ///< This host reaches no other member.
    service_crashed,
    service_failing,
    service_flapping,
    service_short,  ///< It has fewer instances than are expected, and none of them is broken.
    condition,
    service_warning,
    service_unserved,  ///< It has instances, and the callers on some host get none.
};
inline constexpr std::array<std::string_view, 10> kProblemKindNames = {
    "member_dead",      "zone_unreachable", "isolated",  "service_crashed", "service_failing",
    "service_flapping", "service_short",    "condition", "service_warning", "service_unserved"};

/// lost: its host is dead. stopped: it or its host has ended on purpose, or it was dismissed.
/// standby: it works, and lacks the role that callers want.
enum class InstanceState : std::uint8_t {
    passing,
    warning,
    starting,
    drained,
    stopping,
    failing,
    crashed,
    flapping,
    lost,
    stopped,
    standby
};
inline constexpr std::array<std::string_view, 11> kInstanceStateNames = {
    "passing", "warning",  "starting", "drained", "stopping", "failing",
    "crashed", "flapping", "lost",     "stopped", "standby"};

/// degraded: enough instances serve, but others are broken or some callers get none. idle: none is
/// available, and none missed.
enum class ServiceVerdict : std::uint8_t { ok, degraded, too_few, down, idle };
inline constexpr std::array<std::string_view, 5> kServiceVerdictNames = {"ok", "degraded", "short",
                                                                         "down", "idle"};

/// The numbers are stored.
enum class HistoryEvent : std::uint8_t {
    joined,
    died,
    returned,
    left,
    passing,
    warning,
    failing,
    crashed,
    flapping,
    lost,
    removed,
    began,
    ended,
    drained,
    restored,
    reconfigured,
    stopped,   ///< This daemon did not follow the overlay.
    vanished,  ///< The same, but since when is not known: the entry has the earliest time.
    failed_over,
    failed_back,
    down,  ///< Of a whole service, like the next.
    up,
    opened,  ///< Of an incident that has lasted long enough to page, like the next.
    closed,
    written,  ///< A key has a new value. This and the next are in status::KeyHistory only.
    deleted,
};
inline constexpr std::array<std::string_view, 26> kHistoryEventNames = {
    "joined",   "died",         "returned", "left",     "passing",     "warning",     "failing",
    "crashed",  "flapping",     "lost",     "removed",  "began",       "ended",       "drained",
    "restored", "reconfigured", "stopped",  "vanished", "failed_over", "failed_back", "down",
    "up",       "opened",       "closed",   "written",  "deleted"};
inline constexpr std::array<std::string_view, 10> kHistoryKindNames = {
    "member", "instance", "condition", "drain",    "reconfiguration",
    "away",   "failover", "outage",    "incident", "key"};

[[nodiscard]] constexpr std::string_view to_string(ProblemKind kind) {
    return kProblemKindNames.at(static_cast<std::size_t>(kind));
}
[[nodiscard]] constexpr std::string_view to_string(InstanceState state) {
    return kInstanceStateNames.at(static_cast<std::size_t>(state));
}
[[nodiscard]] constexpr std::string_view to_string(ServiceVerdict verdict) {
    return kServiceVerdictNames.at(static_cast<std::size_t>(verdict));
}
[[nodiscard]] constexpr std::string_view to_string(HistoryEvent event) {
    return kHistoryEventNames.at(static_cast<std::size_t>(event));
}
/// One of kHistoryKindNames.
[[nodiscard]] constexpr std::string_view kind_of(HistoryEvent event) {
    using enum HistoryEvent;
    constexpr std::array kLastOfKind = {left,     removed,     ended, restored, reconfigured,
                                        vanished, failed_back, up,    closed,   deleted};
    std::size_t kind = 0;
    while (event > kLastOfKind.at(kind)) ++kind;
    return kHistoryKindNames.at(kind);
}

/// One member, instance or host that has a problem.
struct ProblemDetail {
    std::string host;
    std::string host_id;
    std::string instance{};
    std::string reason{};
    std::int64_t since_ms = 0;
    friend bool operator==(const ProblemDetail&, const ProblemDetail&) = default;
};

struct Consequence {
    std::string text;
    Severity severity = Severity::warning;
    std::string service{};
    friend bool operator==(const Consequence&, const Consequence&) = default;
};

/// The numbers are stored, and their order means nothing.
enum class AlertKind : std::uint8_t {
    service_down,
    service_short,
    partition,
    instances_broken,
    member_dead,
    condition,
    group_at_risk
};
inline constexpr std::array<std::string_view, 7> kAlertKindNames = {
    "service_down", "service_short", "partition",    "instances_broken",
    "member_dead",  "condition",     "group_at_risk"};
inline constexpr std::array kCriticalAlertKinds = {AlertKind::service_down,
                                                   AlertKind::service_short, AlertKind::partition,
                                                   AlertKind::group_at_risk};
[[nodiscard]] constexpr std::string_view to_string(AlertKind kind) {
    return kAlertKindNames.at(static_cast<std::size_t>(kind));
}
[[nodiscard]] constexpr bool is_critical(AlertKind kind) {
    return std::ranges::count(kCriticalAlertKinds, kind) > 0;
}

/// Somebody should be told of this. It does not change while it lasts.
struct Alert {
    AlertKind kind = AlertKind::condition;
    std::string service{};
    std::string group{};
    friend bool operator==(const Alert&, const Alert&) = default;
};

/// A service, a partition or a group of workers that is bad, and pages as critical if that lasts.
/// The alert depends on no other service and on no incident.
struct CriticalAlert {
    std::string id;  ///< Such as "service_down:web", "group_at_risk:mail" or "zone:ams".
    AlertKind kind = AlertKind::service_down;
    std::string service{};
    std::string group{};
    std::string text{};
    std::int64_t since_ms = 0;
    bool is_due = false;
    bool is_testified = false;  ///< A host says that its callers get no instance.
    std::string incident{};     ///< The id of the one that explains it, if any does.
    friend bool operator==(const CriticalAlert&, const CriticalAlert&) = default;
};

/// An incident, or one of its symptoms.
struct ProblemView {
    std::string id;  ///< Of its first symptom, such as "crashed:web".
    ProblemKind kind = ProblemKind::condition;
    Severity severity = Severity::warning;
    std::string text{};
    std::string reason{};
    std::string cure{};
    std::int64_t since_ms = 0;
    std::string service{};
    std::string zone{};
    std::string condition{};
    bool is_dismissable = false;
    std::uint64_t count = 0;               ///< Of all details.
    std::vector<ProblemDetail> details{};  ///< The oldest kProblemDetailsMax.
    std::vector<Consequence> consequences{};
    std::vector<std::string> absorbed{};  ///< The ids of its other present symptoms, sorted.
    bool is_due = false;                  ///< It has had an alert.
    std::vector<Alert> alerts{};          ///< The critical ones that it explains, and its warning.
    /// Those of `absorbed` that only follow from it, and could follow from another. Not in the API.
    std::vector<std::string> results{};
    bool rests_on_testimony = false;  ///< Then it is never a warning. Not in the API.
    /// The group of workers that pages for this problem, in place of a warning. Not in the API.
    std::string group_at_risk{};
    friend bool operator==(const ProblemView&, const ProblemView&) = default;
};

struct DrainView {
    std::string host;
    std::string host_id;
    std::string service{};  ///< Empty: the whole host.
    std::string instance{};
    std::string reason{};
    std::int64_t since_ms = 0;
    std::int64_t until_ms = 0;  ///< Its announced end; 0: it has none.
    friend bool operator==(const DrainView&, const DrainView&) = default;
};

/// The instances of one service, counted by state.
struct ServiceTally {
    std::string name;
    ServiceVerdict verdict = ServiceVerdict::idle;
    std::uint64_t needs = 0;
    std::uint64_t available = 0;
    std::uint64_t starting = 0;
    std::uint64_t drained = 0;  ///< Or stopping.
    std::uint64_t failing = 0;
    std::uint64_t crashed = 0;
    std::uint64_t flapping = 0;
    std::uint64_t lost = 0;
    std::uint64_t standby = 0;
    std::uint64_t warning = 0;  ///< Of the available ones.
    std::uint64_t proven = 0;   ///< Of the lost ones: this daemon knows that they work.
    bool is_optional = false;
    friend bool operator==(const ServiceTally&, const ServiceTally&) = default;

    [[nodiscard]] std::uint64_t broken() const { return failing + crashed + flapping + lost; }
    [[nodiscard]] std::uint64_t total() const {
        return available + starting + drained + standby + broken();
    }
};

/// This host sends the requests for a service beyond the instances that it prefers.
struct FailoverView {
    std::string service;
    std::string reason;
    std::int64_t since_ms = 0;
    friend bool operator==(const FailoverView&, const FailoverView&) = default;
};

struct StatusView {
    std::string overlay;
    std::string host;
    std::uint64_t index = 0;  ///< Rises with each change of the other fields.
    std::uint64_t members = 0;
    std::uint64_t members_dead = 0;
    std::uint64_t zones = 0;
    std::string zone_label{};
    std::vector<ProblemView> problems{};  ///< Errors first, then the oldest.
    std::vector<CriticalAlert> alerts{};  ///< Those that are due first, then the oldest.
    std::vector<DrainView> drains{};
    std::vector<FailoverView> failovers{};
    std::vector<ServiceTally> services{};  ///< By name.
    friend bool operator==(const StatusView&, const StatusView&) = default;

    [[nodiscard]] bool is_isolated() const {
        return std::ranges::count(problems, ProblemKind::isolated, &ProblemView::kind) > 0;
    }
};

struct InstanceDiagnosis {
    ProblemDetail detail;
    std::string zone{};
    InstanceState state = InstanceState::starting;
    bool is_tcp = false;  ///< Its port is known to be one of TCP.
};

struct ServiceDiagnosis {
    ServiceTally tally;
    std::vector<InstanceDiagnosis> instances{};  ///< By host and id.
};

struct HistoryEntry {
    std::int64_t at_ms = 0;
    HistoryEvent event = HistoryEvent::joined;
    Severity severity = Severity::info;
    std::string host{};
    std::string zone{};
    std::string service{};
    std::string name{};  ///< Of an instance, a condition or a template.
    std::string text{};
    std::string reason{};
    /// Changes that are folded into it. Event and text are those of the last one.
    std::uint64_t count = 1;
    std::int64_t last_at_ms = 0;
    friend bool operator==(const HistoryEntry&, const HistoryEntry&) = default;
};

struct HistoryQuestion {
    std::int64_t since_ms = 0;
    std::int64_t until_ms = INT64_MAX;
    std::string name{};                ///< Of a service or a member; empty: all.
    std::vector<std::string> kinds{};  ///< None: all.
    std::size_t limit = SIZE_MAX;
};

struct HistoryView {
    std::int64_t now_ms = 0;
    std::int64_t complete_since_ms = 0;
    bool is_cut = false;
    std::vector<HistoryEntry> entries{};  ///< Newest first.
};

/// Hosts and services that nobody expects any more.
struct RetireRequest {
    enum class Kind : std::uint8_t { any, host, service };
    std::vector<std::string> patterns;  ///< Of names, with '*'; or ids of hosts.
    Kind kind = Kind::any;
    bool is_dry_run = false;
    Remit remit{};
};
struct RetiredView {
    std::vector<std::string> hosts{};
    std::vector<std::string> services{};
    std::vector<std::string> skipped{};  ///< A sentence for each that fits and still runs.
    /// "db on gamma": the instances of these hosts that callers could still use.
    std::vector<std::string> in_use{};
};

/// The name under which `Services::on_change` reports a new `StatusView::index`. No service has it.
inline constexpr std::string_view kStatusChanges = "/status";

/// Lives on the thread of the API.
class OverlayStatus {
public:
    virtual ~OverlayStatus() = default;

    /// The time of the overlay, which is that of this host unless its clock is wrong.
    [[nodiscard]] virtual std::int64_t now_ms() const = 0;
    /// Valid until the next call or input.
    [[nodiscard]] virtual const StatusView& view() = 0;
    [[nodiscard]] virtual ServiceDiagnosis diagnose(const std::string& service) = 0;
    [[nodiscard]] virtual HistoryView history(const HistoryQuestion& question) const = 0;
    /// `problem`: an id, or the name of a member, zone or service. Returns the ids of what it has
    /// dismissed.
    virtual Outcome<std::vector<std::string>> dismiss(const std::string& problem,
                                                      const Remit& remit) = 0;
    /// Replies when it is in the shared map.
    virtual void retire(const RetireRequest& request,
                        std::function<void(Outcome<RetiredView>)> reply) = 0;
};

}  // namespace grapevine::control
