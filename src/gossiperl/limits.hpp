#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Remote daemons of one overlay; more are ignored and counted. The original slows down long
/// before.
inline constexpr std::size_t kOldMembersMax = 4096;
/// Subscriptions of all remote daemons of one overlay; more are ignored and counted.
inline constexpr std::size_t kOldSubscriptionsMax = 16'384;
/// Letters that one remote source may send in a second; the rest is dropped and counted. This is
/// ten times what a busy original sends, and a fiftieth of its storms.
inline constexpr std::size_t kOldSourceRatePerSecond = 200;
inline constexpr std::size_t kOldSourceBurst = 1000;
/// Remote hosts whose rate is remembered; the one that was silent longest is forgotten. Twice the
/// members, so that strangers do not displace them at once.
inline constexpr std::size_t kOldSourcesMax = 2 * kOldMembersMax;
/// Names and addresses in the list of one digestAck or digestSubscriptions, before Base64. What is
/// left out comes first in the next one. 8 kB is a hundred members, and 12 kB on the wire: 8
/// fragments of Ethernet, and the loss of one loses all.
inline constexpr std::size_t kOldListBytesMax = 8 * 1024;
/// Members asked in one round whether they are still there, beside the one that the old protocol
/// draws at random. In the ten rounds before a verdict this is 160.
inline constexpr std::size_t kOldAsksPerRoundMax = 16;
/// Rounds whose digest may still be answered; at the default of 2 s this is half a minute.
inline constexpr std::size_t kOldRoundsAnsweredMax = 16;
/// Removed members that old news must not add again; the oldest is forgotten.
inline constexpr std::size_t kOldDepartedMax = kOldMembersMax;
/// Ids of our own messages by which their return from the group is recognised; the oldest is
/// forgotten. They return within milliseconds.
inline constexpr std::size_t kOldOwnIdsMax = 4096;
/// Bytes of the messages that a daemon keeps after its start, for subscribers that it does not know
/// yet. Further ones reach only those that it knows.
inline constexpr std::size_t kOldHeldBytesMax = std::size_t{16} * 1024 * 1024;

}  // namespace grapevine
