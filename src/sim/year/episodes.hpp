#pragma once

#include <vector>

#include "sim/year/judge.hpp"

namespace grapevine::sim::year {

/// Each of `episodes` needs this many hosts.
inline constexpr HostIndex kEpisodeHostsMin = 6;

/// The kinds that a year plays in a small, a medium and a large fleet.
[[nodiscard]] std::vector<Episode> episodes();
/// The kinds that it plays only in the small fleet, because each takes minutes.
[[nodiscard]] std::vector<Episode> long_episodes();
[[nodiscard]] Episode growth_to(HostIndex size);
/// The newest host is switched off for days.
[[nodiscard]] Episode days_off();
[[nodiscard]] Episode replacement_of_all();
/// Replaces one program, chosen by chance.
void deploy_one(Fleet& fleet);

}  // namespace grapevine::sim::year
