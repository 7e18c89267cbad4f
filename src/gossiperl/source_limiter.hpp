#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "client/gossiperl/latest_used.hpp"
#include "gossiperl/limits.hpp"

namespace grapevine::gossiperl {

/// Limits the letters of one remote host: `kOldSourceRatePerSecond` of each kind on average, and
/// `kOldSourceBurst` at once.
///
/// By kind, because three original daemons that forward to each other send thousands of copies a
/// second. With one limit for all kinds, such a storm would displace the digests of the same hosts,
/// and they would seem silent.
///
/// Source: the generic cell rate algorithm (ITU-T I.371): a token bucket that is stored as one
/// instant, at which it would be full again. Integers, so that runs can be replayed.
///
/// By IP address, without the port. At most `kOldSourcesMax` hosts are remembered. The host that
/// was silent for the longest time is forgotten, and starts with a full bucket. This does not stop
/// attackers that forge so many sources, but they need the key of the overlay.
class SourceLimiter {
public:
    enum class Kind : std::uint8_t {
        digest,   ///< Shows that a member is alive, and needs an answer.
        table,    ///< Lists, exits, and unexpected messages.
        message,  ///< Of applications.
    };

    explicit SourceLimiter(std::size_t capacity = kOldSourcesMax) : sources_(capacity) {}

    /// True if another letter of this kind may pass. Then it is counted.
    [[nodiscard]] bool take(Instant now, const Endpoint& from, Kind kind) {
        constexpr Duration kCost = Duration(std::chrono::seconds(1)) / kOldSourceRatePerSecond;
        constexpr Duration kDepth = kCost * kOldSourceBurst;
        Buckets& buckets = sources_.use(from.ip, {now, now, now}).value;
        Instant& full_at = buckets[static_cast<std::size_t>(kind)];
        const Instant then = std::max(full_at, now) + kCost;
        if (then - now > kDepth) return false;
        full_at = then;
        return true;
    }
    [[nodiscard]] std::size_t size() const { return sources_.size(); }

private:
    /// By kind: when the bucket would be full again.
    using Buckets = std::array<Instant, 3>;

    client::LatestUsed<std::array<std::uint8_t, 16>, Buckets> sources_;
};

}  // namespace grapevine::gossiperl
