#pragma once

#include <cstddef>
#include <string>

namespace grapevine {

/// Empties a buffer that is used again. A stream that waits must not keep the room of a large item.
inline void release_if_large(std::string& text) {
    constexpr std::size_t kKeptBytesMax = 4096;
    text.clear();
    if (text.capacity() > kKeptBytesMax) text.shrink_to_fit();
}

}  // namespace grapevine
