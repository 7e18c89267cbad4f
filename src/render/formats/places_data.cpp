#include <algorithm>
#include <boost/json/stream_parser.hpp>
#include <cstdlib>
#include <fmt/core.h>
#include <yaml.h>

#include "base/text.hpp"
#include "render/formats/places.hpp"
#include "render/limits.hpp"
#include "toml/lexer.hpp"
#include "toml/parse.hpp"

namespace grapevine::render {
namespace {

std::unexpected<Refusal> unreadable(std::size_t line, std::string_view format,
                                    std::string_view why) {
    return refuse(Refusal::Code::invalid,
                  fmt::format("line {} of the result is not {}: {}", line, format, why),
                  "correct the template, in which a tag for a text needs double quotes; 'grapevine "
                  "render FILE' prints the result unchecked");
}

std::size_t line_at(std::string_view text, std::size_t offset) {
    return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, offset), '\n'));
}

void mark_range(Places& places, std::size_t begin, std::size_t end, Place place) {
    for (std::size_t at = begin; at < std::min(end, places.size()); ++at) places[at] = place;
}

/// A parser of libyaml. It yields either tokens or events.
class YamlReader {
public:
    explicit YamlReader(std::string_view text) : text_(text) {
        // Like any other allocation that fails, this one ends the program.
        if (yaml_parser_initialize(&parser_) == 0) std::abort();
        yaml_parser_set_input_string(
            &parser_, reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data()),
            text.size());
        yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    }
    YamlReader(const YamlReader&) = delete;
    YamlReader& operator=(const YamlReader&) = delete;
    ~YamlReader() { yaml_parser_delete(&parser_); }

    struct Token {
        yaml_token_type_t type = YAML_NO_TOKEN;
        std::size_t begin = 0;  ///< In bytes.
        std::size_t end = 0;
    };

    Outcome<Token> next_token() {
        yaml_token_t token;
        if (yaml_parser_scan(&parser_, &token) == 0) return failure();
        const Token found{token.type, offset_of(token.start_mark), offset_of(token.end_mark)};
        yaml_token_delete(&token);
        return found;
    }

    /// False at the end.
    Outcome<bool> next_event() {
        yaml_event_t event;
        if (yaml_parser_parse(&parser_, &event) == 0) return failure();
        const bool is_last = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
        return !is_last;
    }

private:
    [[nodiscard]] std::unexpected<Refusal> failure() const {
        const std::size_t line = parser_.error == YAML_READER_ERROR
                                     ? line_at(text_, parser_.problem_offset)
                                     : parser_.problem_mark.line + 1;
        return unreadable(line, "YAML", parser_.problem != nullptr ? parser_.problem : "too large");
    }

    /// A mark counts characters. Marks are nearly in order, so this walks from the last one.
    std::size_t offset_of(const yaml_mark_t& mark) {
        const auto is_inside = [&] {
            return offset_ < text_.size() && (text_[offset_] & 0xc0) == 0x80;
        };
        for (; index_ < mark.index && offset_ < text_.size(); ++index_) {
            for (++offset_; is_inside();) ++offset_;
        }
        for (; index_ > mark.index; --index_) {
            for (--offset_; is_inside();) --offset_;
        }
        return offset_;
    }

    std::string_view text_;
    yaml_parser_t parser_{};
    std::size_t index_ = 0;
    std::size_t offset_ = 0;
};

/// `begin` and `end` include the quotes. YAML removes the blanks around each line break in there,
/// also those of a value.
void mark_yaml_quotes(std::string_view text, std::size_t begin, std::size_t end, Places& places) {
    for (std::size_t at = begin + 1; at + 1 < end; ++at) {
        if (text[at] == '\\') {
            places[++at] = Place::syntax;
        } else if (text[at] == kPlaceholder) {
            const bool is_at_edge = text[text.find_last_not_of(" \t", at - 1)] == '\n' ||
                                    text[text.find_first_not_of(" \t\r", at + 1)] == '\n';
            if (!is_at_edge) places[at] = Place::quoted;
        }
    }
}

