#include "render/formats/escape.hpp"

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

std::string quoting_cure(Format format) {
    if (format == Format::shell) {
        return "put the tag between double quotes. They do not protect it in single quotes, "
               "backticks, arithmetic, ${...} or a here-document, nor behind $NAME: there, use a "
               "variable that you set with NAME=\"{{tag}}\"";
    }
    if (format == Format::nginx)
        return "put the whole argument between double quotes, and write a $name before it as "
               "${name}";
    if (format == Format::haproxy) {
        return "put the tag between double quotes, in an argument that has no '%', '(' or $NAME "
               "before it";
    }
    if (format == Format::properties) return "remove the backslash before the tag, or double it";
    return "put the whole text between double quotes, on one line";
}

}  // namespace

bool is_plain_word(std::string_view value) {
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

Outcome<std::string> escaped(std::string_view value, Format format) {
    if (GV_NAIVE(skip_escaping)) return std::string(value);
    if (format == Format::text) return with_backslashes(value, "");
    if (format == Format::properties) return with_unicode_escapes(value, "\\=:#! ", is_not_ascii);
    if (is_plain_word(value)) return std::string(value);
    if (format == Format::words) {
        return refuse(Refusal::Code::invalid, "is not one plain word",
                      "correct the value: letters, digits and _.:/+-");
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

Outcome<Places> places_of(std::string_view text, Format format) {
    switch (format) {
        case Format::text:
        case Format::words:
            break;
        case Format::properties:
            return properties_places(text);
        case Format::shell:
            return shell_places(text);
        case Format::nginx:
            return nginx_places(text);
        case Format::haproxy:
            return haproxy_places(text);
        case Format::json:
            return json_places(text);
        case Format::yaml:
            return yaml_places(text);
        case Format::toml:
            return toml_places(text);
    }
    return Places(text.size(), Place::quoted);
}

Outcome<void> check_place(std::string_view value, Format format, Place place) {
    if (GV_NAIVE(skip_escaping) || place == Place::quoted) return {};
    if (place == Place::syntax && format == Format::haproxy && value.empty()) {
        return refuse(Refusal::Code::invalid, "is empty, and HAProxy would end the line there",
                      "set it, or put a section of that name around the argument");
    }
    if (place == Place::syntax)
        return refuse(Refusal::Code::invalid, "would be syntax here", quoting_cure(format));
    if (place != Place::log_format && !is_plain_word(value))
        return refuse(Refusal::Code::invalid, "is not one plain word", quoting_cure(format));
    if (!value.contains('%')) return {};
    return refuse(Refusal::Code::invalid, "has a '%', which HAProxy may evaluate in this directive",
                  "correct the value");
}

Outcome<void> check_syntax(std::string_view text, Format format) {
    if (format == Format::json) return check_json(text);
    if (format == Format::yaml) return check_yaml(text);
    if (format == Format::toml) return check_toml(text);
    return {};
}

}  // namespace grapevine::render
