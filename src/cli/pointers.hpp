#pragma once

#include <optional>
#include <string_view>

// What to tell a user who types a command or a flag of Consul.
namespace grapevine::cli {

/// The cure for a word behind `grapevine`.
[[nodiscard]] std::optional<std::string_view> pointer_for_command(std::string_view word);
/// The cure for a flag of `consul agent`, with one dash or two.
[[nodiscard]] std::optional<std::string_view> pointer_for_agent_flag(std::string_view flag);

}  // namespace grapevine::cli
