#include "cli/daemon_command.hpp"
#include "cli/deciding.hpp"
#include "cli/views/full_list.hpp"
#include "daemon/limits.hpp"

// Zones within zones.
namespace grapevine::cli {

namespace {

/// A sketch is long and unreadable: only its kind, such as "hll:", is shown.
std::string shown(const std::string& value) {
    constexpr std::size_t kBytesMax = 24;
    const std::string text = safe_text(value);
    if (text.size() <= kBytesMax) return text;
    const std::size_t colon = text.find(':');
    return text.substr(0, colon < 4 ? colon + 1 : kBytesMax) + "...";
}

std::string show_attributes(const json::value& row, const Paint& /*paint*/) {
    std::string text;
    const json::object* attributes = value_at(row, "attributes").if_object();
    if (attributes == nullptr) return text;
    for (const auto& [key, value] : *attributes) {
        if (key == "name" && !text_at(row, "member_name").empty()) continue;
        text += fmt::format("{}{}={}", text.empty() ? "" : " ", safe_text(std::string(key)),
                            shown(text_of(value)));
    }
    return text;
}

std::string level_page(const json::value& level, const Paint& paint) {
    const std::string zone = text_at(level, "zone");
    const std::string title =
        fmt::format("{}, by {}{}\n", zone.empty() ? "the overlay" : safe_text(zone),
                    safe_text(text_at(level, "label")),
                    truth_at(level, "is_spoken_for") ? "; this member speaks here" : "");
    const Show name = [](const json::value& row, auto&) {
        const std::string member = text_at(row, "member_name");
        return safe_text(member.empty() ? text_at(row, "name") : member);
    };
    const Show age = [](const json::value& row, auto&) {
        return fmt::format("{:.1f} s", real_at(row, "age_ms") / 1000);
    };
    return title + table_of(items_at(level, "rows"),
                            {{"", "/is_own", {}, marked("*")},
                             {"NAME", "", {}, name},
                             {"MEMBERS", "/members", kRight},
                             {"AGE", "", kRight, age},
                             {"SAYS", "", {}, show_attributes, kFlowing}},
                            paint);
}

std::string show_state(const json::value& statement, const Paint& paint) {
    const std::string state = text_at(statement, "state");
    const std::string error = text_at(statement, "error");
    const Style style = state == "failed"    ? Style::bad
                        : state == "running" ? Style::good
                                             : Style::dim;
    return paint(style, safe_text(error.empty() ? state : state + ": " + error));
}

std::string summary_page(const json::value& answer, const Paint& paint) {
    if (!truth_at(answer, "is_on")) {
        return "this overlay has no summaries; set summary_path, such as \"region/dc\"\n";
    }
    std::string page;
    for (const json::value& level : items_at(answer, "levels")) {
        page += level_page(level, paint) + "\n";
    }
    if (page.empty()) page = "there is no summary yet\n\n";
    return page + table_of(items_at(answer, "statements"),
                           {{"STATEMENT", "/name"},
                            {"STATE", "", {}, show_state},
                            {"EPOCH", "/epoch", kRight},
                            {"SQL", "/sql", {}, show_text, kFlowing}},
                           paint);
}

struct SummaryShow : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value answer = GV_TRY(remote.get("/summary"));
        GV_TRY_VOID(print(answer, summary_page));
        for (const json::value& level : items_at(answer, "levels")) {
            const std::string zone = text_at(level, "zone");
            console.err << full_list_warning(items_at(level, "rows").size(), kSummaryRowsMax,
                                             "parts of " + (zone.empty() ? "the overlay" : zone));
        }
        return {};
    }
};

/// A command about a statement, which an operator signs.
struct StatementCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Its name.", kRequired};
    TextOption operator_file{this, "--operator-key FILE", "File with the key of an operator.",
                             kRequired};

    Attempt<void> send(std::string_view method, const json::object& wanted) {
        const std::string path = "/summary/statements/" + percent_encoded(*name);
        const json::value answer = GV_TRY(decide(remote, method, path, wanted, *operator_file,
                                                 daemon::Decision::Kind::summary, *name));
        return print(answer, summary_page);
    }
};

struct SummaryDefine : StatementCommand {
    using StatementCommand::StatementCommand;

    TextOption select{this, "select SELECT", "One SELECT.", kRequired};
    DurationOption expires_in{this,
                              "--expires-in",
                              "The statement ends after this time; without it, never.",
                              {.min = "0s"}};

    Attempt<void> run() override {
        json::object wanted{{"sql", *select}};
        if (expires_in.is_given()) wanted["expires_in_ms"] = expires_in.ms();
        return send("PUT", wanted);
    }
};

struct SummaryRemove : StatementCommand {
    using StatementCommand::StatementCommand;

    Attempt<void> run() override { return send("DELETE", {}); }
};

/// A command about a value of this member.
struct ValueCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key{this, "key KEY", "Its name.", kRequired};

    [[nodiscard]] std::string path() const { return "/summary/values/" + percent_encoded(*key); }
};

struct SummarySet : ValueCommand {
    using ValueCommand::ValueCommand;

    TextOption value{this, "value VALUE", "The value; - reads it from standard input.", kRequired};

    Attempt<void> run() override {
        const std::string text = GV_TRY(read_line_argument(*value, console));
        const auto answer = GV_TRY(remote.send("PUT", path(), json::object{{"value", text}}));
        return print(answer, summary_page);
    }
};

struct SummaryUnset : ValueCommand {
    using ValueCommand::ValueCommand;

    Attempt<void> run() override {
        return print(GV_TRY(remote.send_bytes("DELETE", path())), summary_page);
    }
};

}  // namespace

void add_summary(Commands& commands) {
    Commands family = commands.add_family(
        "summary", "Zones within zones: details of near members, summaries of distant ones.");
    family.add<SummaryShow>("show", "Show the zones that this member is in, and their parts.",
                            R"(Examples:
  grapevine summary show

There is one table for each zone that this member is in, from the whole overlay down to its own
hosts. A * marks the part that contains this member.)");
    family.add<SummaryDefine>("define", "Set a statement that summarises zones, on all members.",
                              R"(Examples:
  grapevine summary define load --operator-key ops.key \
      "select sum(record_number('load')) as load from members"
  grapevine summary define users --operator-key ops.key --expires-in 1d \
      "select hll(record('user')) as user from members"

In the statement, the parts of a zone are members, and their values are records. In the zone above,
this zone is a member itself: give each column the name of the value that it summarises.)");
    family.add<SummaryRemove>("remove", "Remove such a statement on all members.", R"(Examples:
  grapevine summary remove load --operator-key ops.key)");
    family.add<SummarySet>("set", "Set a value that only this member's zone gets.", R"(Examples:
  grapevine summary set load 0.7               until the daemon ends)");
    family.add<SummaryUnset>("unset", "Remove this value.", R"(Examples:
  grapevine summary unset load)");
}

}  // namespace grapevine::cli
