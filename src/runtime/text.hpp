#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string>
#include <string_view>

namespace grapevine::runtime {

/// A JSON string with its quotes (RFC 8259, section 7): for short objects that are written without
/// a library.
std::string json_string(std::string_view text);

/// A whole number without any other letters; empty if the text is invalid or out of range.
template <std::integral T>
std::optional<T> parse_whole(std::string_view text) {
    T value{};
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
    const bool is_whole = failure == std::errc() && end == text.data() + text.size();
    return is_whole ? std::optional(value) : std::nullopt;
}

/// ASCII letters only, whatever the locale.
std::string in_lower_case(std::string_view text);

}  // namespace grapevine::runtime
