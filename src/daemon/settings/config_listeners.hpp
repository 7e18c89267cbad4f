#pragma once

#include <vector>

#include "daemon/settings/config.hpp"

namespace grapevine::daemon {

/// Checks `http.origins` and the tables `consul`, `dns` and `xds`, and adds to `config.warnings`.
/// The field of each refusal is its key.
std::vector<Refusal> check_listeners(Config& config);

}  // namespace grapevine::daemon
