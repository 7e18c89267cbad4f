#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

// How values are written for people.
namespace grapevine::cli {

/// Text of other members, made safe for a terminal: control characters, also line feeds, become
/// \xNN or \uXXXX. Other UTF-8 stays.
std::string safe_text(std::string_view text);

Duration duration_of(double seconds);
double seconds_of(Duration duration);

/// At most 60 bytes, for a cell of a table. "..." marks what was cut.
std::string shortened(const std::string& text);

/// "820 ms", "4.2 s", "12 min", "3 h", "5 d".
std::string format_age(std::int64_t milliseconds);

/// "240 us", "4.2 ms", "181 ms".
std::string format_round_trip(std::int64_t microseconds);

/// "812 B", "4.2 kB", "11.3 MB".
std::string format_bytes(std::uint64_t bytes);

/// "2026-01-31 23:59:01.123" in the time zone of the user.
std::string format_wall_time(std::int64_t unix_ms);

/// How many columns a text takes: one for each character, none for escape sequences. Wide
/// characters are not considered: names of members are ASCII.
std::size_t width_of(std::string_view text);

enum class Style : std::uint8_t { plain, good, warning, bad, dim, strong };

/// Colours by ANSI escapes, or nothing at all.
class Paint {
public:
    explicit Paint(bool is_on) : is_on_(is_on) {}
    [[nodiscard]] std::string operator()(Style style, std::string_view text) const;

private:
    bool is_on_;
};

/// The colour of alive, suspect, dead or left.
Style style_of_status(std::string_view status);

/// Columns as wide as their widest cell, two blanks between, none at the end of a line.
class Table {
public:
    enum class Align : std::uint8_t { left, right };
    struct Column {
        std::string title;
        Align align = Align::left;
    };

    explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

    /// As many cells as there are columns.
    void add(std::vector<std::string> cells);
    [[nodiscard]] std::string render(const Paint& paint) const;

private:
    std::vector<Column> columns_;
    std::vector<std::vector<std::string>> rows_;
};
inline constexpr Table::Align kRight = Table::Align::right;

}  // namespace grapevine::cli
