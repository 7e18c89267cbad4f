#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "storage/batch.hpp"

namespace grapevine::overlay {

/// The IP address at which this identity has been running. A machine that is made from an image
/// finds another address stored than it has, and the original does not.
///
/// With admission the twin that yields is out until an operator acts, so it must be the copy, also
/// if the copy has started first.
class Home {
public:
    /// A host that has moved is at home again after running there for this time.
    static constexpr Duration kSettleTime = std::chrono::hours(24);

    /// `stored`: the rows of `bucket`.
    Home(std::string bucket, const std::vector<storage::Entry>& stored);

    /// `address`: the first one of our record. Returns what to store, if anything.
    [[nodiscard]] std::optional<storage::Write> follow(Instant now, const Endpoint& address);
    [[nodiscard]] bool is_at(const Endpoint& address) const { return !ip_ || *ip_ == address.ip; }

private:
    std::string bucket_;
    std::optional<std::array<std::uint8_t, 16>> ip_;
    Instant away_since_ = kNever;
};

}  // namespace grapevine::overlay
