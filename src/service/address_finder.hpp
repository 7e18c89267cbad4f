#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "service/catalogue.hpp"

namespace grapevine::service {

/// Finds the hosts with instances whose first address does not work from here, such as a private
/// one in another datacenter. Readers then get another one, the *detour*.
///
/// A program may listen on the first address only. So that one is given up only after kMisses
/// rounds in which it was silent while another one answered. Hosts with one address cost nothing.
/// A machine (protocol/machine.hpp), without randomness.
class AddressFinder {
public:
    static constexpr int kMisses = 3;
    static constexpr Duration kRoundPause = std::chrono::milliseconds(300);
    /// Between two rounds for a host whose result is clear; a second for each host if that is more.
    static constexpr Duration kRestMin = std::chrono::seconds(30);
    static constexpr std::size_t kHostsPerRound = 8;

    /// Answer by `take`. See overlay::Overlay::try_addresses.
    struct Try {
        std::vector<MemberId> hosts;
    };

    /// `catalogue` outlives it.
    explicit AddressFinder(Catalogue& catalogue) : catalogue_(catalogue) {}

    void take(Instant now, const AnsweredAddresses& answered);
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return due_; }
    [[nodiscard]] std::optional<Try> poll() { return std::exchange(wanted_, std::nullopt); }

private:
    struct Trial {
        Instant due{};
        int misses = 0;
        int silences = 0;
    };

    Catalogue& catalogue_;
    std::map<MemberId, Trial> trials_;
    std::uint64_t index_ = 0;  ///< Of the registrations.
    Instant due_ = kNever;
    Instant earliest_{};  ///< Of the next round.
    std::optional<Try> wanted_;
};

}  // namespace grapevine::service
