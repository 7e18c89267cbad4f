#include "toml/parse.hpp"

#include <fmt/core.h>
#include <optional>
#include <vector>

#include "toml/lexer.hpp"

namespace grapevine {
namespace {

/// toml++ limits the depth of values, but not that of a dotted name, which can overflow the stack.
std::optional<TomlFault> overlong_toml_key(std::string_view text) {
    const std::vector<TomlPart> parts = toml_parts(text);
    std::size_t line = 1;
    std::size_t dots = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] == '\n') ++line;
        if (parts[at] != TomlPart::code) continue;
        // A number has at most one dot, and one of these stands between it and any other.
        if (std::string_view("\n=,").contains(text[at])) dots = 0;
        if (text[at] == '.' && ++dots == kTomlKeyPartsMax) {
            return TomlFault{line, at + 1 - (text.rfind('\n', at) + 1),
                             fmt::format("a name has more than {} parts", kTomlKeyPartsMax),
                             "shorten it"};
        }
    }
    return std::nullopt;
}

}  // namespace

std::expected<toml::table, TomlFault> parse_toml(std::string_view text, std::string_view path) {
    if (const auto fault = overlong_toml_key(text)) return std::unexpected(*fault);
    try {
        return toml::parse(text, path);
    } catch (const toml::parse_error& error) {
        const toml::source_position at = error.source().begin;
        return std::unexpected(TomlFault{
            at.line, at.column, std::string(error.description()),
            "write strings in quotes: name = \"web\"; see https://toml.io for the syntax"});
    }
}

}  // namespace grapevine
