#pragma once

#include <cstdint>
#include <optional>

#include "protocol/map/clocks.hpp"
#include "protocol/map/map.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/query/gather.hpp"
#include "protocol/zones.hpp"

namespace grapevine::protocol {

/// The civil time of this member: the clock of the host, and the correction that `Clocks` decides.
/// It exchanges clocks with other members as questions, and passes the result to the shared map.
class WallClock {
public:
    WallClock(const Membership& membership, const Zones& zones, Gather& gather, SharedMap& state,
              std::uint64_t seed);

    /// The civil time at `now`, in microseconds since 1970. Needed before any use of the shared
    /// map. For traces, others estimate our clock without it. It causes no action, but a
    /// step of the clock moves the deadline.
    void set(Instant now, std::int64_t unix_us);
    /// Civil time of instant zero; 0 if the driver has not set it.
    [[nodiscard]] std::int64_t zero_us() const { return zero_us_; }
    /// The civil time of the host, uncorrected.
    [[nodiscard]] std::int64_t host_ms(Instant now) const;
    /// The civil time, corrected by the clocks of other members.
    [[nodiscard]] Moment moment(Instant now) const;

    /// Sends the question that `Clocks` wants; false if there is none.
    bool ask(Instant now);
    /// A question of kind trace, which may show the clock of its sender.
    void hear(Instant now, const Gather::Asked& asked);
    /// False if this was not our question.
    bool handle(Instant now, const Gather::Gathered& gathered);
    /// Passes what is known of the clocks to the shared map.
    void apply(Instant now);

    [[nodiscard]] Clocks& clocks() { return clocks_; }
    [[nodiscard]] const Clocks& clocks() const { return clocks_; }

private:
    const Membership& membership_;
    Gather& gather_;
    SharedMap& state_;
    Clocks clocks_;
    std::int64_t zero_us_ = 0;
    std::optional<std::uint64_t> question_;
    bool has_doubted_dates_ = false;  ///< The map was found to be ahead of an unconfirmed clock.
};

}  // namespace grapevine::protocol
