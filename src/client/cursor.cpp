#include "client/cursor.hpp"

#include <fmt/format.h>

#include "base/text.hpp"

namespace grapevine::client {

std::string to_string(const Cursor& cursor) {
    std::string text;
    append_cursor(text, cursor.life, cursor.offset);
    return text;
}

void append_cursor(std::string& text, std::string_view life, std::uint64_t offset) {
    const fmt::format_int number(offset);
    ((text += life) += '-').append(number.data(), number.size());
}

Outcome<Cursor> parse_cursor(std::string_view text, std::string_view field) {
    const std::size_t dash = text.rfind('-');
    const std::string_view digits = dash == std::string_view::npos ? "" : text.substr(dash + 1);
    const auto offset = parse_number<std::uint64_t>(digits);
    if (!offset || dash == 0 || (digits.size() > 1 && digits.front() == '0')) {
        return refuse(Refusal::Code::invalid, "not a cursor",
                      "give back a cursor as you got it, or leave it out and say "
                      "from=oldest or from=now",
                      field);
    }
    return Cursor{std::string(text.substr(0, dash)), *offset};
}

}  // namespace grapevine::client
