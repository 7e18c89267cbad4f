#pragma once

#include <string>

namespace grapevine::runtime {

/// True if `path` is a Unix socket on which nobody listens, as a killed process leaves it. False
/// if that cannot be found out.
[[nodiscard]] bool is_stale_socket(const std::string& path);

}  // namespace grapevine::runtime
