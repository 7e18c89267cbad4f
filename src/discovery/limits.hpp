#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Members that multicast has found and that we have not contacted yet; the newest is ignored, and
/// will announce itself again.
/// At the limit: the newest is ignored.
inline constexpr std::size_t kDiscoveredMax = 64;

}  // namespace grapevine
