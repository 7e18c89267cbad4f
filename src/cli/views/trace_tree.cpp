#include "cli/views/trace_tree.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <ranges>
#include <utility>

#include "cli/json.hpp"

namespace grapevine::cli {

namespace {

Style style_of_repair(const std::string& repair) {
    if (repair == "asked") return Style::warning;
    return repair == "frontier" ? Style::bad : Style::plain;
}

/// "-" for what is missing or usual.
std::string text_unless(const json::value& node, std::string_view key, std::string_view usual) {
    const std::string text = text_at(node, key);
    return text.empty() || text == usual ? "-" : safe_text(text);
}

std::string delay_at(const json::value& node, std::string_view key) {
    return value_at(node, key).is_null() ? "-" : format_delay(number_at(node, key));
}

std::string headline(const json::value& answer) {
    const json::array& nodes = items_at(answer, "nodes");
    std::int64_t last_us = 0;
    for (const json::value& node : nodes) last_us = std::max(last_us, number_at(node, "after_us"));
    const auto count = [](std::int64_t number, std::string_view what) {
        return fmt::format("{} {}{}", number, what, number == 1 ? "" : "s");
    };
    return fmt::format("{}: {} within {}, {}, {}\n", safe_text(text_at(answer, "id")),
                       count(static_cast<std::int64_t>(nodes.size()), "member"),
                       format_delay(last_us), count(number_at(answer, "duplicates"), "duplicate"),
                       count(number_at(answer, "repairs"), "repair"));
}

}  // namespace

std::string format_delay(std::int64_t microseconds) {
    const double milliseconds = static_cast<double>(microseconds) / 1000;
    if (microseconds > -1'000'000 && microseconds < 1'000'000) {
        return fmt::format("{:.2f} ms", milliseconds);
    }
    return fmt::format("{:.2f} s", milliseconds / 1000);
}

std::vector<TraceLine> trace_lines(const json::value& answer) {
    const json::array& nodes = items_at(answer, "nodes");
    std::map<std::string, std::size_t> places;
    for (std::size_t place = 0; place < nodes.size(); ++place) {
        places.emplace(text_at(nodes[place], "id"), place);
    }
    std::vector<std::vector<std::size_t>> children(nodes.size());
    std::vector<std::size_t> roots;
    for (std::size_t place = 0; place < nodes.size(); ++place) {
        const auto parent = places.find(text_at(nodes[place], "from"));
        const bool is_root = parent == places.end() || parent->second == place;
        (is_root ? roots : children[parent->second]).push_back(place);
    }
    // Last, the members of circles: one of each circle becomes a root.
    for (std::size_t place = 0; place < nodes.size(); ++place) roots.push_back(place);

    struct Waiting {
        std::size_t place;
        std::string stem;
        std::string indent;  ///< Of its children.
        std::optional<std::size_t> parent;
    };
    std::vector<TraceLine> lines;
    std::vector<bool> is_drawn(nodes.size());
    for (const std::size_t root : roots) {
        // No recursion: a chain may have 20,000 members.
        std::vector<Waiting> waiting{{root, "", "", std::nullopt}};
        while (!waiting.empty()) {
            const Waiting next = std::move(waiting.back());
            waiting.pop_back();
            if (is_drawn[next.place]) continue;
            is_drawn[next.place] = true;
            lines.push_back({&nodes[next.place], next.stem, next.parent});
            // Deeper trees are unreadable, and the lines would take more space than the names.
            const bool is_deep = next.indent.size() > 60;
            bool is_last = true;
            for (const std::size_t child : std::views::reverse(children[next.place])) {
                waiting.push_back({child, next.indent + (is_last ? "└─ " : "├─ "),
                                   next.indent + (is_deep   ? ""
                                                  : is_last ? "   "
                                                            : "│  "),
                                   lines.size() - 1});
                is_last = false;
            }
        }
    }
    return lines;
}

std::string trace_text(const json::value& answer, const Paint& paint) {
    Table table(
        {{"MEMBER"}, {"AFTER", kRight}, {"HOP", kRight}, {"AGAIN", kRight}, {"REPAIR"}, {"CLOCK"}});
    const std::vector<TraceLine> lines = trace_lines(answer);
    bool has_skew = false;
    for (const TraceLine& line : lines) {
        const json::value& node = *line.node;
        const bool is_skewed = truth_at(node, "is_skewed");
        has_skew |= is_skewed;
        table.add(
            {line.stem + name_of(node), delay_at(node, "after_us"),
             paint(is_skewed ? Style::warning : Style::plain, delay_at(node, "hop_us")),
             text_unless(node, "duplicates", "0"),
             paint(style_of_repair(text_at(node, "repair")), text_unless(node, "repair", "none")),
             text_unless(node, "clock", "agreed")});
    }
    std::string text = headline(answer);
    if (!lines.empty()) text += "\n" + table.render(paint);
    std::string rest;
    for (const auto& [key, title] :
         {std::pair{"untraced", "without a note"}, std::pair{"lacking", "without the event"},
          std::pair{"silent", "silent"}}) {
        const std::string names = names_of(items_at(answer, key));
        if (!names.empty()) rest += fmt::format("{}: {}\n", title, names);
    }
    if (has_skew) {
        rest += "a hop below zero: the clocks of the two members disagree by more than its time\n";
    }
    return rest.empty() ? text : text + "\n" + rest;
}

}  // namespace grapevine::cli
