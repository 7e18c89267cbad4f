#pragma once

#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "protocol/map/map.hpp"

namespace grapevine::overlay {

/// The keys of the shared map that a person should look at: returned ones and damaged ones.
[[nodiscard]] std::vector<control::Condition> map_conditions(const std::string& overlay,
                                                             const protocol::SharedMap& map);

}  // namespace grapevine::overlay
