#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/error.hpp"

// What the reader of each format makes of a byte. Each function gets a whole file, in which each
// value that is no plain word is one kPlaceholder, and returns a place for each byte. So no value
// can change the place of another. Where a function is in doubt, the place is `bare`.
namespace grapevine::render {

enum class Place : std::uint8_t {
    bare,    ///< Only a plain word stays a value here.
    quoted,  ///< The escapes of the format work here, or it is a comment.
    /// As `quoted`, but HAProxy may read the text as a log format, in which '%' is syntax.
    log_format,
    syntax,  ///< Not even a plain word is a value here.
    unread,  ///< As `bare`: the reader has given up, at the first byte that has this place.
};
using Places = std::vector<Place>;

/// Part of a name in each format, so that it shows when a value would continue a variable's name.
inline constexpr char kPlaceholder = '_';
/// Stands for an empty value in a file of HAProxy, for which an empty argument ends the line.
inline constexpr char kEmptyPlaceholder = '\0';

/// For dash and bash alike.
Places shell_places(std::string_view text);
Places nginx_places(std::string_view text);
Places haproxy_places(std::string_view text);
Places properties_places(std::string_view text);
Places json_places(std::string_view text);
Places toml_places(std::string_view text);
/// Refuses as `check_yaml` does if the text has no tokens.
Outcome<Places> yaml_places(std::string_view text);

// Whether the whole text parses. Refusals begin with its line.

/// May have comments, and further values on lines of their own.
Outcome<void> check_json(std::string_view text);
Outcome<void> check_toml(std::string_view text);
Outcome<void> check_yaml(std::string_view text);

}  // namespace grapevine::render
