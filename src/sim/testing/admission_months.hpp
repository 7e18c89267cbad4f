#pragma once

#include <cstdint>
#include <string>

namespace grapevine::sim {

/// Two months of a fleet with absences, replacements, images, renewed invitations, thefts and
/// partitions. At the end every disk that ever existed is started again. Returns the first finding:
///
/// * a host that can return, and cannot be evicted by its id;
/// * an evicted host that returns, unless by an invitation that was listed as open;
/// * a host that is out, even for a moment, although no eviction or withdrawal has put it out.
[[nodiscard]] std::string admission_months(std::uint64_t seed);

}  // namespace grapevine::sim
