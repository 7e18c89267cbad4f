#pragma once

#include <cstddef>
#include <cstdint>
#include <fmt/core.h>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/checksum.hpp"
#include "base/text.hpp"
#include "control/state.hpp"

// Consul stores a number with each key. A cell of the shared map has no room for it, so it is the
// value of another key: "VERSION FLAGS". It counts only while the key has that version. So every
// other write resets it.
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

[[nodiscard]] inline std::string flags_value_of(Stamp version, std::uint64_t flags) {
    return fmt::format("{} {}", version_text(version), flags);
}

/// Of a key with this version, from the value of its `flags_key_of`.
[[nodiscard]] inline std::uint64_t flags_in(std::string_view value, Stamp version) {
    const std::string mark = version_text(version) + ' ';
    if (!value.starts_with(mark)) return 0;
    return parse_number<std::uint64_t>(value.substr(mark.size())).value_or(0);
}

}  // namespace grapevine::control
