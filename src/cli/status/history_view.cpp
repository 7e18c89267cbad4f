#include "cli/status/history_view.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <ranges>

#include "cli/json.hpp"

namespace grapevine::cli {

namespace {

std::string away_text(const json::value& entry) {
    const std::int64_t end_ms = number_at(entry, "last_at_ms");
    if (text_at(entry, "event") == "vanished") {
        return fmt::format(
            "-- this daemon ended without a stop after this time,\n"
            "-- and started again at {}",
            format_date(end_ms));
    }
    return fmt::format("-- this daemon did not run for {},\n-- until {}",
                       format_age(end_ms - number_at(entry, "at_ms")), format_date(end_ms));
}

std::string entry_lines(const json::value& entry, const Paint& paint) {
    const std::string head = paint(Style::dim, format_date(number_at(entry, "at_ms")) + "  ");
    const bool is_away = text_at(entry, "kind") == "away";
    const std::string severity = text_at(entry, "severity");
    const Style style = severity == "error"     ? Style::bad
                        : severity == "warning" ? Style::warning
                                                : Style::plain;
    std::string text = is_away ? away_text(entry) : safe_text(text_at(entry, "text"));
    text = paint(style, text);
    const std::string reason = safe_lines(text_at(entry, "reason"));
    const std::int64_t count = number_at(entry, "count");
    // A folded entry keeps the reason of the last trouble, also when that is over.
    const std::string event = text_at(entry, "event");
    const bool is_earlier = count > 1 && (event == "passing" || event == "returned");
    if (!reason.empty()) text += (is_earlier ? "; before that: " : ": ") + reason;
    if (count > 1) {
        text += fmt::format("\n(the last of {} changes, at {})", count,
                            format_date(number_at(entry, "last_at_ms")));
    }
    return wrapped(head, text);
}

}  // namespace

std::string history_page(const json::value& answer, const Paint& paint) {
    std::string text;
    for (const json::value& entry : std::views::reverse(items_at(answer, "entries"))) {
        text += entry_lines(entry, paint);
    }
    return text;
}

std::string history_remarks(const json::value& answer, std::optional<std::int64_t> since_ms) {
    const json::array& entries = items_at(answer, "entries");
    if (truth_at(answer, "is_cut")) {
        return fmt::format("older entries are left out: raise --limit above {}, or use --until\n",
                           entries.size());
    }
    const bool is_empty = std::ranges::all_of(
        entries, [](const json::value& entry) { return text_at(entry, "kind") == "away"; });
    std::string text = is_empty ? "no recorded change matches\n" : "";
    const std::int64_t kept_ms = number_at(answer, "complete_since_ms");
    if (since_ms ? *since_ms < kept_ms : is_empty) {
        text +=
            fmt::format("this daemon has no complete history before {}\n", format_date(kept_ms));
    }
    return text;
}

}  // namespace grapevine::cli
