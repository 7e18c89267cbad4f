#include <algorithm>
#include <array>

#include "base/text.hpp"
#include "render/formats/places.hpp"

namespace grapevine::render {
namespace {

bool is_name_letter(char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9') || letter == '_';
}

/// Behind the variable whose '$' is at `at`: $name or ${name}. It never includes a quote.
std::size_t end_of_variable(std::string_view text, std::size_t at) {
    if (text.substr(++at).starts_with('{')) {
        at = std::min(text.find_first_of("}\"'\\; \t\n", at), text.size());
        return text.substr(at).starts_with('}') ? at + 1 : at;
    }
    while (at < text.size() && (is_name_letter(text[at]) || text[at] == kEmptyPlaceholder)) ++at;
    return at;
}

/// HAProxy has no escape for '%' that works in all directives, so it is allowed only in these,
/// which take no log format.
constexpr auto kPlainDirectives = std::to_array<std::string_view>(
    {"acl", "bind", "description", "presetenv", "setenv", "stats", "user"});

/// HAProxy removes the quotes first, and then parses some words again: as a log format, or as a
/// function with arguments.
class HaproxyWord {
public:
    explicit HaproxyWord(bool is_format) : is_format_(is_format) {}

    void pass(char letter) {
        if (letter == kEmptyPlaceholder) return;
        has_content_ = true;
        if (letter == '%' && is_format_) has_expression_ = true;
        if (letter == '(' && (open_ > 0 || (is_behind_name_ && !has_blank_))) ++open_;
        if (letter == ')' && open_ > 0) --open_;
        has_blank_ |= letter == ' ';
        is_behind_name_ = is_name_letter(letter);
    }
    [[nodiscard]] bool has_content() const { return has_content_; }
    [[nodiscard]] Place place_in_quotes() const {
        if (has_expression_ || open_ > 0) return Place::bare;
        return is_format_ ? Place::log_format : Place::quoted;
    }

private:
    bool is_format_;
    bool has_expression_ = false;
    bool has_content_ = false;
    bool has_blank_ = false;
    bool is_behind_name_ = false;
    std::size_t open_ = 0;
};

/// Section 2.2 of HAProxy's configuration manual.
void add_haproxy_line(std::string_view line, Places& places) {
    const std::size_t start = places.size();
    places.resize(start + line.size(), Place::bare);
    const std::string_view words = trim(line);
    const bool is_format =
        std::ranges::count(kPlainDirectives, words.substr(0, words.find_first_of(kBlanks))) == 0;
    HaproxyWord word(is_format);
    std::size_t word_start = 0;
    const auto end_word = [&](std::size_t at) {
        for (; word_start < at; ++word_start) {
            if (!word.has_content()) places[start + word_start] = Place::syntax;
        }
        word = HaproxyWord(is_format);
    };
    char quote = 0;
    for (std::size_t at = 0; at < line.size(); ++at) {
        const char letter = line[at];
        if (letter == '\\' && quote != '\'' && at + 1 < line.size()) {
            places[start + ++at] = Place::syntax;
            word.pass(line[at] == 'x' ? '%' : line[at]);  // \x25 is one.
        } else if (letter == '#' && quote == 0) {
            end_word(at);
            for (; at < line.size(); ++at) places[start + at] = Place::quoted;
            return;
        } else if (letter == quote || (quote == 0 && (letter == '"' || letter == '\''))) {
            quote = quote == 0 ? letter : '\0';
        } else if (letter == '$' && quote == '"') {
            word.pass(letter);
            at = end_of_variable(line, at) - 1;
        } else if (quote == 0 && kBlanksAndLineEnds.contains(letter)) {
            end_word(at);
        } else {
            if (quote == '"') places[start + at] = word.place_in_quotes();
            word.pass(letter);
        }
    }
    end_word(line.size());
}

}  // namespace

Places haproxy_places(std::string_view text) {
    Places places;
    while (places.size() < text.size()) {
        const std::string_view rest = text.substr(places.size());
        add_haproxy_line(rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1), places);
    }
    return places;
}

/// In nginx, quotes and '#' count only at the start of an argument.
Places nginx_places(std::string_view text) {
    Places places(text.size(), Place::bare);
    bool is_start = true;
    char quote = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char letter = text[at];
        if (letter == '\\' && at + 1 < text.size()) {
            places[++at] = Place::syntax;
            is_start = false;
        } else if (letter == '$') {
            at = end_of_variable(text, at) - 1;
            is_start = false;
        } else if (quote != 0) {
            if (quote == '"') places[at] = Place::quoted;
            is_start = letter == quote;
            if (is_start) quote = 0;
        } else if (is_start && letter == '#') {
            for (; at < text.size() && text[at] != '\n'; ++at) places[at] = Place::quoted;
        } else if (is_start && (letter == '"' || letter == '\'')) {
            quote = letter;
        } else {
            is_start =
                std::string_view(" \t\r\n;{").contains(letter) || (is_start && letter == '}');
        }
    }
    return places;
}

}  // namespace grapevine::render
