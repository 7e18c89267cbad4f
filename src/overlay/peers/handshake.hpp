#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

// How two members authenticate each other.
//
// A datagram is bound to one receiver and one life of it (its id and boot are authenticated). So no
// other member can open it, and nobody can after a restart. Within one life, the replay window
// refuses a repeated datagram. The first contact has no replay window yet:
//
//   * We hold the signed record of the sender, and the record has the boot and the address of the
//     datagram. Then the record vouches for the sender: its window starts empty, because all that
//     was bound to us in this life is new. So members that know each other's records need no
//     handshake, and the messages per member do not grow with the number of members.
//   * Otherwise the sender is a stranger. It gets one answer, which is smaller than its datagram: a
//     challenge. Only a datagram that returns the cookie of the challenge has an effect (see
//     wire/native/handshake.hpp).
//
// These rules protect against wrong addresses and repeated datagrams. Any holder of the overlay's
// key could still send in the name of any member. Therefore members publish a boot key, and two
// members that hold each other's record prove the key of the pair in each datagram (pairing.cpp).
//
// We accept a challenge only if it repeats a nonce that we sent in the last seconds. So it proves
// that its sender is alive in the life that it names: a member that returns with an old peer cache
// learns the boot of each peer this way. It also proves that the nonce arrived where we sent it. It
// does not prove the address of its sender, because anyone can forward a challenge.
namespace grapevine::overlay {

/// How long a cookie is valid: longer than any round trip, shorter than the life of a session.
inline constexpr Duration kCookieLife = std::chrono::seconds(10);
/// Datagrams that we keep in case their receivers do not know us and send a challenge.
inline constexpr std::size_t kUnansweredMax = 128;
inline constexpr Duration kUnansweredLife = std::chrono::seconds(5);
/// After so many datagrams without an answer, the peer may have forgotten us in the same life (on
/// request, while we were cut off). From then on, our datagrams must be large enough to get a
/// challenge again.
inline constexpr std::uint8_t kUnheardMax = 4;
/// Events get no answers, so of those in this time only one counts. Otherwise each datagram of a
/// stream would be copied and get a tag.
inline constexpr Duration kBulkCountPause = std::chrono::milliseconds(100);
/// Between two races of the addresses of a member that does not answer.
inline constexpr Duration kRacePause = std::chrono::milliseconds(250);
/// The same if it is only silent: much of what we send needs no answer.
inline constexpr Duration kSilentRacePause = std::chrono::seconds(2);
/// A datagram that may get a challenge must not be smaller than the challenge (70 bytes).
inline constexpr std::size_t kStrangerDatagramBytesMin = 96;
/// How long a new member may take until it holds our record and proves the key of the pair. It
/// takes one round trip; datagrams may be lost.
inline constexpr Duration kPairingPatience = std::chrono::seconds(10);

}  // namespace grapevine::overlay
