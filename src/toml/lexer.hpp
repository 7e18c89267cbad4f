#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

// Tells in which kind of string a byte of TOML lies, which toml++ does not. Private to
// `parse_toml`, and to the renderer, which escapes by it.
namespace grapevine {

enum class TomlPart : std::uint8_t {
    code,
    comment,
    basic,    ///< In a string between double quotes, where escapes work and blanks are kept.
    escaped,  ///< Directly behind a backslash in such a string.
    literal,  ///< Any other part of a string.
};

/// One for each byte. They are right up to the first error in the text.
[[nodiscard]] std::vector<TomlPart> toml_parts(std::string_view text);

}  // namespace grapevine
