#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/error.hpp"

// The configuration of an agent of Consul or Serf, which people bring along.
namespace grapevine::daemon {

inline constexpr std::string_view kIsAgentKey = "is a key of Consul or Serf";

/// What to write instead of this key of Consul or Serf. Nothing if neither has such a key.
[[nodiscard]] std::optional<std::string_view> cure_for_agent_key(std::string_view name);

/// For a text that is not TOML. If it is JSON or HCL: one refusal that says so, and one for each
/// known key at its top level. Else none. `place` names the file.
[[nodiscard]] std::vector<Refusal> refusals_of_agent_file(std::string_view text,
                                                          std::string_view place);

}  // namespace grapevine::daemon
