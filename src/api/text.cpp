#include "api/text.hpp"

#include <algorithm>
#include <array>
#include <boost/url/pct_string_view.hpp>
#include <fmt/format.h>

#include "api/limits.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/has_only.hpp"

namespace grapevine::api {
namespace {

/// How many bytes the well-formed sequence at the start of `text` has; 0 if there is none. The
/// bounds of the second byte are table 3-7 of the Unicode standard.
std::size_t sequence_bytes(std::string_view text) {
    const auto byte = [&](std::size_t index) { return static_cast<std::uint8_t>(text[index]); };
    const std::uint8_t first = byte(0);
    if (first < 0x80) return 1;
    std::size_t count = 0;
    std::uint8_t low = 0x80;
    std::uint8_t high = 0xbf;
    if (first >= 0xc2 && first <= 0xdf) {
        count = 2;
    } else if (first >= 0xe0 && first <= 0xef) {
        count = 3;
        if (first == 0xe0) low = 0xa0;
        if (first == 0xed) high = 0x9f;
    } else if (first >= 0xf0 && first <= 0xf4) {
        count = 4;
        if (first == 0xf0) low = 0x90;
        if (first == 0xf4) high = 0x8f;
    } else {
        return 0;
    }
    if (text.size() < count || byte(1) < low || byte(1) > high) return 0;
    for (std::size_t index = 2; index < count; ++index) {
        if (byte(index) < 0x80 || byte(index) > 0xbf) return 0;
    }
    return count;
}

/// Where the first % without two hexadecimal digits is, in a text that has one.
std::size_t find_bad_escape(std::string_view text) {
    std::size_t index = text.find('%');
    while (boost::urls::make_pct_string_view(text.substr(index, 3)))
        index = text.find('%', index + 1);
    return index;
}

Outcome<void> parse_query(std::string_view text, Letters in_values, Target& target) {
    while (!text.empty()) {
        const std::string_view pair = text.substr(0, text.find('&'));
        text.remove_prefix(std::min(text.size(), pair.size() + 1));
        if (pair.empty()) continue;
        const std::size_t equals = std::min(pair.find('='), pair.size());
        std::string key = GV_TRY(percent_decode(pair.substr(0, equals), Plus::is_space, "query"));
        const std::string_view raw = pair.substr(std::min(pair.size(), equals + 1));
        std::string value = GV_TRY(percent_decode(raw, Plus::is_space, key, in_values));
        target.query.emplace_back(std::move(key), std::move(value));
    }
    return {};
}

}  // namespace

Outcome<void> check_choice(std::string_view field, std::string_view value,
                           std::span<const std::string_view> known) {
    if (known.empty() || std::ranges::find(known, value) != known.end()) return {};
    const std::string_view shown = value.substr(0, kNearestNameBytesMax);
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not one of the values", shown),
                  nearest_cure(value, known), field);
}

Outcome<void> check_size(std::string_view field, std::size_t bytes, std::size_t bytes_max) {
    if (bytes <= bytes_max) return {};
    return refuse(Refusal::Code::over_limit, fmt::format("has {} bytes", bytes),
                  fmt::format("use at most {}", bytes_max), field);
}

bool is_utf8(std::string_view text) {
    if (has_only(text, [](std::uint8_t byte) { return byte < 0x80; })) return true;
    while (!text.empty()) {
        const std::size_t count = sequence_bytes(text);
        if (count == 0) return false;
        text.remove_prefix(count);
    }
    return true;
}

std::string to_utf8(std::string_view text) {
    std::string clean;
    clean.reserve(text.size());
    while (!text.empty()) {
        const std::size_t count = sequence_bytes(text);
        clean += count == 0 ? std::string_view("\xef\xbf\xbd") : text.substr(0, count);
        text.remove_prefix(std::max<std::size_t>(1, count));
    }
    return clean;
}

bool has_control_character(std::string_view text) {
    return std::ranges::any_of(
        text, [](char letter) { return (letter >= 0 && letter < 0x20) || letter == 0x7f; });
}

Outcome<std::string> percent_decode(std::string_view text, Plus plus, std::string_view field,
                                    Letters letters) {
    const auto encoded = boost::urls::make_pct_string_view(text);
    if (!encoded) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("a % without two hexadecimal digits at byte {}", find_bad_escape(text)),
            "write a literal % as %25", field);
    }
    boost::urls::encoding_opts options;
    options.space_as_plus = plus == Plus::is_space;
    std::string decoded = encoded->decode(options);
    if (letters == Letters::any) return to_utf8(decoded);
    if (!is_utf8(decoded)) {
        return refuse(Refusal::Code::invalid, "not valid UTF-8",
                      "encode text as UTF-8, then percent-encode it", field);
    }
    if (has_control_character(decoded)) {
        return refuse(Refusal::Code::invalid, "has a control character",
                      "remove the control character", field);
    }
    return decoded;
}

Outcome<Target> parse_target(std::string_view text, Letters in_values, std::size_t bytes_max) {
    GV_TRY_VOID(check_size("target", text.size(), bytes_max));
    if (!text.starts_with('/')) {
        return refuse(Refusal::Code::invalid, "the request target is not an absolute path",
                      "begin it with a slash: /v1/info", "target");
    }
    if (text.find('#') != std::string_view::npos) {
        return refuse(Refusal::Code::invalid, "the request target has a fragment",
                      "write a literal # as %23", "target");
    }
    Target target;
    const std::size_t question = std::min(text.find('?'), text.size());
    std::string_view path = text.substr(1, question - 1);
    for (;;) {
        const std::string_view segment = path.substr(0, path.find('/'));
        target.segments.push_back(GV_TRY(percent_decode(segment, Plus::is_plus, "path")));
        if (segment.size() == path.size()) break;
        path.remove_prefix(segment.size() + 1);
    }
    GV_TRY_VOID(parse_query(text.substr(std::min(text.size(), question + 1)), in_values, target));
    return target;
}

std::optional<std::uint64_t> parse_whole(std::string_view text) {
    if (text.size() > 1 && text.front() == '0') return std::nullopt;
    return parse_number<std::uint64_t>(text);
}

std::vector<std::string_view> split_list(std::string_view value) {
    std::vector<std::string_view> elements;
    while (!value.empty()) {
        const std::string_view element = value.substr(0, value.find(','));
        value.remove_prefix(std::min(value.size(), element.size() + 1));
        if (const std::string_view trimmed = trim(element); !trimmed.empty()) {
            elements.push_back(trimmed);
        }
    }
    return elements;
}

std::string media_type(std::string_view value) {
    return to_lower(trim(value.substr(0, value.find(';'))));
}

}  // namespace grapevine::api
