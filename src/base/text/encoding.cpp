#include "base/text/encoding.hpp"

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstdint>
#include <fmt/core.h>

namespace grapevine {

std::size_t utf8_prefix_bytes(std::string_view text) {
    namespace utf = boost::locale::utf;
    const char* const end = text.data() + text.size();
    for (const char* next = text.data(); next != end;) {
        const char* const begin = next;
        if (!utf::is_valid_codepoint(utf::utf_traits<char>::decode(next, end)))
            return static_cast<std::size_t>(begin - text.data());
    }
    return text.size();
}

std::string_view without_byte_order_mark(std::string_view text) {
    constexpr std::string_view kMark = "\xef\xbb\xbf";
    return text.substr(text.starts_with(kMark) ? kMark.size() : 0);
}

Outcome<std::string_view> decode_text(std::string_view bytes, std::string_view origin) {
    const std::string_view text = without_byte_order_mark(bytes);
    // Without its mark, ASCII in UTF-16 would pass as UTF-8 in which every other byte is zero.
    const std::size_t valid = utf8_prefix_bytes(text.substr(0, text.find('\0')));
    if (valid == text.size()) return text;
    const auto line = std::ranges::count(text.substr(0, valid), '\n') + 1;
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} is not UTF-8: it has the byte {:#04x} in line {}", origin,
                              static_cast<std::uint8_t>(text[valid]), line),
                  "save it as UTF-8");
}

}  // namespace grapevine
