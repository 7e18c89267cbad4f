#pragma once

#include <cstddef>

#include "base/limits.hpp"

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Queries of others that applications here have not answered yet, per overlay; as many as one
/// member can have open.
/// At the limit: the newest is answered `busy`.
inline constexpr std::size_t kQueriesOpenMax = 1024;
/// Applications that serve queries here, per overlay. If full, the newest is refused.
/// At the limit: the newest is refused.
inline constexpr std::size_t kQueryServersMax = 128;
/// Publishers' streams in the cursor of a subscription, and in a log: as many as a member keeps.
/// At the limit: the quarter that has been idle for longest is forgotten; their events may be
/// repeated after a restart.
inline constexpr std::size_t kCursorStreamsMax = 4096;
/// Patterns of topics in the warning about slow subscribers, and programs that the log names in
/// one second.
/// At the limit: further ones are left out; `grapevine clients` lists all.
inline constexpr std::size_t kLossReportsMax = 8;
/// Bytes of a datagram to a local client: the JVM client reads into a buffer of this size.
inline constexpr std::size_t kOldClientDatagramBytesMax = 1024;
/// Applications attached to one overlay; further ones get no answer and are counted.
inline constexpr std::size_t kLocalClientsMax = 1024;
inline constexpr std::size_t kClientSubscriptionsMax = 1024;
/// Messages that a subscriber has not acknowledged yet, per overlay; the oldest is not sent again,
/// and is counted.
inline constexpr std::size_t kRedeliveriesMax = 16'384;
inline constexpr std::size_t kRedeliveryBytesMax = 64 * 1024 * 1024;
/// Message ids remembered so that each is processed once; the oldest is forgotten. At the rate that
/// is allowed for one source, they last for more than ten minutes.
inline constexpr std::size_t kSeenIdsMax = 65'536;
/// Events of one batch. They are one input of the overlay, which sends no probe meanwhile.
/// At the limit: 422.
inline constexpr std::size_t kPublishBatchEventsMax = 1024;
/// Bytes of a batch of several events. Its copies for all members wait in the queue of the socket.
/// At the limit: 422.
inline constexpr std::size_t kPublishBatchBytesMax = std::size_t{128} * 1024;

}  // namespace grapevine
