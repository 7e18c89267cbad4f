#pragma once

#include <optional>
#include <string>
#include <vector>

namespace grapevine::control {

/// The patterns or prefixes of one kind of data that a token may write. Without a list there is no
/// limit, and an empty list allows nothing.
using Allowed = std::optional<std::vector<std::string>>;

}  // namespace grapevine::control
