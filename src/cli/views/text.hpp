#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

// How values are written for people.
namespace grapevine::cli {

/// Text of other members, made safe for a terminal: control characters, also line feeds, become
/// \xNN or \uXXXX. Other UTF-8 stays.
std::string safe_text(std::string_view text);

/// The same for a text of several lines, such as the output of a check: line feeds stay, tabs
/// become blanks, and white space at the end is removed.
std::string safe_lines(std::string_view text);

/// The width that tables and reports keep to, also in a pipe.
inline constexpr std::size_t kLineColumns = 80;

/// `head`, then `text` broken at blanks into lines of `columns`, each with a line feed. Further
/// lines are indented by the width of `head`. A longer word, such as a URL, stays whole.
std::string wrapped(std::string_view head, std::string_view text,
                    std::size_t columns = kLineColumns);

/// "1 zone", "2 zones".
std::string counted(std::int64_t count, std::string_view noun);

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

/// "2026-01-31 23:59:01 CET" in the time zone of the user.
std::string format_date(std::int64_t unix_ms);

/// How many columns a text takes: one for each character, none for escape sequences. Wide
/// characters are not considered: names of members are ASCII.
std::size_t width_of(std::string_view text);

std::size_t line_count(std::string_view text);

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

/// Columns as wide as their widest cell, two blanks between, none at the end of a line. Nothing
/// is cut: free text that would make a line wider than kLineColumns stands indented below its row.
class Table {
public:
    enum class Align : std::uint8_t { left, right };
    enum class Fit : std::uint8_t {
        in_row,    ///< Always in its row.
        flowing,   ///< In its row if there is room, else below it, behind the title.
        footnote,  ///< Always below its row, without a title.
    };
    struct Column {
        std::string title;
        Align align = Align::left;
        Fit fit = Fit::in_row;
    };

    explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

    /// As many cells as there are columns.
    void add(std::vector<std::string> cells);
    [[nodiscard]] std::string render(const Paint& paint) const;

private:
    /// Nothing for a column that has no place in the rows.
    [[nodiscard]] std::vector<std::optional<std::size_t>> widths() const;

    std::vector<Column> columns_;
    std::vector<std::vector<std::string>> rows_;
};
inline constexpr Table::Align kRight = Table::Align::right;
inline constexpr Table::Fit kFlowing = Table::Fit::flowing;

}  // namespace grapevine::cli
