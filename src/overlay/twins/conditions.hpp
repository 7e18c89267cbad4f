#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "overlay/twins/twins.hpp"

// The conditions that report copies of a state folder.
namespace grapevine::overlay {

/// A conflict of twins ends within seconds. Its condition stays this long, so that alerts see it.
inline constexpr Duration kTwinConditionLife = std::chrono::hours(1);

std::vector<control::Condition> twin_conditions(Instant now, const std::string& overlay,
                                                const Twins& twins);

/// For the daemon that has yielded to the one at `twin`.
control::Condition new_identity_condition(const std::string& overlay, const std::string& twin);

}  // namespace grapevine::overlay