/// libyaml would not count it in its marks.
std::size_t byte_order_mark_of(std::string_view text) {
    return text.starts_with("\xEF\xBB\xBF") ? 3 : 0;
}

}  // namespace

Places properties_places(std::string_view text) {
    Places places(text.size(), Place::quoted);
    for (std::size_t at = 0; at + 1 < text.size(); ++at) {
        if (text[at] == '\\') places[++at] = Place::syntax;
    }
    return places;
}

Places json_places(std::string_view text) {
    Places places(text.size(), Place::bare);
    bool is_in_string = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const std::string_view two = text.substr(at, 2);
        if (text[at] == '"') {
            is_in_string = !is_in_string;
        } else if (is_in_string) {
            places[at] = Place::quoted;
            if (text[at] == '\\' && two.size() == 2) places[++at] = Place::syntax;
        } else if (two == "//" || two == "/*") {
            const std::string_view closing = two == "//" ? "\n" : "*/";
            const std::size_t end = std::min(text.find(closing, at + 2), text.size());
            mark_range(places, at, at + 2, Place::syntax);
            if (two == "//") mark_range(places, at + 2, end, Place::quoted);
            at = end + closing.size() - 1;
        }
    }
    return places;
}

Places toml_places(std::string_view text) {
    Places places;
    places.reserve(text.size());
    for (const TomlPart part : toml_parts(text)) {
        places.push_back(part == TomlPart::basic || part == TomlPart::comment ? Place::quoted
                         : part == TomlPart::escaped                          ? Place::syntax
                                                                              : Place::bare);
    }
    return places;
}

Outcome<Places> yaml_places(std::string_view text) {
    Places places(text.size(), Place::quoted);  // What is no token is a blank or a comment.
    const std::size_t skipped = byte_order_mark_of(text);
    YamlReader reader(text.substr(skipped));
    for (;;) {
        const YamlReader::Token token = GV_TRY(reader.next_token());
        if (token.type == YAML_STREAM_END_TOKEN) return places;
        const std::size_t begin = skipped + token.begin;
        const std::size_t end = skipped + token.end;
        const bool is_text = token.type == YAML_SCALAR_TOKEN || token.type == YAML_ALIAS_TOKEN ||
                             token.type == YAML_ANCHOR_TOKEN || token.type == YAML_TAG_TOKEN;
        mark_range(places, begin, end, is_text ? Place::bare : Place::syntax);
        if (token.type == YAML_SCALAR_TOKEN && text[begin] == '"')
            mark_yaml_quotes(text, begin, end, places);
    }
}

Outcome<void> check_json(std::string_view text) {
    boost::json::parse_options options;
    options.max_depth = kJsonResultDepthMax;
    options.allow_comments = true;
    boost::json::stream_parser parser({}, options);
    for (std::size_t at = 0;;) {
        boost::system::error_code error;
        at += parser.write_some(text.data() + at, text.size() - at, error);
        if (!error && !parser.done()) parser.finish(error);
        if (error) return unreadable(line_at(text, at), "JSON", error.message());
        if (at == text.size()) return {};
        const std::size_t last = text.find_last_not_of(kBlanks, at - 1);
        if (text[last] != '\n') return unreadable(line_at(text, at), "JSON", "extra data");
        parser.reset();
    }
}

Outcome<void> check_toml(std::string_view text) {
    if (const auto table = parse_toml(text); !table)
        return unreadable(table.error().line, "TOML", table.error().message);
    return {};
}

Outcome<void> check_yaml(std::string_view text) {
    YamlReader reader(text.substr(byte_order_mark_of(text)));
    while (GV_TRY(reader.next_event())) {
    }
    return {};
}

}  // namespace grapevine::render
