#pragma once

#include "sim/year/judge.hpp"

namespace grapevine::sim::year {

/// Six to twelve faults of random kinds begin within two minutes or so. Each ends after a random
/// time, or lasts until the repair. A machine that is terminated never returns.
[[nodiscard]] Episode overlapping_faults();

}  // namespace grapevine::sim::year
