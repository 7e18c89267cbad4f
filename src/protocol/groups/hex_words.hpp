#pragma once

#include <algorithm>
#include <string_view>

#include "base/text.hpp"

namespace grapevine::protocol {

/// Reads the next word of `text` as a hexadecimal number. Returns 0 for any other word.
template <typename Number>
Number pop_hex(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return parse_number<Number>(word, 16).value_or(0);
}

}  // namespace grapevine::protocol
