#pragma once

#include <cstddef>

// The limits of groups of workers. wire/limits.hpp has kBegunJobsMax.
namespace grapevine {

/// Groups of one overlay. A host's workers for all of them fit one value of its record.
/// At the limit: a new one is refused.
inline constexpr std::size_t kGroupsMax = 32;
/// The unfinished jobs of one group, as a multiple of `retention_bytes`. A new group begins with
/// the whole retention, which must not fill it.
/// At the limit: the oldest jobs are dropped.
inline constexpr std::size_t kGroupRetentionsMax = 4;
/// Workers of one group on one host.
/// At the limit: refused.
inline constexpr std::size_t kGroupWorkersMax = 1024;
/// Jobs that a host queues beyond its slots.
/// At the limit: its workers wait for the next note.
inline constexpr std::size_t kQueuedJobsMax = 512;
/// Streams of which a group remembers which jobs are finished.
/// At the limit: the one that was finished first is forgotten.
inline constexpr std::size_t kJobStreamsMax = 4096;
/// Bytes that answer one request for jobs: a sixth of a socket's default buffer.
/// At the limit: the rest is requested again.
inline constexpr std::size_t kFetchedBytesMax = std::size_t{32} * 1024;

}  // namespace grapevine
