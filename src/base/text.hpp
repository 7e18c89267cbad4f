#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

// Reads text the same way in every locale.
namespace grapevine {

inline constexpr std::string_view kBlanks = " \t";
inline constexpr std::string_view kBlanksAndLineEnds = " \t\r\n";

/// Removes `blanks` from both ends.
[[nodiscard]] std::string_view trim(std::string_view text, std::string_view blanks = kBlanks);

/// Changes ASCII letters only.
[[nodiscard]] std::string to_lower(std::string_view text);

/// Reads `true`, `on`, `yes` and `1`, or `false`, `off`, `no` and `0`, in any case and between any
/// blanks, as the libraries read a flag. Returns nothing for another text.
[[nodiscard]] std::optional<bool> parse_boolean(std::string_view text);

/// Parses the whole of `text` as a number. Returns nothing if the text is empty, has any other
/// character, or is out of the range of `Number`. An integer can be given a `base`.
template <typename Number, typename... Base>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, Base... base) {
    Number value{};
    const char* const begin = text.data();
    const char* const end = begin + text.size();
    const auto [last, error] = std::from_chars(begin, end, value, base...);
    if (error != std::errc{} || last != end) return std::nullopt;
    return value;
}

}  // namespace grapevine
