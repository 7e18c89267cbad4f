#pragma once

#include <cstddef>
#include <fmt/core.h>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/checksum.hpp"

// Consul stores a number with each key. A cell of the shared map has no room for it, so it is the
// value of another key: "VERSION FLAGS". It counts only while the key has that version. So every
// other write resets it, also one of an older daemon.
namespace grapevine::control {

/// Followed by the key.
inline constexpr std::string_view kFlagsPrefix = ".grapevine/f/";
/// Followed by the hash of a key that is too long for that.
inline constexpr std::string_view kHashedFlagsPrefix = ".grapevine/F/";

[[nodiscard]] inline std::string flags_key_of(std::string_view key) {
    constexpr std::size_t kKeyBytesMax = 256;  // Of the shared map.
    if (kFlagsPrefix.size() + key.size() <= kKeyBytesMax)
        return fmt::format("{}{}", kFlagsPrefix, key);
    return fmt::format("{}{:016x}", kHashedFlagsPrefix, fnv1a(as_bytes(key)));
}

}  // namespace grapevine::control
