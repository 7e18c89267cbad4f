#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "render/formats/places.hpp"

// Values come from other hosts. In a file they must stay values, and never become its syntax.
namespace grapevine::render {

enum class Format : std::uint8_t {
    text,
    words,
    properties,
    shell,
    nginx,
    haproxy,
    json,
    yaml,
    toml
};
inline constexpr std::array<std::string_view, 9> kFormatNames = {
    "text", "words", "properties", "shell", "nginx", "haproxy", "json", "yaml", "toml"};

/// Letters, digits and `_.:/+-`, or an IPv6 endpoint. Formats with quotes need none for it.
bool is_plain_word(std::string_view value);

/// `value` as the format writes it between double quotes. Refuses what the format cannot express.
Outcome<std::string> escaped(std::string_view value, Format format);

/// See places.hpp.
Outcome<Places> places_of(std::string_view text, Format format);

/// Whether `value` stays a value at this place.
Outcome<void> check_place(std::string_view value, Format format, Place place);

/// Whether a file parses, for the formats of which we have a parser.
Outcome<void> check_syntax(std::string_view text, Format format);

}  // namespace grapevine::render
