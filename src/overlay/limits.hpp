#pragma once

#include <cstddef>

#include "base/limits.hpp"

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Members with whom we hold a key of the pair, 250 bytes each. If full, the oldest key is
/// displaced, and agreed on again when it is needed.
inline constexpr std::size_t kPairKeysMax = 4096;
/// Records from introductions, which give the key of a pair before the host is a member.
/// At the limit: the oldest is forgotten; its host introduces itself again.
inline constexpr std::size_t kIntroducedMax = 1024;
/// Buffers of datagrams that are kept for reuse, 300 kB at most. Further ones are freed.
inline constexpr std::size_t kSpareBuffersMax = 256;
/// Packets of users' events that wait for the socket: the largest batch for 64 members.
/// At the limit: dropped and counted; the receivers repair the loss.
inline constexpr std::size_t kBulkPacketsMax = 16'384;
/// Other lives of our own identity that are examined at once.
/// At the limit: the one that was heard first is forgotten, until it is heard again.
inline constexpr std::size_t kTwinsMax = 64;
/// Addresses at which one member is tried: its four, the link-local ones on several interfaces.
/// At the limit: the worst are left out.
inline constexpr std::size_t kRoutesMax = 8;
/// Key agreements at one moment: enough for a first event to a whole star. At some 35 us each they
/// take two milliseconds.
inline constexpr std::size_t kAgreementsAtOnceMax = 64;
/// Verified votes of other members: three about each of a thousand members that fail together, with
/// room for earlier votes. 2.5 MB when full.
inline constexpr std::size_t kVotesVerifiedMax = 8192;
/// Signatures per second that one member may make us check. At 65 to 100 us each, this is a
/// twentieth of a core in the long run.
/// At the limit: its datagrams are dropped, `dropped_limited`.
inline constexpr double kSignaturesPerSecond = 500;
/// The same in one burst: enough for a member that sends us the records of all members of the
/// largest overlay when we join.
/// At the limit: its datagrams are dropped, `dropped_limited`.
inline constexpr double kSignaturesAtOnceMax = kMembersMax;
/// Our own votes with their signatures, 600 kB when full.
inline constexpr std::size_t kOwnVotesMax = 4096;
/// Summary statements of one overlay. If there are more, the last ones in alphabetical order are
/// not run.
/// At the limit: refused; of other members' statements the first ones in alphabetical order run.
inline constexpr std::size_t kSummaryStatementsMax = 8;
/// Values that a host sends to its zone only, in addition to its record.
/// At the limit: refused.
inline constexpr std::size_t kSummaryOwnMax = 32;
/// Bytes of such a value.
/// At the limit: refused.
inline constexpr std::size_t kSummaryValueBytesMax = 256;
/// Exchanges of rows that are open at once. If full, the newest is skipped; the next round makes up
/// for it.
/// At the limit: left for the next round.
inline constexpr std::size_t kSummaryTalksMax = 12;
/// Members (with boots) whose newest announcement we remember, so that none is accepted twice; the
/// oldest entry is displaced.
/// At the limit: the oldest is forgotten; costs a hello.
inline constexpr std::size_t kAnnouncersMax = 1024;
/// Kinds of messages of one overlay that are counted by name, in each direction; the rest are
/// counted together. The protocol has eleven of its own. Each takes 7 kB, so all take 3.6 MB.
inline constexpr std::size_t kStatisticsSeriesMax = 256;

}  // namespace grapevine
