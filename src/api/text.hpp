#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/limits.hpp"
#include "base/error.hpp"
#include "base/text/buffer.hpp"
#include "client/cursor.hpp"

// Reads request lines and headers, strictly: refuses text that two readers could understand
// differently.
namespace grapevine::api {

/// Refuses a value that is not one of `known`, and names the nearest one. None known: all are.
[[nodiscard]] Outcome<void> check_choice(std::string_view field, std::string_view value,
                                         std::span<const std::string_view> known);
/// Refuses more than `bytes_max`.
[[nodiscard]] Outcome<void> check_size(std::string_view field, std::size_t bytes,
                                       std::size_t bytes_max);

/// Well-formed UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing above U+10FFFF.
[[nodiscard]] bool is_utf8(std::string_view text);

/// Replaces every ill-formed byte by U+FFFD, to show names that come from other members.
[[nodiscard]] std::string to_utf8(std::string_view text);

/// Has a byte below 0x20, or 0x7f.
[[nodiscard]] bool has_control_character(std::string_view text);

enum class Plus : std::uint8_t {
    is_plus,   ///< In paths.
    is_space,  ///< In queries, as forms write it.
};

/// plain: control characters and ill-formed UTF-8 are refused. any: the first stay, and the second
/// is replaced as by `to_utf8`.
enum class Letters : std::uint8_t { plain, any };

/// Decodes percent-encoding. Refuses incomplete escapes.
[[nodiscard]] Outcome<std::string> percent_decode(std::string_view text, Plus plus,
                                                  std::string_view field,
                                                  Letters letters = Letters::plain);

struct Target {
    std::vector<std::string> segments;  ///< Decoded; "/v1/a" is two.
    std::vector<std::pair<std::string, std::string>> query;
};

/// Parses a target in origin form ("/path?query", RFC 9112 section 3.2.1). Refuses a fragment, the
/// absolute form, a missing leading slash, and more than `bytes_max` bytes. A key without "="
/// has the value "". Empty segments stay: they match no route.
[[nodiscard]] Outcome<Target> parse_target(std::string_view target,
                                           Letters in_values = Letters::plain,
                                           std::size_t bytes_max = kTargetBytesMax);

/// Decimal digits only; no sign, and no leading zero except in "0".
[[nodiscard]] std::optional<std::uint64_t> parse_whole(std::string_view text);

/// The elements of a comma-separated header value (RFC 9110, section 5.6.1), without blanks and
/// empty elements.
[[nodiscard]] std::vector<std::string_view> split_list(std::string_view value);

/// The media type of a content-type or accept element: lower case, without parameters.
[[nodiscard]] std::string media_type(std::string_view value);

using client::Cursor;
using client::parse_cursor;

}  // namespace grapevine::api
