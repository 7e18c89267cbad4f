#include "cli/views/service_view.hpp"

#include <boost/json/object.hpp>
#include <fmt/core.h>
#include <map>
#include <utility>

namespace grapevine::cli {

namespace {

std::string show_lines(const json::value& cell, const Paint& /*paint*/) {
    return safe_lines(text_of(cell));
}

/// "degraded: 1 failing, 2 drained"
std::string show_service_state(const json::value& state, const Paint& paint) {
    const std::string word = safe_text(text_at(state, "state"));
    if (word.empty()) return {};
    std::string counts;
    for (const char* key :
         {"crashed", "failing", "flapping", "lost", "warning", "starting", "drained", "standby"}) {
        if (number_at(state, key) == 0) continue;
        counts += fmt::format("{}{} {}", counts.empty() ? ": " : ", ", number_at(state, key), key);
    }
    const Show colour =
        in_colours({{"ok", number_at(state, "warning") > 0 ? Style::warning : Style::good},
                    {"idle", Style::dim},
                    {"degraded", Style::warning}},
                   Style::bad);
    return colour(value_at(state, "state"), paint) + counts;
}

void set_note(json::value& row, const std::string& note) {
    if (json::object* const object = row.if_object()) (*object)["note"] = note;
}

/// "crashed: ended with signal 9"; empty if the state adds nothing to the list of instances.
std::string state_note(const json::value& instance) {
    const std::string state = text_at(instance, "state");
    const std::string reason = text_at(instance, "reason");
    if (state == "lost" || (reason.empty() && state != "flapping" && state != "crashed")) return {};
    return safe_lines(reason.empty() ? state : state + ": " + reason);
}

}  // namespace

std::string show_instance_status(const json::value& status, const Paint& paint) {
    return in_colours({{"passing", Style::good},
                       {"warning", Style::warning},
                       {"unchecked", Style::warning},
                       {"starting", Style::dim},
                       {"standby", Style::dim},
                       {"maintenance", Style::dim}},
                      Style::bad)(status, paint);
}

std::string show_address(const json::value& instance, const Paint& /*paint*/) {
    std::string address = safe_text(text_at(instance, "address"));
    const bool is_v6 = address.contains(':');
    const std::int64_t port = number_at(instance, "port");
    if (port == 0) return address;
    return is_v6 ? fmt::format("[{}]:{}", address, port) : fmt::format("{}:{}", address, port);
}

std::string services_table(const json::value& answer, const json::value& status,
                           const Paint& paint) {
    std::map<std::string, json::object> by_name;
    // A service whose instances have all crashed is only in the status.
    for (const json::value& state : items_at(status, "services")) {
        json::object& row = by_name[text_at(state, "name")];
        row = {{"name", text_at(state, "name")}, {"available", 0}, {"instances", 0}};
        row["state"] = state;
        if (number_at(state, "needs") > 0) row["needs"] = number_at(state, "needs");
    }
    for (const json::value& service : items_at(answer, "services")) {
        json::object& row = by_name[text_at(service, "name")];
        for (const char* key : {"name", "available", "instances", "tags"}) {
            row[key] = value_at(service, key);
        }
    }
    json::array rows;
    for (auto& [name, row] : by_name) rows.push_back(std::move(row));
    return table_of(rows,
                    {{"NAME", "/name"},
                     {"AVAILABLE", "/available", kRight},
                     {"INSTANCES", "/instances", kRight},
                     {"NEEDS", "/needs", kRight},
                     {"STATE", "/state", {}, show_service_state, kFlowing},
                     {"TAGS", "/tags", {}, show_text, kFlowing}},
                    paint);
}

json::array instance_rows(const json::value& answer, const json::value& state) {
    std::map<std::pair<std::string, std::string>, const json::value*> states;
    for (const json::value& instance : items_at(state, "instances")) {
        states[{text_at(instance, "host_id"), text_at(instance, "instance")}] = &instance;
    }
    json::array rows = items_at(answer, "instances");
    const std::size_t used = rows.size();
    for (const json::value& missing : items_at(answer, "missing")) rows.push_back(missing);
    for (json::value& row : rows) {
        if (const std::string choice = safe_text(text_at(row, "choice")); !choice.empty()) {
            row.as_object()["use"] =
                (&row < rows.data() + used ? "used here: " : "avoided here: ") + choice;
        } else if (truth_at(row, "is_external")) {
            row.as_object()["use"] = "external: its host is one of those that check it";
        }
        // Its last result can be a day old.
        if (truth_at(row, "is_unwatched") && text_at(row, "status") == "passing")
            row.as_object()["status"] = "unchecked";
        const auto known = states.extract({text_at(row, "host_id"), text_at(row, "id")});
        if (known && text_at(*known.mapped(), "state") == "standby")
            row.as_object()["status"] = "standby";
        const std::string note = known ? state_note(*known.mapped()) : "";
        set_note(row, note.empty() ? safe_lines(text_at(row, "reason")) : note);
    }
    for (const auto& [key, instance] : states) {
        const std::string word = text_at(*instance, "state");
        if (word != "crashed" && word != "flapping" && word != "lost") continue;
        const std::string reason = safe_lines(text_at(*instance, "reason"));
        rows.push_back(json::object{
            {"id", key.second},
            {"host", text_at(*instance, "host")},
            {"status", word},
            {"is_unlisted", true},
            {"note", fmt::format("since {}{}{}", format_date(number_at(*instance, "since_ms")),
                                 reason.empty() ? "" : ": ", reason)}});
    }
    return rows;
}

void add_check_outputs(json::value& row, const json::value& local) {
    std::string note = text_at(row, "note");
    // The output of the checks says why it fails, but not that it flaps, has crashed or starts.
    if (!note.starts_with("flapping") && !note.starts_with("crashed") &&
        !note.starts_with("starting"))
        note.clear();
    bool has_output = false;
    for (const json::value& check : items_at(local, "checks")) {
        const std::string output = safe_lines(text_at(check, "output"));
        if (text_at(check, "status") == "passing" || output.empty()) continue;
        note += fmt::format("{}check {}: {}", note.empty() ? "" : "\n",
                            safe_text(text_at(value_at(check, "check"), "name")), output);
        has_output = true;
    }
    if (has_output) set_note(row, note);
}

void add_note(json::value& row, const std::string& line) {
    const std::string note = text_at(row, "note");
    set_note(row, (note.empty() ? "" : note + "\n") + safe_text(line));
}

std::string instances_table(const json::array& rows, const Paint& paint) {
    return table_of(rows,
                    {{"ID", "/id"},
                     {"STATUS", "/status", {}, show_instance_status},
                     {"FOR", "/status_age_ms", kRight, show_age},
                     {"ADDRESS", "", {}, show_address, kFlowing},
                     {"HOST", "/host"},
                     {"TAGS", "/tags", {}, show_text, kFlowing},
                     {"", "/note", {}, show_lines, Table::Fit::footnote},
                     {"", "/use", {}, show_lines, Table::Fit::footnote}},
                    paint);
}

std::string local_service_page(const json::value& service, const Paint& paint) {
    std::string page =
        fmt::format("{}: {}\n", safe_text(text_at(value_at(service, "service"), "id")),
                    show_instance_status(value_at(service, "status"), paint));
    const std::string drain = safe_lines(text_at(service, "maintenance"));
    if (!drain.empty()) page += wrapped("drained: ", drain);
    if (items_at(service, "checks").empty()) return page + "no checks\n";
    return page + table_of(items_at(service, "checks"),
                           {{"CHECK", "/check/name"},
                            {"STATUS", "/status", {}, show_instance_status},
                            {"RESULT", "/age_ms", kRight, show_age},
                            {"OUTPUT", "/output", {}, show_lines, kFlowing}},
                           paint);
}

std::string local_services_table(const json::value& answer, const Paint& paint) {
    return table_of(items_at(answer, "services"),
                    {{"ID", "/service/id"},
                     {"NAME", "/service/name"},
                     {"STATUS", "/status", {}, show_instance_status},
                     {"PORT", "/service/port", kRight},
                     {"FROM", "/origin"},
                     {"MAINTENANCE", "/maintenance", {}, show_text, kFlowing}},
                    paint);
}

}  // namespace grapevine::cli
