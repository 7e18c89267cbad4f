#pragma once

#include <cstddef>

namespace grapevine {

/// Keys below a prefix that a session follows. The daemon keeps the name of each for each follower.
/// At the limit: the follower gets an error, and no changes until there are fewer keys.
inline constexpr std::size_t kFollowedKeysMax = 10'000;
/// Their entries as JSON. They are one item, so this is half of `kSocketUnsentBytesMax`.
/// At the limit: the same.
inline constexpr std::size_t kFollowedBytesMax = std::size_t{4} * 1024 * 1024;
/// The payload of the event that a session leaves with its daemon. It only has to name a process.
/// At the limit: refused.
inline constexpr std::size_t kWillBytesMax = 1024;
/// The jobs that one worker runs at once.
/// At the limit: refused.
inline constexpr std::size_t kWorkerSlotsMax = 1024;
/// The ids in one list of a worker: its running jobs, and as many whose answers are unconfirmed.
/// At the limit: refused.
inline constexpr std::size_t kJobIdsMax = 2 * kWorkerSlotsMax;
/// The jobs of one list.
/// At the limit: the others are only counted.
inline constexpr std::size_t kListedJobsMax = 10'000;

}  // namespace grapevine
