#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"

namespace grapevine::control {

/// Which instances of a service a host prefers. As a text: "all", "near", "local", or an order such
/// as "zone:fra,zone:ams" or "tag:primary,tag:standby,*".
struct Policy {
    enum class Kind : std::uint8_t {
        all,
        near,   ///< The own zone, then the others by their round trips.
        local,  ///< The own zone only.
        order,  ///< Instances that are in no tier are not used.
    };
    struct Tier {
        enum class By : std::uint8_t { zone, tag, anything };
        By by = By::anything;
        std::string name{};
        friend bool operator==(const Tier&, const Tier&) = default;
    };

    /// `field`: for the refusal. The empty text is "all".
    [[nodiscard]] static Outcome<Policy> parse(std::string_view text, std::string_view field);
    [[nodiscard]] static Policy of_zone(std::string zone) {
        return {Kind::order, {{Tier::By::zone, std::move(zone)}}};
    }

    Kind kind = Kind::all;
    std::vector<Tier> order{};
    friend bool operator==(const Policy&, const Policy&) = default;
};

[[nodiscard]] std::string to_string(const Policy& policy);

}  // namespace grapevine::control
