#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Keys that rotations have removed, so that they are not mistaken for new ones when a file still
/// names them; the oldest is displaced. A rotation a week fills it in more than a year.
/// At the limit: the oldest that the configuration does not name is forgotten.
inline constexpr std::size_t kRetiredKeysMax = 64;
/// Peers remembered on disk in case all seeds are gone.
/// At the limit: a random choice is kept.
inline constexpr std::size_t kPeerCacheMax = 128;
/// Datagrams of one overlay that wait for a write on which they depend.
/// At the limit: the newest is dropped and counted, as by a full network.
inline constexpr std::size_t kHeldDatagramsMax = 1024;

}  // namespace grapevine
