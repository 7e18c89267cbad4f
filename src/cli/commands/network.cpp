#include <algorithm>
#include <cmath>
#include <string_view>

#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"

// The network between members: round trips, and which member reaches which.
namespace grapevine::cli {

namespace {

/// With more members than this, only those with a problem have a row and a column.
constexpr std::size_t kMatrixMax = 30;

constexpr std::string_view kLegend =
    "+ both ways   < it receives, but gets no answer   > it is received\n"
    "~ through others only   x not at all   ? never tried\n"
    "(a row shows how that member reaches the others)\n";

Style style_of_mark(char mark) {
    if (mark == '+') return Style::good;
    if (mark == 'x' || mark == '<' || mark == '>') return Style::bad;
    return mark == '~' ? Style::warning : Style::dim;
}

/// Which members have a problem: a bad mark in their row or column, or no answer.
std::vector<bool> troubled_of(const json::array& members) {
    std::vector<bool> is_troubled(members.size());
    for (std::size_t row = 0; row < members.size(); ++row) {
        const std::string marks = text_at(members[row], "paths");
        if (!truth_at(members[row], "has_answered")) is_troubled[row] = true;
        for (std::size_t column = 0; column < std::min(marks.size(), members.size()); ++column) {
            if (std::string_view("<>~x").find(marks[column]) == std::string_view::npos) continue;
            if (text_at(members[column], "status") == "dead") continue;
            is_troubled[row] = is_troubled[column] = true;
        }
    }
    return is_troubled;
}

std::string matrix_of(const json::array& members, const std::vector<bool>& is_shown,
                      const Paint& paint) {
    std::vector<Table::Column> columns = {{"#", kRight}, {"FROM"}};
    for (std::size_t column = 0; column < members.size(); ++column) {
        if (is_shown[column]) {
            columns.push_back({fmt::format("{}", column + 1), kRight});
        }
    }
    Table table(std::move(columns));
    for (std::size_t row = 0; row < members.size(); ++row) {
        if (!is_shown[row]) continue;
        const std::string marks = text_at(members[row], "paths");
        std::string name = safe_text(text_at(members[row], "name"));
        if (!truth_at(members[row], "has_answered")) name += " (no answer)";
        std::vector<std::string> cells = {fmt::format("{}", row + 1), name};
        for (std::size_t column = 0; column < members.size(); ++column) {
            if (!is_shown[column]) continue;
            const char mark = column < marks.size() ? marks[column] : ' ';
            cells.push_back(paint(style_of_mark(mark), safe_text(std::string(1, mark))));
        }
        table.add(std::move(cells));
    }
    return table.render(paint);
}

struct Reachability : OverlayCommand {
    /// All members examine all others before they answer.
    explicit Reachability(const Place& place) : OverlayCommand(place, {.timeout_seconds = 60}) {}

    DurationOption age{this,
                       "--age",
                       "Members test again what they know for longer than this.",
                       {.preset = "5s", .min = "0s", .max = "1h", .takes_plain_seconds = true}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const std::string path = fmt::format("/reachability?age_ms={}", age.ms());
        return print(GV_TRY(remote.get(path)), reachability_page);
    }
};

struct RoundTrip : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption from{this, "from A", "A member, by name or id.", kRequired};
    TextOption to{this, "to B", "The other one; else this member."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        std::string path = "/rtt";
        add_query(path, "from", *from);
        if (!to->empty()) add_query(path, "to", *to);
        const json::value answer = GV_TRY(remote.get(path));
        const bool is_measured = !value_at(answer, "measured_us").is_null();
        const bool is_estimated = !value_at(answer, "estimated_us").is_null();
        if (*is_json || is_measured || is_estimated) return print(answer, page);
        return fail(ExitCode::failed,
                    fmt::format("the round trip {} is not known: no coordinates of {}",
                                pair_of(answer), safe_text(text_at(answer, "unknown"))),
                    "members exchange them with their pings: ask again later, or ask one of the "
                    "two");
    }

private:
    static std::string pair_of(const json::value& answer) {
        return name_of(value_at(answer, "from")) + " - " + name_of(value_at(answer, "to"));
    }

    static std::string page(const json::value& answer, const Paint& /*paint*/) {
        std::string text;
        const auto add = [&](std::string_view key, const std::string& remark) {
            if (value_at(answer, key).is_null()) return;
            text += fmt::format("{}: {}, {}\n", pair_of(answer),
                                format_round_trip(number_at(answer, key)), remark);
        };
        add("measured_us",
            fmt::format("measured {} ago", format_age(number_at(answer, "measured_age_ms"))));
        const std::int64_t percent = number_at(answer, "error_percent");
        add("estimated_us", percent >= 100
                                ? std::string("estimated (a guess: too few pings so far)")
                                : fmt::format("estimated (give or take {}%)", percent));
        return text;
    }
};

}  // namespace

std::string reachability_page(const json::value& answer, const Paint& paint) {
    const json::array& members = items_at(answer, "members");
    const json::array& troubles = items_at(answer, "troubles");
    const std::vector<bool> is_troubled = troubled_of(members);
    const bool is_whole = members.size() <= kMatrixMax;
    std::string page;
    if (is_whole || std::ranges::count(is_troubled, true) > 0) {
        page += matrix_of(members, is_whole ? std::vector<bool>(members.size(), true) : is_troubled,
                          paint);
        page += "\n" + paint(Style::dim, kLegend) + "\n";
    }
    json::array silent;
    json::array dead;
    for (const json::value& member : members) {
        if (!truth_at(member, "has_answered")) silent.push_back(member);
        if (text_at(member, "status") == "dead") dead.push_back(member);
    }
    page += fmt::format("{} of {} members have answered{}\n", members.size() - silent.size(),
                        members.size(), silent.empty() ? "" : "; not " + names_of(silent));
    if (!dead.empty()) {
        page += paint(Style::bad, "dead, or cut off from the others: " + names_of(dead)) + "\n";
    }
    for (const json::value& trouble : troubles) {
        const bool is_sure = text_at(trouble, "kind") != "doubtful";
        page += paint(is_sure ? Style::bad : Style::warning, safe_text(text_at(trouble, "text"))) +
                "\n";
    }
    if (troubles.empty() && silent.empty()) page += "all of them reach all others\n";
    return page;
}

void add_network(Commands& commands) {
    commands.add<RoundTrip>("rtt", "Show the round trip between two members.", R"(Examples:
  grapevine rtt web-3                              from here to web-3
  grapevine rtt web-3 web-7                        between two others)");
    commands.add<Reachability>("reachability", "Show which member reaches which.", R"(Examples:
  grapevine reachability
  grapevine reachability --age 0                   test all connections now
  grapevine reachability --json | jq .troubles

All living members are asked which others they reach.)");
}

}  // namespace grapevine::cli
