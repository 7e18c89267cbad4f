#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace grapevine {

/// `number` as a size or an index. Where sizes have 32 bits, a larger number becomes the largest
/// size, so that it cannot pass a limit by wrapping around.
[[nodiscard]] constexpr std::size_t to_size(std::uint64_t number) {
    return static_cast<std::size_t>(std::min<std::uint64_t>(number, SIZE_MAX));
}

}  // namespace grapevine
