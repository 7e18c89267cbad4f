#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/text.hpp"

namespace grapevine {

/// Decodes a part of a URL as curl does: a '%' without two hexadecimal digits stands for itself.
[[nodiscard]] inline std::string percent_decoded(std::string_view text) {
    std::string decoded;
    while (!text.empty()) {
        const auto byte = text.starts_with('%') && text.size() >= 3
                              ? parse_number<std::uint8_t>(text.substr(1, 2), 16)
                              : std::nullopt;
        decoded += byte ? static_cast<char>(*byte) : text.front();
        text.remove_prefix(byte ? 3 : 1);
    }
    return decoded;
}

}  // namespace grapevine
