#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace grapevine::control {

/// The numbers are stored.
enum class Severity : std::uint8_t { info, warning, error };
inline constexpr std::array<std::string_view, 3> kSeverityNames = {"info", "warning", "error"};

[[nodiscard]] constexpr std::string_view to_string(Severity severity) {
    return kSeverityNames.at(static_cast<std::size_t>(severity));
}

}  // namespace grapevine::control
