#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <toml++/toml.h>

namespace grapevine {

/// Parts of one dotted key or table name in TOML. The parser recurses for each.
/// At the limit: refused.
inline constexpr std::size_t kTomlKeyPartsMax = 32;

struct TomlFault {
    std::size_t line = 0;    ///< From 1.
    std::size_t column = 0;  ///< From 1.
    std::string message;
    std::string cure;
};

/// The table in `text`, or its first fault. The nodes name `path` as their source.
[[nodiscard]] std::expected<toml::table, TomlFault> parse_toml(std::string_view text,
                                                               std::string_view path = {});

}  // namespace grapevine
