#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/world.hpp"

// Worlds in which streams are busy enough for feeds. Scenarios return the first broken promise, or
// an empty text.
namespace grapevine::sim {

enum class Layout : std::uint8_t { star, tree, zones, channels };
inline constexpr std::uint64_t kLayoutCount = 4;
/// The topic that goes to its subscribers only in the layout `channels`.
inline constexpr const char* kBusyTopic = "wanted";

/// Five hosts in a star, or nine in the other layouts. In those, every third host is an old member
/// without feeds, so some of them are below a relay that has feeds.
WorldConfig feed_world(Layout layout, std::uint64_t seed);

/// A batch of `count` events of kBusyTopic, each with another payload of `bytes`.
Bytes numbered_batch(std::size_t count, std::size_t bytes, std::uint64_t first = 0);

/// `host` publishes `times` 4 MB a second in batches for this time. Returns the number of events.
std::uint64_t publish_busily(World& world, HostIndex host, Duration duration,
                             std::size_t times = 1);

/// In a tree without faults, old members get a busy stream from their relays without requesting it.
std::string relayed_feeds(std::uint64_t seed);

/// The connections of a publisher stall without notice. All events arrive within a few seconds.
std::string stalled_feeds(std::uint64_t seed);

/// The connections of one host trickle, or carry only small writes. Its datagrams take over, and a
/// publisher that obeys its window and the reports keeps its rate.
std::string slow_feeds(std::uint64_t seed);

/// A publisher restarts cleanly while a host on a thin line needs seconds for its last events.
/// That host gets all events in order. There are no feeds, because one that yields would hide a
/// fault.
std::string restart_before_a_backlog(std::uint64_t seed);

}  // namespace grapevine::sim
