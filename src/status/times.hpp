#pragma once

#include <chrono>

#include "base/time.hpp"

// The times that decide when somebody is paged. The table is in docs/guide/alerts.md. Those of
// testimony are in service/testimony, and the time to start is status::kDeployMs.
namespace grapevine::status {

/// A service that is down, and a partition. Longer than the restart of a program.
inline constexpr Duration kDownTime = std::chrono::minutes(1);
/// A service with too few instances. Longer than the gap between the two processes of a deploy.
inline constexpr Duration kShortTime = std::chrono::minutes(3);
/// Any other incident. Longer than a reboot.
inline constexpr Duration kWarningTime = std::chrono::minutes(5);
/// An alert ends after this time without its cause.
inline constexpr Duration kCalmTime = std::chrono::seconds(10);
/// A cause that returns within this time is a relapse. Its alert then needs as long a calm.
inline constexpr Duration kRelapseTime = std::chrono::minutes(1);
/// A daemon that has started, has hung or was on the small side of a partition has found the others
/// and their news within this time.
inline constexpr Duration kCatchUpTime = std::chrono::seconds(5);
/// A host that had services or readers within this time before a clean stop is expected back.
inline constexpr Duration kRecentUseTime = std::chrono::days(1);

}  // namespace grapevine::status
