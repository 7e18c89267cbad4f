#pragma once

#include <cstdint>

#include "base/strong.hpp"

namespace grapevine {

/// The permanent id of a node: the first eight bytes (big endian) of the SHA-256 of its Ed25519
/// public key. Not an address, because addresses change and are reused. Zero is not a valid member.
///
/// 64 bits are enough, because only the private key authenticates a member, not its id: every
/// record contains the whole public key, and a record whose key does not hash to its id is refused.
/// To find a second key with the same id takes 2^64 key pairs, and does not help an attacker.
using MemberId = Strong<struct MemberIdTag, std::uint64_t>;
inline constexpr MemberId kNobody{};

/// Version of what a member says about itself. Only the member raises it (SWIM, section 4.2).
/// Stored on disk and raised at every start, so that a restart outranks all earlier messages.
using Incarnation = Strong<struct IncarnationTag, std::uint32_t>;

/// 64 random bits of each start of a node. The key that seals its datagrams is derived from them,
/// so that a nonce never repeats, even if a snapshot of the machine is restored.
using Boot = Strong<struct BootTag, std::uint64_t>;

/// Identifies a probe of one prober; the ack repeats it.
using ProbeSequence = Strong<struct ProbeSequenceTag, std::uint32_t>;

/// Position of a change in the record of one member (Scuttlebutt's version). Starts at 1; 0 is
/// "none".
using Version = Strong<struct VersionTag, std::uint64_t>;

/// Identifies a start of a publisher's stream of events (overlay::Start::started). The latest is
/// valid.
using Epoch = Strong<struct EpochTag, std::uint32_t>;

/// Position of an event in a publisher's stream of one epoch. Starts at 1; 0 is "before the first".
using EventSequence = Strong<struct EventSequenceTag, std::uint64_t>;

/// A moment on the hybrid logical clock of an overlay's shared state (protocol/map/clock.hpp):
/// milliseconds since 1970 in the upper 48 bits, a counter in the lower 16. Zero is "never".
using Stamp = Strong<struct StampTag, std::uint64_t>;

/// Which key of the overlay's ring sealed a datagram.
using KeyId = Strong<struct KeyIdTag, std::uint8_t>;

}  // namespace grapevine
