#pragma once

#include <string>

#include "cli/json.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// Takes the steps of a caller on this host: it looks the name of the service up with the host's
/// resolver, and probes the TCP ports of the working instances. Returns lines that are safe to
/// print, with a cure for each step that fails; none if no instance is used.
///
/// `answer`: of GET .../services/S. `state`: of GET .../status/services/S, or null. All attempts
/// run at once for at most two seconds, with at most kPortsTriedMax ports.
std::string try_service(Remote& remote, const std::string& name, const json::value& answer,
                        const json::value& state);

}  // namespace grapevine::cli
