#include "render/escape.hpp"

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <fmt/core.h>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "render/mutant.hpp"
#include "render/values.hpp"

namespace grapevine::render {
namespace {

namespace utf = boost::locale::utf;

bool is_word(std::string_view value) {
    if (value.starts_with('[')) return Endpoint::parse(value).has_value();
    // In YAML these two begin a table and a list.
    if (value.empty() || value == "-" || (value.ends_with(':') && !value.ends_with("::"))) {
        return false;
    }
    return std::ranges::all_of(value, [](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
               (letter >= '0' && letter <= '9') || std::string_view("_.:/+-").contains(letter);
    });
}

Outcome<std::string> with_backslashes(std::string_view value, std::string_view special) {
    if (!is_plain(value)) {
        return refuse(Refusal::Code::invalid, "has a line break or another control character",
                      "correct the value; three braces insert it unchecked");
    }
    std::string text;
    for (const char letter : value) {
        if (special.contains(letter)) text += '\\';
        text += letter;
    }
    return text;
}

/// Controls, and what YAML forbids or reads as a line break.
bool is_unprintable(utf::code_point point) {
    return point < 0x20 || (point >= 0x7f && point < 0xa0) || point == 0x2028 || point == 0x2029 ||
           point == 0xfeff || point == 0xfffe || point == 0xffff;
}

/// Java reads properties as ISO 8859-1.
bool is_not_ascii(utf::code_point point) {
    return point < 0x20 || point >= 0x7f;
}

Outcome<std::string> with_unicode_escapes(std::string_view value, std::string_view special,
                                          bool (*needs_number)(utf::code_point)) {
    std::string text;
    for (auto next = value.begin(); next != value.end();) {
        const auto begin = next;
        const utf::code_point point = utf::utf_traits<char>::decode(next, value.end());
        if (!utf::is_valid_codepoint(point))
            return refuse(Refusal::Code::invalid, "is not UTF-8", "correct the value");
        if (needs_number(point)) {
            std::array<std::uint16_t, 2> units{};
            const auto end = utf::utf_traits<std::uint16_t>::encode(point, units.begin());
            for (auto unit = units.begin(); unit != end; ++unit) {
                text += fmt::format("\\u{:04x}", *unit);
            }
            continue;
        }
        if (special.contains(*begin)) text += '\\';
        text.append(begin, next);
    }
    return text;
}

}  // namespace

void Quotes::pass(std::string_view text) {
    for (const char letter : text) {
        if (std::exchange(is_escaped_, false)) continue;
        if (letter == '\n' || letter == quote_) {
            quote_ = 0;
        } else if (letter == '\\') {
            is_escaped_ = quote_ != '\'';
        } else if (quote_ == 0 && (letter == '"' || letter == '\'')) {
            quote_ = letter;
        }
    }
}

Outcome<std::string> escaped(std::string_view value, Format format, const Quotes& quotes) {
    if (GV_NAIVE(skip_escaping)) return std::string(value);
    if (format == Format::text) return with_backslashes(value, "");
    if (format == Format::properties) return with_unicode_escapes(value, "\\=:#! ", is_not_ascii);
    if (is_word(value)) return std::string(value);
    if (format == Format::words) {
        return refuse(Refusal::Code::invalid, "is not one plain word",
                      "correct the value: letters, digits and _.:/+-");
    }
    if (!quotes.is_open()) {
        return refuse(Refusal::Code::invalid, "is not one plain word",
                      "put the tag between double quotes");
    }
    if (format == Format::shell) return with_backslashes(value, "\\\"$`");
    if (format == Format::haproxy) return with_backslashes(value, "\\\"$");
    if (format != Format::nginx) return with_unicode_escapes(value, "\\\"", is_unprintable);
    if (value.contains('$')) {
        return refuse(Refusal::Code::invalid, "has a '$', for which nginx has no escape",
                      "correct the value");
    }
    return with_backslashes(value, "\\\"");
}

}  // namespace grapevine::render
