#pragma once

#include <vector>

#include "protocol/groups/group_streams.hpp"

namespace grapevine::protocol {

/// Counts the copies of these streams, which are the open ones of all groups. Above the budget it
/// frees the newest copies of the largest streams, because the oldest jobs run next. Jobs that have
/// begun, or that wait for our disk, stay.
void fit_into_cache(JobCache& cache, std::vector<GroupStream*>& streams);

}  // namespace grapevine::protocol
