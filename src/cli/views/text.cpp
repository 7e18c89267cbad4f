#include "cli/views/text.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <ctime>
#include <fmt/chrono.h>
#include <utility>

#include "base/text.hpp"
#include "base/text/controls.hpp"

namespace grapevine::cli {

std::string safe_text(std::string_view text) {
    std::string result;
    for (const char letter : text) {
        const auto byte = static_cast<unsigned char>(letter);
        if (byte < 0x20 || byte == 0x7f) {
            result += fmt::format("\\x{:02x}", byte);
        } else {
            result += letter;
        }
    }
    return with_visible_controls(result);
}

std::string safe_lines(std::string_view text) {
    text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
    std::string result;
    for (;;) {
        const std::size_t end = text.find('\n');
        std::string line(text.substr(0, end));
        if (line.ends_with('\r')) line.pop_back();
        std::ranges::replace(line, '\t', ' ');
        result += safe_text(line);
        if (end == std::string_view::npos) return result;
        result += '\n';
        text.remove_prefix(end + 1);
    }
}

std::string wrapped(std::string_view head, std::string_view text, std::size_t columns) {
    std::string result;
    std::string line(head);
    bool has_word = false;
    const auto end_line = [&] {
        result += line.erase(line.find_last_not_of(' ') + 1) + '\n';
        line.assign(width_of(head), ' ');
        has_word = false;
    };
    while (!text.empty()) {
        const std::size_t begin = std::min(text.find_first_not_of(' '), text.size());
        std::string_view word = text.substr(0, text.find_first_of(" \n", begin));
        text.remove_prefix(word.size());
        if (has_word && word.size() > begin && width_of(line) + width_of(word) > columns) {
            end_line();
            word.remove_prefix(begin);
        }
        line += word;
        has_word = true;
        if (text.starts_with('\n')) {
            end_line();
            text.remove_prefix(1);
        }
    }
    if (has_word || result.empty()) end_line();
    return result;
}

std::string counted(std::int64_t count, std::string_view noun) {
    return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

Duration duration_of(double seconds) {
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

double seconds_of(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}

std::string shortened(const std::string& text) {
    constexpr std::size_t kBytesMax = 60;
    return text.size() > kBytesMax ? text.substr(0, kBytesMax - 3) + "..." : text;
}

std::string format_age(std::int64_t milliseconds) {
    if (milliseconds < 1000) return fmt::format("{} ms", milliseconds);
    const double seconds = static_cast<double>(milliseconds) / 1000;
    if (seconds < 10) return fmt::format("{:.1f} s", seconds);
    if (seconds < 100) return fmt::format("{} s", milliseconds / 1000);
    if (seconds < 100 * 60) return fmt::format("{} min", milliseconds / 60'000);
    if (seconds < 48 * 3600) return fmt::format("{} h", milliseconds / 3'600'000);
    return fmt::format("{} d", milliseconds / 86'400'000);
}

std::string format_round_trip(std::int64_t microseconds) {
    if (microseconds < 1000) return fmt::format("{} us", microseconds);
    const double milliseconds = static_cast<double>(microseconds) / 1000;
    return milliseconds < 100 ? fmt::format("{:.1f} ms", milliseconds)
                              : fmt::format("{:.0f} ms", milliseconds);
}

std::string format_bytes(std::uint64_t bytes) {
    if (bytes < 1000) return fmt::format("{} B", bytes);
    constexpr std::array<std::string_view, 4> kUnits = {"kB", "MB", "GB", "TB"};
    double value = static_cast<double>(bytes) / 1000;
    std::size_t unit = 0;
    while (value >= 1000 && unit + 1 < kUnits.size()) {
        value /= 1000;
        ++unit;
    }
    return fmt::format("{:.1f} {}", value, kUnits[unit]);
}

std::string format_wall_time(std::int64_t unix_ms) {
    const auto unix_seconds = static_cast<std::time_t>(unix_ms / 1000);
    std::tm local{};
    ::localtime_r(&unix_seconds, &local);  // Cannot fail: the year fits into an int.
    return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03}", local, unix_ms % 1000);
}

std::string format_date(std::int64_t unix_ms) {
    const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
    std::tm local{};
    std::array<char, 64> text{};
    if (::localtime_r(&seconds, &local) == nullptr) return "an unknown time";
    return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S %Z", &local)};
}

std::size_t width_of(std::string_view text) {
    std::size_t width = 0;
    bool is_escape = false;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (is_escape) {
            is_escape = c != 'm';
        } else if (c == '\x1b') {
            is_escape = true;
        } else if ((byte & 0xc0U) != 0x80) {
            ++width;
        }
    }
    return width;
}

std::size_t line_count(std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count(text, '\n'));
}

std::string Paint::operator()(Style style, std::string_view text) const {
    if (!is_on_ || style == Style::plain) return std::string(text);
    // Of ECMA-48, in the order of `Style`.
    constexpr std::array<std::string_view, 6> kCodes = {"", "32", "33", "31", "2", "1"};
    const std::string_view code = kCodes[static_cast<std::size_t>(style)];
    return fmt::format("\x1b[{}m{}\x1b[0m", code, text);
}

Style style_of_status(std::string_view status) {
    if (status == "alive") return Style::good;
    if (status == "suspect") return Style::warning;
    if (status == "dead") return Style::bad;
    return Style::dim;
}

void Table::add(std::vector<std::string> cells) {
    assert(cells.size() == columns_.size());
    rows_.push_back(std::move(cells));
}

std::vector<std::optional<std::size_t>> Table::widths() const {
    std::vector<std::optional<std::size_t>> widths(columns_.size());
    std::size_t used = 0;  // With the blanks behind each column.
    for (const Fit fit : {Fit::in_row, Fit::flowing}) {
        for (std::size_t column = 0; column < columns_.size(); ++column) {
            if (columns_[column].fit != fit) continue;
            const auto has_room = [&](const std::string& cell) {
                return fit == Fit::in_row ||
                       (used + width_of(cell) <= kLineColumns && !cell.contains('\n'));
            };
            std::size_t width = 0;
            bool has_overflow = false;
            for (const auto& row : rows_) {
                if (has_room(row[column])) {
                    width = std::max(width, width_of(row[column]));
                } else {
                    has_overflow = true;
                }
            }
            if (!has_room(columns_[column].title) || (has_overflow && width == 0)) continue;
            width = std::max(width, width_of(columns_[column].title));
            widths[column] = width;
            used += width + 2;
        }
    }
    return widths;
}

std::string Table::render(const Paint& paint) const {
    const std::vector<std::optional<std::size_t>> all_widths = widths();
    const auto lines_of = [&](const std::vector<std::string>& cells) {
        std::string line;
        std::string below;
        for (std::size_t index = 0; index < cells.size(); ++index) {
            const Column& column = columns_[index];
            const std::optional<std::size_t> width = all_widths[index];
            std::string cell = cells[index];
            const bool is_below = column.fit != Fit::in_row && !cell.empty() &&
                                  (!width || width_of(cell) > *width || cell.contains('\n'));
            if (is_below) {
                const std::string label = column.fit == Fit::flowing
                                              ? paint(Style::dim, to_lower(column.title) + ": ")
                                              : "";
                below += wrapped("  " + label, std::exchange(cell, {}));
            }
            if (!width) continue;
            const std::string padding(*width - width_of(cell), ' ');
            line += column.align == Align::right ? padding + cell : cell + padding;
            line += "  ";
        }
        return line.erase(line.find_last_not_of(' ') + 1) + "\n" + below;
    };
    std::vector<std::string> titles;
    for (std::size_t index = 0; index < columns_.size(); ++index) {
        titles.push_back(all_widths[index] ? paint(Style::dim, columns_[index].title) : "");
    }
    std::string text = lines_of(titles);
    for (const auto& row : rows_) text += lines_of(row);
    return text;
}

}  // namespace grapevine::cli
