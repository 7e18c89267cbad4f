#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/failure.hpp"

namespace grapevine::cli {

/// What `systemctl` prints for these arguments. With the XDG_RUNTIME_DIR of a user, it asks the
/// manager of that user.
Attempt<std::string> ask_systemctl(std::vector<std::string> arguments,
                                   const std::string& user_folder = {});

/// The values of all lines KEY=VALUE of unit files, or of `systemctl show`. An empty value drops
/// the earlier ones, as it does for systemd.
std::vector<std::string> unit_values(std::string_view text, std::string_view key);

}  // namespace grapevine::cli
