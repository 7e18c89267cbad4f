#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "api/audit/audit_log.hpp"

namespace grapevine::api {

/// What a route can remove or silence. That decides who may use it beside its scope, by the rule of
/// control::Remit: both the token and the role of this host must permit it.
enum class Removes : std::uint8_t {
    nothing,
    own,        ///< What belongs to the caller, or to this daemon. The scope is enough.
    key,        ///< A key of the shared map: the handler checks the prefixes.
    instance,   ///< An instance of this host: the handler checks the name of its service.
    named,      ///< Services or hosts, as the body names them: the handler passes the remit on.
    group,      ///< Other hosts, or what holds for all members: the dispatcher checks the remit.
    by_ruling,  ///< What an operator has signed. No role limits an operator.
};

struct Removal {
    std::string_view operation;
    Removes what;
    /// Routes with the scope admin are always audited as administration.
    std::optional<AuditLog::Kind> audit{};
};

/// One row for each route that is not a GET.
[[nodiscard]] std::span<const Removal> removals();
/// `nothing` for a GET.
[[nodiscard]] Removal removal_of(std::string_view operation);

}  // namespace grapevine::api
