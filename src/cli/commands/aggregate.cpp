#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

std::string show_definition(const json::value& definition, const Paint& /*paint*/) {
    std::string text = text_at(definition, "sql");
    if (text.empty()) {
        text = text_at(definition, "function");
        const auto add = [&](std::string_view word, std::string_view key) {
            const std::string value = text_at(definition, key);
            if (!value.empty()) text += fmt::format(" {} {}", word, value);
        };
        add("of", "key");
        add("by", "group_by");
        add("where", "labels");
        add("where status is", "statuses");
    }
    return shortened(safe_text(text));
}

std::string aggregates_table(const json::value& answer, const Paint& paint) {
    const Show count = [](const json::value& aggregate, const Paint&) {
        return std::to_string(items_at(aggregate, "rows").size()) +
               (truth_at(aggregate, "is_truncated") ? " (cut)" : "");
    };
    return table_of(items_at(answer, "aggregates"),
                    {{"NAME", "/name"},
                     {"DEFINITION", "/definition", {}, show_definition, kFlowing},
                     {"STATE", "/state"},
                     {"ROWS", "", kRight, count},
                     {"CONTRIBUTORS", "/contributors", kRight},
                     {"LACKING", "/lacking", kRight},
                     {"AGE", "/age_ms", kRight, show_age}},
                    paint);
}

void show_value(const json::value& aggregate, Console& console) {
    const Paint paint = console.err_paint();
    std::string remark = rows_remark(aggregate);
    if (!value_at(aggregate, "contributors").is_null()) {
        remark = fmt::format("contributors {}, lacking {}; {}", text_at(aggregate, "contributors"),
                             text_at(aggregate, "lacking"), remark);
    }
    console.out << rows_table(aggregate, console.out_paint());
    console.err << paint(Style::dim, remark) << "\n";
    console.err << paint(Style::warning, rows_cut(aggregate));
    const std::string error = text_at(aggregate, "error");
    if (!error.empty()) {
        console.err << paint(Style::bad, "not computed: " + safe_text(error)) << "\n";
    }
}

/// A command about one aggregate.
struct AggregateCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Its name.", kRequired};

    [[nodiscard]] std::string path() const { return "/aggregates/" + percent_encoded(*name); }
};

struct AggregateGet : AggregateCommand {
    using AggregateCommand::AggregateCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value answer = GV_TRY(remote.get(path()));
        if (*is_json) {
            console.out << pretty(answer);
        } else {
            show_value(answer, console);
        }
        return {};
    }
};

struct AggregateDelete : AggregateCommand {
    using AggregateCommand::AggregateCommand;

    Attempt<void> run() override { return remote.remove(path()); }
};

struct AggregateSet : AggregateCommand {
    using AggregateCommand::AggregateCommand;

    TextOption sql{this, "--sql SELECT", "One SELECT, as for: grapevine sql."};
    TextOption function{this, "--function FUNCTION", "What to compute, instead of --sql.",
                        Choices{"count", "sum", "mean", "min", "max", "p50", "p90", "p99", "top"},
                        Excludes{"--sql"}};
    TextOption key{this, "--key KEY",
                   "The key of the records to use; count without a key counts members.",
                   Excludes{"--sql"}};
    TextOption group_by{this, "--by LABEL", "One row for each value of this label.",
                        Excludes{"--sql"}};
    ListOption statuses{
        this, "--status STATUS",
        "Only members with this status; else alive and suspect ones. May be repeated.",
        Choices{"alive", "suspect", "dead", "left"}, Excludes{"--sql"}};
    ListOption labels{this, "--label KEY=VALUE",
                      "Only members with this label. May be repeated; all must match.",
                      Excludes{"--sql"}};
    Option<std::optional<std::uint64_t>> top{this, "--top N",
                                             "Rows of the function top, for each group; else 10.",
                                             Range{1, 100}, Excludes{"--sql"}};

    Attempt<void> run() override {
        const json::value wanted = GV_TRY(definition());
        return print(GV_TRY(remote.send("PUT", path(), wanted)));
    }

private:
    [[nodiscard]] Attempt<json::value> definition() const {
        if (!sql->empty()) return json::object{{"sql", *sql}};
        if (function->empty()) {
            return fail(ExitCode::usage, "there is nothing to compute",
                        "give --function, or --sql; see: grapevine aggregate set --help");
        }
        json::object body{{"function", *function}};
        if (!key->empty()) body["key"] = *key;
        if (!group_by->empty()) body["group_by"] = *group_by;
        if (!statuses->empty()) body["statuses"] = json::array(statuses->begin(), statuses->end());
        if (!labels->empty()) {
            body["labels"] = GV_TRY(object_of(*labels, "write it as --label rack=r1"));
        }
        if (*top) body["top"] = **top;
        return body;
    }
};

struct AggregateFollow : AggregateCommand {
    using AggregateCommand::AggregateCommand;

    NumberOption count{this, "-n,--count N", "End after so many values."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        std::uint64_t shown = 0;
        GV_TRY_VOID(remote.follow({
            .path = [this](const auto&) { return path() + "/follow"; },
            .take =
                [&](const ServerEvent& event) {
                    if (*is_json) {
                        console.out << event.data << "\n";
                    } else {
                        show_value(json_or_null(event.data), console);
                    }
                    return ++shown != *count;
                },
        }));
        return {};
    }
};

}  // namespace

void add_aggregate(Commands& commands) {
    Commands family = commands.add_family(
        "aggregate", "Values over all members that the overlay keeps up to date.", R"(Examples:
  grapevine aggregate set load --function mean --key load --by dc
  grapevine aggregate follow load)");
    family.add<AggregateSet>("set", "Define an aggregate on all members.", R"(Examples:
  grapevine aggregate set members --function count --by dc
  grapevine aggregate set load --function p99 --key load --label role=web
  grapevine aggregate set busiest --function top --key load --top 5
  grapevine aggregate set versions --sql \
    "select record('version') v, count(*) n from members where status='alive' group by v")");
    family.add<AggregateGet>("get", "Print the current value of an aggregate.", R"(Examples:
  grapevine aggregate get load
  grapevine aggregate get load --json | jq .contributors)");
    family.add<ShowCommand>("list", "List all aggregates.", R"(Examples:
  grapevine aggregate list)",
                            "/aggregates", aggregates_table);
    family.add<AggregateDelete>("delete", "Remove an aggregate from all members.", R"(Examples:
  grapevine aggregate delete load)");
    family.add<AggregateFollow>("follow", "Print the value whenever it changes.", R"(Examples:
  grapevine aggregate follow load
  grapevine aggregate follow load --json | jq -c .rows)");
}

}  // namespace grapevine::cli
