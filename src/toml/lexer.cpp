#include "toml/lexer.hpp"

#include <algorithm>
#include <string>

#include "base/text.hpp"

namespace grapevine {
namespace {

/// Marks the string that begins at `at`, and returns its end.
std::size_t mark_toml_string(std::string_view text, std::size_t at, std::vector<TomlPart>& parts) {
    const char quote = text[at];
    const std::string three(3, quote);
    const std::string_view closing =
        std::string_view(three).substr(text.substr(at).starts_with(three) ? 0 : 2);
    bool is_trimmed = false;  // A backslash at the end of a line removes the blanks behind it.
    for (at += closing.size(); at < text.size(); ++at) {
        if (text.substr(at).starts_with(closing)) {
            // Up to two quotes directly before the closing three belong to the string.
            const std::size_t end = std::min(text.find_first_not_of(quote, at), text.size());
            return closing.size() == 1 ? at + 1 : end;
        }
        parts[at] = quote == '"' && !is_trimmed ? TomlPart::basic : TomlPart::literal;
        is_trimmed = is_trimmed && kBlanksAndLineEnds.contains(text[at]);
        if (quote == '"' && text[at] == '\\' && at + 1 < text.size()) {
            parts[++at] = TomlPart::escaped;
            is_trimmed = kBlanksAndLineEnds.contains(text[at]);
        }
    }
    return at;
}

}  // namespace

std::vector<TomlPart> toml_parts(std::string_view text) {
    std::vector<TomlPart> parts(text.size(), TomlPart::code);
    for (std::size_t at = 0; at < text.size();) {
        if (text[at] == '"' || text[at] == '\'') {
            at = mark_toml_string(text, at, parts);
        } else if (text[at] == '#') {
            for (; at < text.size() && text[at] != '\n'; ++at) parts[at] = TomlPart::comment;
        } else {
            ++at;
        }
    }
    return parts;
}

}  // namespace grapevine
