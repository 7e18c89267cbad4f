#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "maelstrom/adapter.hpp"

namespace grapevine::maelstrom {

/// The value of an enum with this name. `names`: of all values, in their order.
template <typename Enum, std::size_t count>
std::optional<Enum> parse_name(const std::array<std::string_view, count>& names,
                               std::string_view name) {
    const auto found = std::ranges::find(names, name);
    if (found == names.end()) return std::nullopt;
    return static_cast<Enum>(found - names.begin());
}

/// Settings for the challenges. The daemon has them too.
enum class Mode : std::uint8_t {
    direct,    ///< A tree whose root has all others for children: fewest hops.
    gathered,  ///< All events go through one node, which gathers them: fewest messages.
    rumor,     ///< Rumor mongering with the defaults.
};
inline constexpr std::array<std::string_view, 3> kModeNames = {"direct", "gathered", "rumor"};

Settings settings_of(Mode mode);

}  // namespace grapevine::maelstrom
