#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// What must be known about a TOML text before its parser gets it.
namespace grapevine {

/// Parts of one dotted key or table name in TOML. The parser recurses for each.
/// At the limit: refused.
inline constexpr std::size_t kTomlKeyPartsMax = 32;

enum class TomlPart : std::uint8_t {
    code,
    comment,
    basic,    ///< In a string between double quotes, where escapes work and blanks are kept.
    escaped,  ///< Directly behind a backslash in such a string.
    literal,  ///< Any other part of a string.
};

/// One for each byte. They are right up to the first error in the text.
[[nodiscard]] std::vector<TomlPart> toml_parts(std::string_view text);

struct TomlFault {
    std::size_t line = 0;
    std::string message;
};

/// The first key that has more than kTomlKeyPartsMax parts.
[[nodiscard]] std::optional<TomlFault> overlong_toml_key(std::string_view text);

}  // namespace grapevine
