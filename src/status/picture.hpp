#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "control/status.hpp"
#include "service/host_facts.hpp"
#include "service/overlay_time.hpp"

// What the facts about hosts mean: the state of each member and instance, with its time and reason.
namespace grapevine::status {

/// The clocks of two hosts may differ by this before the overlay corrects them.
inline constexpr std::int64_t kClockToleranceMs = 10'000;

struct InstanceView {
    std::string id;
    std::string service;
    std::uint32_t needs = 0;
    control::InstanceState state = control::InstanceState::starting;
    std::string reason{};
    std::int64_t since_ms = 0;
    bool has_note = false;  ///< Its host has given the reason and the time.
    std::int64_t registered_ms = 0;
    bool is_optional = false;
    std::int64_t maintenance_until_ms = 0;  ///< Of a drain with an end.
    bool is_proven = false;                 ///< It is lost, and this daemon knows that it works.
    bool is_port_open = false;    ///< It is lost, and its port accepts connections from this host.
    bool is_only_damped = false;  ///< See service::HostRecord.
};

struct HostView {
    MemberId id;
    std::string name;
    std::string zone{};
    service::Presence presence = service::Presence::alive;
    std::int64_t since_ms = 0;
    bool is_seen_going = false;
    service::Bulletin bulletin{};
    std::vector<InstanceView> instances{};
    bool is_replaced = false;
    bool is_ephemeral = false;
    bool has_retirement = false;
    bool is_retired = false;
    bool is_up = true;  ///< It is there, or its daemon has only just ended.
    bool is_off = false;
    bool is_expected_back = false;  ///< See service::HostRecord.
    bool is_dismissed = false;      ///< Or replaced. Set by `apply_dismissals`.

    [[nodiscard]] bool is_present() const { return presence <= service::Presence::suspect; }
    [[nodiscard]] bool has_failed() const {
        return !is_present() && presence < service::Presence::left;
    }
    /// It is expected back, and has announced no maintenance that still lasts.
    [[nodiscard]] bool is_overdue(std::int64_t now_ms) const;
};

[[nodiscard]] HostView view_of(service::HostFacts facts, const service::OverlayTime& time,
                               std::string_view zone_label);

/// A dead host that is dismissed, or that another one has replaced, becomes `forgotten`.
/// Its instances, and crashed ones that are dismissed, become `stopped`.
void apply_dismissals(std::vector<HostView>& hosts);

/// Dismissals for the dead hosts that are replaced, and that no living host has dismissed yet. They
/// inform the daemons that did not see the replacement, such as that of the new host.
[[nodiscard]] std::vector<service::Dismissal> dismissals_of_replaced(
    const std::vector<HostView>& hosts);

/// Whether there is still something to which this dismissal applies. `hosts`: by id.
[[nodiscard]] bool is_in_force(const service::Dismissal& dismissal,
                               const std::vector<HostView>& hosts);

}  // namespace grapevine::status
