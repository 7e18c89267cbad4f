#pragma once

#include <boost/url/encode.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/text.hpp"

namespace grapevine {

/// All but unreserved letters (RFC 3986, section 2.3) become %XX.
[[nodiscard]] inline std::string percent_encoded(std::string_view text) {
    return boost::urls::encode(text, boost::urls::unreserved_chars);
}

/// Decodes a part of a URL as curl does: a '%' without two hexadecimal digits stands for itself.
/// Boost.URL refuses such a text, and its decoder is in a library that the browser's build lacks.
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
