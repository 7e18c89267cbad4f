#pragma once

#include <cstdint>
#include <vector>

#include "base/checksum.hpp"
#include "base/endpoint.hpp"
#include "base/size.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::overlay {

/// First datagrams that we are ready to open per second: hellos, challenges, and data of members
/// that have no session here yet. Each costs a key derivation and a check of the seal, some 7 us,
/// so a flood costs less than a tenth of a core. A megabit per second of the smallest datagrams is
/// 2,800 of them: no stranger is shut out.
inline constexpr double kStrangersPerSecond = 10'000;
/// ... from one network, so that a flood from there, at any rate, harms no other network.
inline constexpr double kStrangersPerNetwork = 4000;
/// ... and, in addition, from addresses that are in the record of the member that the datagram
/// names. When we return, all members write to us at once, and other traffic must not block them.
inline constexpr double kKnownPerSecond = 2000;

/// Decides which first datagrams are opened when too many arrive. An attacker that forges addresses
/// of many networks and exceeds kStrangersPerSecond still delays strangers, but not members.
///
/// Networks (`network_of`) share 256 buckets by a secret hash. 10 kB.
class StrangerGate {
public:
    /// `cost`: of one datagram, as a multiple of that of a hello.
    explicit StrangerGate(std::uint64_t secret, double cost = 1) : secret_(secret), cost_(cost) {}

    /// `is_at_home`: `from` is an address of the member that the datagram names.
    [[nodiscard]] bool admit(Instant now, const Endpoint& from, bool is_at_home) {
        if (is_at_home && known_.take(now, cost_)) return true;
        const std::uint64_t place = mix64(network_of(from) ^ secret_) % networks_.size();
        return networks_[to_size(place)].take(now, cost_) && all_.take(now, cost_);
    }

private:
    std::uint64_t secret_;
    double cost_;
    std::vector<TokenBucket> networks_{256, {kStrangersPerNetwork, kStrangersPerNetwork}};
    TokenBucket all_{kStrangersPerSecond, kStrangersPerSecond};
    TokenBucket known_{kKnownPerSecond, kKnownPerSecond};
};

}  // namespace grapevine::overlay
