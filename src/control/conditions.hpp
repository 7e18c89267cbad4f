#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "control/severity.hpp"

namespace grapevine::control {

/// In the order of `condition_table`. Only the names are published and stored.
enum class ConditionKind : std::uint8_t {
    address_missing,
    address_unreachable,
    admission_pending,
    alone,
    bridge_missing,
    clock_differs,
    clock_wrong,
    decisions_refused,
    decisions_unadopted,
    disk_failing,
    events_flooding,
    events_held_up,
    events_lost,
    eviction_unconfirmed,
    group_backlog,
    group_dropping,
    group_impaired,
    group_job_failing,
    group_job_slow,
    group_without_workers,
    history_crowded,
    host_check_failing,
    host_in_maintenance,
    host_refused,
    identity_cloned,
    invitation_unsponsored,
    join_refused,
    key_missing,
    key_overruled,
    keys_damaged,
    keys_returned,
    listener_waiting,
    map_behind,
    map_full,
    member_flapping,
    members_missing,
    name_shared,
    never_joined,
    not_admitted,
    operators_missing,
    overlay_ambiguous,
    overlay_failed,
    overlay_stopped,
    policy_disputed,
    policy_unmatched,
    port_unreachable,
    prefix_too_large,
    register_crowded,
    reload_failed,
    renderer_behind,
    reserve_in_use,
    seeds_command_failing,
    service_damaged,
    service_failing,
    service_file_failing,
    service_forbidden,
    service_on_loopback,
    services_unpublished,
    settings_differ,
    state_restored,
    subscriber_losing,
    subscriber_stuck,
    wipe_ahead,
    writes_refused,
    xds_instance_unfit,
    xds_limit_reached,
    xds_name_unresolved,
    xds_update_rejected,
    template_held,
    template_failing,
    handler_held,
    handler_failing,
    program_failing,
    turn_blocked,
    render_loop,
    render_waiting,
    render_file_failing,
    template_incomplete,
    container_failing,
    container_engine_failing,
    unknown,  ///< A host with a later release has published it. It has no row in the table.
};

enum class ConditionScope : std::uint8_t {
    daemon,  ///< It concerns every overlay of the daemon.
    overlay,
    client,  ///< A client of one overlay reports it. Clients can report no others.
};

/// Who has a condition in the list of problems.
enum class ConditionAudience : std::uint8_t {
    all_hosts,
    this_host,  ///< It would reach the others only when it has ended.
    nobody,     ///< The status shows the instance or the drain itself.
};

struct ConditionRule {
    ConditionKind kind;
    std::string_view name;
    Severity severity;
    ConditionScope scope;
    std::string_view meaning;
    std::string_view usual_cure;
    ConditionAudience audience = ConditionAudience::all_hosts;
};

/// docs/reference/conditions.md is generated from it.
[[nodiscard]] std::span<const ConditionRule> condition_table();
/// Not for `unknown`.
[[nodiscard]] const ConditionRule& rule_of(ConditionKind kind);
[[nodiscard]] ConditionKind condition_kind_of(std::string_view name);

/// What a condition is about.
struct ConditionPlace {
    std::string overlay{};
    std::string item{};  ///< Such as a service, a member or a file.
};

/// Something that is wrong with the daemon, or with what it looks after, for as long as it lasts.
struct Condition {
    Condition() = default;
    /// Takes name and severity from the table.
    Condition(ConditionKind of_kind, ConditionPlace place, std::string what,
              std::string how_to_cure, std::int64_t began_ms = 0);

    /// "overlay/subject", or the one of the two that it has.
    [[nodiscard]] std::string full_subject() const;
    [[nodiscard]] ConditionAudience audience() const;

    ConditionKind kind = ConditionKind::unknown;
    std::string name;     ///< Also of a kind that is unknown here.
    std::string overlay;  ///< Empty for the daemon, and in the lists of one overlay.
    std::string subject;  ///< See ConditionPlace::item.
    Severity severity = Severity::warning;
    std::string text;
    std::string cure;
    std::int64_t since_ms = 0;  ///< Civil time.
    /// For a condition of the daemon that concerns only these overlays. Empty: all.
    std::vector<std::string> only_in;
    friend bool operator==(const Condition&, const Condition&) = default;
};

/// Those of a daemon's conditions that are problems of this overlay, without the overlay's name.
/// Other hosts get these, so a text that can quote a refused file is replaced.
[[nodiscard]] std::vector<Condition> conditions_of_overlay(const std::vector<Condition>& all,
                                                           const std::string& overlay);

}  // namespace grapevine::control
