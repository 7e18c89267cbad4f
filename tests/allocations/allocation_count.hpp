#pragma once

#include <cstdint>

namespace grapevine {

/// How often this process has allocated memory so far.
[[nodiscard]] std::uint64_t allocation_count();

}  // namespace grapevine
