#include <algorithm>

#include "cli/daemon_command.hpp"

namespace grapevine::cli {
namespace {

std::string show_group_workers(const json::value& count, const Paint& paint) {
    return paint(count == 0 ? Style::warning : Style::plain, text_of(count));
}

std::string show_group_failures(const json::value& group, const Paint& paint) {
    if (number_at(group, "failing") == 0) return "0";
    return paint(Style::warning, fmt::format("{} ({}x)", number_at(group, "failing"),
                                             number_at(group, "failures_max")));
}

std::string groups_table(const json::array& groups, const Paint& paint) {
    std::vector<JsonColumn> columns{{"GROUP", "/name"},
                                    {"WORKERS", "/workers", kRight, show_group_workers},
                                    {"WAITING", "/waiting", kRight},
                                    {"RUNNING", "/running", kRight},
                                    {"OLDEST", "/oldest_age_ms", kRight, show_age},
                                    {"FAILING", "", kRight, show_group_failures}};
    const auto add_unless_zero = [&](const char* title, const std::string& key, Style style) {
        if (std::ranges::any_of(groups,
                                [&](const auto& group) { return number_at(group, key) > 0; }))
            columns.push_back({title, "/" + key, kRight, count_in(style)});
    };
    add_unless_zero("PARKED", "parked", Style::warning);
    add_unless_zero("OVERDUE", "overdue", Style::warning);
    add_unless_zero("DROPPED", "dropped", Style::bad);
    columns.push_back({"TOPIC", "/topic", {}, show_text, kFlowing});
    return table_of(groups, columns, paint);
}

std::string group_with_hosts(const json::value& group, const Paint& paint) {
    std::string table = groups_table(json::array(1, group), paint);
    if (const json::array& absent = items_at(group, "absent_hosts"); !absent.empty())
        table += fmt::format("\nhosts that are away, and may have workers: {}\n",
                             safe_text(text_of(absent)));
    if (items_at(group, "hosts").empty()) return table;
    return table + "\n" +
           table_of(items_at(group, "hosts"),
                    {{"HOST", "", {}, show_name},
                     {"WORKERS", "/workers", kRight},
                     {"SLOTS", "/slots", kRight}},
                    paint);
}

struct GroupsCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Only this group, with the hosts of its workers.",
                    NotEmpty{}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value answer = GV_TRY(remote.get("/groups"));
        json::array groups;
        for (const json::value& group : items_at(answer, "groups")) {
            if (!name->empty() && text_at(group, "name") != *name) continue;
            groups.push_back(group);
            if (!*is_json && truth_at(group, "is_catching_up")) {
                console.err << fmt::format(
                    "this daemon may not know all jobs of {} yet; ask again\n",
                    text_at(group, "name"));
            }
        }
        if (groups.empty() && !name->empty()) {
            return fail(ExitCode::not_found, fmt::format("there is no group '{}'", *name),
                        "see: grapevine groups");
        }
        if (groups.empty() && !*is_json) {
            console.err << "there is no group; start one: grapevine work TOPIC GROUP -- COMMAND\n";
            return {};
        }
        return print(json::object{{"groups", groups}}, [&](const json::value&, const Paint& paint) {
            if (name->empty()) return groups_table(groups, paint);
            std::string page;
            for (const json::value& group : groups)
                page += (page.empty() ? "" : "\n") + group_with_hosts(group, paint);
            return page;
        });
    }
};

}  // namespace

void add_groups(Commands& commands) {
    commands.add<GroupsCommand>("groups", "List the groups of workers, with their jobs.",
                                R"(Examples:
  grapevine groups
  grapevine groups mailers                         also the hosts of its workers
  grapevine groups --json | jq '.groups[] | select(.workers == 0)'

OLDEST is the age of the oldest unfinished job. FAILING counts the unfinished jobs that have failed
at least twice, and shows the most failures of one. PARKED is a part of WAITING. OVERDUE counts the
slots on this host whose job has passed its timeout. DROPPED counts this daemon's events that a full
group without workers did not take. 'grapevine jobs NAME' shows the jobs, and 'grapevine retire
--group NAME' removes a group.)");
}

}  // namespace grapevine::cli
