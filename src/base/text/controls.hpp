#pragma once

#include <string>
#include <string_view>

namespace grapevine {

/// `text` for a terminal or a log, apart from the bytes below 0x20, which callers write in their
/// own ways. Other control characters, and those that change the direction of a text or break its
/// line, become \uXXXX. So do bytes that are not UTF-8, as \ufffd. JSON stays JSON with the same
/// values.
[[nodiscard]] std::string with_visible_controls(std::string_view text);

}  // namespace grapevine
