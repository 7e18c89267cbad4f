#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace grapevine {

inline constexpr std::string_view kCutMark = "...";

/// Cuts `text` to at most `bytes_max` bytes, between two characters of UTF-8. What is cut ends with
/// kCutMark, so `bytes_max` is at least 3.
inline void shorten(std::string& text, std::size_t bytes_max) {
    if (text.size() <= bytes_max) return;
    std::size_t end = bytes_max - kCutMark.size();
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) --end;
    text.resize(end);
    text += kCutMark;
}

}  // namespace grapevine
