#pragma once

#include <cstdint>
#include <string>

// Scenarios for jobs on disk. Each returns the first broken promise, or an empty text.
namespace grapevine::sim {

/// All hosts lose power while their disks are slow or full, and memory overflows.
std::string power_cut_on_bad_disks(std::uint64_t seed);
/// Ephemeral hosts publish and vanish. In between, the lasting host restarts or has a full disk.
std::string pods_vanish(std::uint64_t seed);
/// The daemons stop one after the other, and the one that knows least starts first.
std::string all_stop_in_turn(std::uint64_t seed);
/// A publisher returns with an old disk after all other hosts were replaced.
std::string late_return(std::uint64_t seed);
/// A backlog far above the memory waits, outlasts a restart of all hosts, and loses its publisher.
std::string backlog_beyond_memory(std::uint64_t seed);
/// A host with stored jobs misses their retirement, a wipe of events, or a wipe of the map.
std::string deletions_while_away(std::uint64_t seed);

}  // namespace grapevine::sim
