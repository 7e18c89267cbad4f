#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace grapevine::control {

/// A duration as Go writes it: "10s", "1m30s", "1.5h", "0". In milliseconds, rounded up. Nothing
/// for a negative one, and for more than the 292 years that Go can hold.
[[nodiscard]] std::optional<std::uint64_t> parse_go_duration_ms(std::string_view text);
/// As Go prints it: "500ms", "1.5s", "1m0s", "2h0m30s".
[[nodiscard]] std::string go_duration_text(std::uint64_t milliseconds);

}  // namespace grapevine::control
