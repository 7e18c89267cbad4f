#include "base/text/encoding.hpp"

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <fmt/core.h>
#include <string>

namespace grapevine {
namespace {

/// As iconv names it; empty for other texts. Without a mark, the zero bytes of a first character
/// from ASCII show the encoding (RFC 4627, section 3).
std::string_view wide_encoding_of(std::string_view bytes) {
    std::string shape(bytes.substr(0, 4));
    std::ranges::replace_if(shape, [](char byte) { return byte >= '\t' && byte <= '~'; }, 'a');
    std::ranges::replace(shape, '\0', '-');
    if (shape == "\xff\xfe--" || shape == "a---") return "UTF-32LE";
    if (shape == "--\xfe\xff" || shape == "---a") return "UTF-32BE";
    if (shape.starts_with("\xff\xfe") || shape == "a-a-") return "UTF-16LE";
    if (shape.starts_with("\xfe\xff") || shape == "-a-a") return "UTF-16BE";
    return {};
}

std::string conversion_from(std::string_view encoding) {
    return fmt::format("save it as UTF-8, or convert it with: iconv -f {} -t UTF-8", encoding);
}

}  // namespace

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

Outcome<std::string_view> decode_text(std::string_view bytes, std::string_view origin,
                                      Encoding encoding) {
    if (const std::string_view wide = wide_encoding_of(bytes); !wide.empty()) {
        return refuse(Refusal::Code::invalid, fmt::format("{} is encoded in {}", origin, wide),
                      conversion_from(wide));
    }
    const std::string_view text = without_byte_order_mark(bytes);
    const std::size_t valid = encoding == Encoding::utf8 ? utf8_prefix_bytes(text) : text.size();
    if (valid == text.size()) return text;
    const auto line = std::ranges::count(text.substr(0, valid), '\n') + 1;
    // The usual cause: an editor of Windows has saved it as "ANSI".
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} is not UTF-8: it has the byte {:#04x}{}", origin,
                              static_cast<std::uint8_t>(text[valid]),
                              text.contains('\n') ? fmt::format(" in line {}", line) : ""),
                  conversion_from("WINDOWS-1252"));
}

}  // namespace grapevine
