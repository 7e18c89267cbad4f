#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/status.hpp"
#include "service/expectations.hpp"
#include "status/picture.hpp"

// How each service stands: its instances and the testimony of its callers, compared with what is
// expected of it. Nothing here depends on another service.
namespace grapevine::status {

/// For this long an instance that starts or is drained counts as present.
inline constexpr std::int64_t kDeployMs = 120'000;

/// A text about many hosts names so many of them.
inline constexpr std::size_t kNamedHosts = 5;

/// The hosts and instances about which there is nothing to say; see Census.
struct Calm {
    struct Service {
        std::string name;
        std::uint64_t instances = 0;
        bool is_optional = false;  ///< All are.
        /// The highest, with the time and the host of the newest registration that has it.
        std::uint32_t needs = 0;
        std::int64_t needs_ms = 0;
        bool is_ours = false;
    };
    std::uint64_t hosts = 0;
    std::uint64_t hosts_before_self = 0;  ///< By id.
    std::set<std::string> zones{};        ///< Of these hosts.
    std::vector<Service> services{};      ///< By name.
    /// The first kNamedHosts of their names in the alphabet, while this host is cut off.
    std::multiset<std::string> first_names{};
};

/// Each host and each instance is either in `hosts` or in `calm`.
struct Overview {
    MemberId self;
    std::vector<HostView> hosts;  ///< By id, after `apply_dismissals`.
    service::ExpectedServices expected{};
    std::int64_t now_ms = 0;
    bool is_cut_off = false;  ///< See service::Selector::is_cut_off.
    Calm calm{};
};

/// A host whose callers get no instance.
struct Witness {
    std::string host;
    MemberId host_id = kNobody;
    service::Testimony testimony{};
};

struct Tally : control::ServiceTally {
    std::uint64_t damped = 0;   ///< Of the flapping ones: their checks pass now.
    std::uint64_t coming = 0;   ///< Starting or drained for less than kDeployMs.
    std::uint64_t opening = 0;  ///< Of these, the starting ones.
    /// Drained with an end that has not come, also if their programs have ended.
    std::uint64_t in_maintenance = 0;
    std::uint64_t on_duty = 0;  ///< Those that are neither in maintenance nor stopped.
    /// The reason of a maintenance whose end has passed.
    std::optional<std::string> overrun{};
    bool has_overdue_instance = false;  ///< One is still drained after that end.
    bool is_lost = false;               ///< Its last instance expired, or went with its host.
    bool is_retired = false;
    /// Some host uses instances whose daemon is silent. That explains, and proves nothing.
    bool is_reserve_in_use = false;
    std::vector<Witness> witnesses{};  ///< The insistent ones first.

    /// Damped instances get requests only while there is no better one.
    [[nodiscard]] std::uint64_t serving() const {
        return available + proven > 0 ? available + proven : damped;
    }
    /// All its instances are in an announced maintenance.
    [[nodiscard]] bool is_excused() const { return in_maintenance > 0 && on_duty == 0 && !is_lost; }
    /// No instance serves, although one should. Testimony does not count for this.
    [[nodiscard]] bool has_outage() const;
    [[nodiscard]] bool is_short() const {
        return !is_excused() && serving() + coming + in_maintenance < needs;
    }
    [[nodiscard]] bool is_insisted_on() const {
        return !witnesses.empty() && witnesses.front().testimony.is_insistent;
    }
};
using Tallies = std::map<std::string, Tally>;

/// Of all services that have instances, or are expected or asked for.
[[nodiscard]] Tallies tally_services(const Overview& overview);
[[nodiscard]] control::ServiceDiagnosis diagnose(const Overview& overview,
                                                 const std::string& service);
[[nodiscard]] control::ProblemDetail detail_of(const HostView& host, const InstanceView& instance);
/// Of an instance whose host is gone: callers can still get it, as far as this host knows.
[[nodiscard]] bool is_still_usable(const HostView& host, const InstanceView& instance,
                                   const Tallies& tallies);

/// "web has 1 of 2 instances"
[[nodiscard]] std::string supply_text(const Tally& tally);
/// "callers on alpha get no instance of db with the tag primary"
[[nodiscard]] std::string witness_text(const Witness& witness);

}  // namespace grapevine::status
