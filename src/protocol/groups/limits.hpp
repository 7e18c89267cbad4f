#pragma once

#include <cstddef>

// The limits of groups of workers. wire/limits.hpp has kBegunJobsMax.
namespace grapevine {

/// Groups of one overlay. A host's workers for all of them fit one value of its record.
/// At the limit: a new one is refused.
inline constexpr std::size_t kGroupsMax = 32;
/// The copies of jobs in memory, of all groups together, as a multiple of `retention_bytes`.
/// At the limit: the newest ones are freed, and later read from a disk.
inline constexpr std::size_t kJobCacheRetentions = 4;
/// Jobs of one group that this host has published, and not yet stored.
/// At the limit: publishers are refused as busy.
inline constexpr std::size_t kUnstoredJobBytesMax = std::size_t{32} << 20U;
/// Free space that jobs leave on the disk, or a tenth of the file system if that is less.
/// At the limit: publishers are refused. Standbys stop at twice as much.
inline constexpr std::uint64_t kDiskReserveBytes = std::uint64_t{256} << 20U;
/// Reads of stored jobs that wait for the disk.
/// At the limit: the read is tried again in the next round.
inline constexpr std::size_t kJobReadsMax = 16;
/// Keys of the shared map that record the finished jobs of ended streams.
/// At the limit: the oldest is deleted.
inline constexpr std::size_t kFinishedStreamsMax = 4096;
/// Workers of one group on one host.
/// At the limit: refused.
inline constexpr std::size_t kGroupWorkersMax = 1024;
/// Jobs that a host queues beyond its slots.
/// At the limit: its workers wait for the next note.
inline constexpr std::size_t kQueuedJobsMax = 512;
/// Failed jobs of one group and publisher. Each is about 20 bytes of the state that hosts exchange.
/// At the limit: the publisher's later jobs wait. If so many are parked, the group pages.
inline constexpr std::size_t kParkedJobsMax = 8192;
/// Finished ranges before a job that a person deletes. Each gap between two jobs is one.
/// At the limit: refused.
inline constexpr std::size_t kRangesBeforeDeletionMax = 12'000;
/// Copies of one job that run at once, because all but one are overdue.
/// At the limit: the job waits until one of them ends.
inline constexpr std::size_t kJobCopiesMax = 2;
/// Streams of which a group remembers which jobs are finished.
/// At the limit: the one that was finished first is forgotten.
inline constexpr std::size_t kJobStreamsMax = 4096;
/// Bytes that answer one request for jobs: a sixth of a socket's default buffer.
/// At the limit: the rest is requested again.
inline constexpr std::size_t kFetchedBytesMax = std::size_t{32} * 1024;

}  // namespace grapevine
