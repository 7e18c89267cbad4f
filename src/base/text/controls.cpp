#include "base/text/controls.hpp"

#include <boost/locale/utf.hpp>
#include <fmt/core.h>

namespace grapevine {
namespace {

/// The category Cc, the property Bidi_Control, and the separators of lines and paragraphs.
bool is_wide_control(char32_t point) {
    return (point >= 0x7f && point <= 0x9f) || point == 0x61c || point == 0x200e ||
           point == 0x200f || (point >= 0x2028 && point <= 0x202e) ||
           (point >= 0x2066 && point <= 0x2069);
}

}  // namespace

std::string with_visible_controls(std::string_view text) {
    namespace utf = boost::locale::utf;
    std::string shown;
    for (auto next = text.begin(); next != text.end();) {
        const auto begin = next;
        const utf::code_point point = utf::utf_traits<char>::decode(next, text.end());
        if (!utf::is_valid_codepoint(point)) {
            // The decoder may have taken the first byte of the next character too.
            next = begin + 1;
            shown += "\\ufffd";
        } else if (is_wide_control(point)) {
            shown += fmt::format("\\u{:04x}", point);
        } else {
            shown.append(begin, next);
        }
    }
    return shown;
}

}  // namespace grapevine
