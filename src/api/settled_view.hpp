#pragma once

#include <array>
#include <string_view>

#include "api/service.hpp"

// A daemon that has just started knows only itself. It must not speak for the whole overlay then.
namespace grapevine::api {

/// The operations whose result is computed from all members, and does not show who was missing.
/// Lists of members, records and the answers to queries name each member, and are needed to find
/// out why a host is alone.
inline constexpr auto kNeedSettledView = std::to_array<std::string_view>({
    "getOwners",
    "runSql",
    "listAggregates",
    "getAggregate",
    "getEstimate",
    "getSummary",
    // These wait for all members, and so would be done at once on a host that knows none.
    "rotateKeys",
    "proposeConfig",
});

/// Runs the handler of the call's route. For an operation of kNeedSettledView it first waits for an
/// overlay that starts, as long as the lists of services do (service::Settling), and refuses while
/// the members of `wait_for` are missing.
void handle_when_settled(Service& service, const CallPointer& call);

}  // namespace grapevine::api
