#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/failure.hpp"

namespace grapevine::cli {

/// What `systemctl` prints for these arguments.
Attempt<std::string> ask_systemctl(std::vector<std::string> arguments);

/// The values of all lines KEY=VALUE of unit files, or of `systemctl show`. An empty value drops
/// the earlier ones, as it does for systemd.
std::vector<std::string> unit_values(std::string_view text, std::string_view key);

}  // namespace grapevine::cli
