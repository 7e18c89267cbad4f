#pragma once

#include <vector>

#include "base/error.hpp"
#include "daemon/settings/config.hpp"

namespace grapevine::daemon {

/// Reads the files that the configuration names, and returns each problem that would stop a start:
/// in certificates and keys, the settings.json of gossiperl, the token file and the path of the
/// state folder. Both the start and `agent --check` call it, so that they agree.
///
/// Writes nothing. Leaves out pipes, which can be read only once, and the Unix socket, whose folder
/// systemd makes at the start. A bad service file stops nothing: see service_files_check.hpp.
std::vector<Refusal> check_named_files(const Config& config);

}  // namespace grapevine::daemon
