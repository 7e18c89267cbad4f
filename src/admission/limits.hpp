#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users can meet.
namespace grapevine {

/// Rulings of one overlay, about 400 bytes of memory each.
/// At the limit: refused.
inline constexpr std::size_t kRulingsMax = 32'768;
/// Of these, the rulings about members and roles. The rest is reserved for evictions.
/// At the limit: refused.
inline constexpr std::size_t kGrantsMax = 24'576;
/// Passes in the register, about 700 bytes of memory each.
/// At the limit: sponsors refuse further hosts until an invitation is withdrawn.
inline constexpr std::size_t kPassesMax = 65'536;
/// Invitations in the register that have not expired.
/// At the limit: refused.
inline constexpr std::size_t kInvitationsMax = 4096;
/// Bytes of the name of a role.
/// At the limit: refused.
inline constexpr std::size_t kRoleNameBytesMax = 32;
/// Bytes of the patterns and prefixes of a role, with one more for each: it must fit a datagram.
/// At the limit: refused.
inline constexpr std::size_t kRoleBytesMax = 700;
/// Sponsors of one invitation.
/// At the limit: refused.
inline constexpr std::size_t kSponsorsMax = 3;
/// Invitations whose uses one sponsor remembers.
/// At the limit: the one that expired first is forgotten; if none has expired, the host is refused.
inline constexpr std::size_t kSponsoredTicketsMax = 4096;
/// The latest hosts of one invitation, which may repeat their request.
/// At the limit: the request of an earlier one counts as another use.
inline constexpr std::size_t kRepeatableClaimsMax = 256;
/// Hosts whose admission is being asked for.
/// At the limit: anti-entropy brings the others again.
inline constexpr std::size_t kWantedHostsMax = 4096;
/// Hosts in one such request.
/// At the limit: another request follows.
inline constexpr std::size_t kHostsPerWantMax = 32;
/// Refused hosts that `grapevine admission` lists.
/// At the limit: the one that was heard longest ago is forgotten.
inline constexpr std::size_t kKnockingHostsMax = 256;

}  // namespace grapevine
