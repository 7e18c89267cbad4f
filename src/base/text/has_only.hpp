#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace grapevine {

/// As std::all_of over the bytes, but many times faster for long texts if `is_good` has no branch.
[[nodiscard]] bool has_only(std::string_view text, auto is_good) {
    // With -O2, g++ uses vector instructions only in loops of a fixed length.
    constexpr std::size_t kBlockBytes = 16;
    for (; text.size() >= kBlockBytes; text.remove_prefix(kBlockBytes)) {
        std::uint8_t has_bad = 0;
        for (std::size_t index = 0; index < kBlockBytes; ++index)
            has_bad |= static_cast<std::uint8_t>(!is_good(static_cast<std::uint8_t>(text[index])));
        if (has_bad != 0) return false;
    }
    return std::ranges::all_of(text,
                               [&](char each) { return is_good(static_cast<std::uint8_t>(each)); });
}

}  // namespace grapevine
