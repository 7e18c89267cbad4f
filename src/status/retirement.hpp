#pragma once

#include <vector>

#include "status/tallies.hpp"

namespace grapevine::status {

/// What a request to retire comes to.
struct RetirementPlan {
    control::RetiredView view;
    service::EntryWrites writes;
    std::vector<service::Dismissal> dismissals;  ///< Of the crashed instances of its services.
};

/// Refuses, and so changes nothing, if a pattern fits nothing that can be retired, or both a host
/// and a service.
[[nodiscard]] Outcome<RetirementPlan> plan_retirement(const Overview& overview,
                                                      const control::RetireRequest& request);

}  // namespace grapevine::status
