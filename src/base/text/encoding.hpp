#pragma once

#include <cstddef>
#include <string_view>

#include "base/error.hpp"

// The rules for the bytes of a text that a user has saved, piped or sent.
namespace grapevine {

/// The length of the longest prefix that is well-formed UTF-8.
[[nodiscard]] std::size_t utf8_prefix_bytes(std::string_view text);

/// Removes the mark of UTF-8, which Notepad and PowerShell write.
[[nodiscard]] std::string_view without_byte_order_mark(std::string_view text);

/// The text in `bytes`, without a byte order mark. Refuses what is not UTF-8, and a zero byte. The
/// message begins with `origin`, and never repeats the text, which may be a secret.
[[nodiscard]] Outcome<std::string_view> decode_text(std::string_view bytes,
                                                    std::string_view origin);

}  // namespace grapevine
