#include "render/serf.hpp"

#include <fmt/core.h>
#include <map>
#include <set>

namespace grapevine::render {
namespace {

Command serf_command(const HandlerSpec& spec, const json::value& self, std::string_view event,
                     std::string input) {
    const json::value& labels = value_at(self, "labels");
    Command command = spec.command;
    command.environment = {{"SERF_EVENT", std::string(event)},
                           {"SERF_SELF_NAME", string_at(self, "name")},
                           {"SERF_SELF_ROLE", string_at(labels, "role")}};
    for (const auto& label : table_at(self, "labels")) {
        std::string name = "SERF_TAG_";
        for (char letter : label.key()) {
            if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
            const bool is_legal =
                (letter >= 'A' && letter <= 'Z') || (letter >= '0' && letter <= '9');
            name += is_legal ? letter : '_';
        }
        command.environment.push_back({name, string_at(labels, label.key())});
    }
    if (!input.empty() && !input.ends_with('\n')) input += '\n';
    command.input = std::move(input);
    return command;
}

std::string serf_column(std::string_view text) {
    std::string column;
    for (const char& letter : text) {
        column += letter == '\t' ? "\\t" : letter == '\n' ? "\\n" : std::string_view(&letter, 1);
    }
    return column;
}

std::string serf_line(const json::value& member) {
    const json::value& labels = value_at(member, "labels");
    std::string tags;
    for (const auto& label : table_at(member, "labels")) {
        const std::string_view key = label.key();
        tags += fmt::format("{}{}={}", tags.empty() ? "" : ",", key, string_at(labels, key));
    }
    return fmt::format("{}\t{}\t{}\t{}\n", serf_column(string_at(member, "name")),
                       string_at(member, "address"), serf_column(string_at(labels, "role")),
                       serf_column(tags));
}

std::string_view serf_event_of(const json::value& before, const json::value& after) {
    const bool was_alive = value_at(before, "is_alive") == true;
    if (value_at(after, "is_alive") == true) return was_alive ? "member-update" : "member-join";
    if (was_alive) return value_at(after, "status") == "left" ? "member-leave" : "member-failed";
    return after.is_null() ? "member-reap" : "";
}

/// The members that the script knows as alive and that stay so, by name.
std::map<std::string, const json::value*> staying_members(const json::array& members,
                                                          const json::array& changes) {
    std::set<std::string> joining;
    for (const json::value& change : changes) {
        if (value_at(value_at(change, "old"), "is_alive") != true)
            joining.insert(string_at(value_at(change, "new"), "id"));
    }
    std::map<std::string, const json::value*> staying;
    for (const json::value& member : members) {
        if (value_at(member, "is_alive") == true && !joining.contains(string_at(member, "id")))
            staying.emplace(string_at(member, "name"), &member);
    }
    return staying;
}

}  // namespace

std::list<Command> serf_member_commands(const HandlerSpec& spec, const json::value& self,
                                        const json::array& members, const json::array& changes) {
    const auto staying = staying_members(members, changes);
    std::map<std::string_view, std::string> lines;
    for (const json::value& change : changes) {
        const json::value& before = value_at(change, "old");
        const json::value& after = value_at(change, "new");
        const json::value& member = after.is_null() ? before : after;
        const auto heir = staying.find(string_at(member, "name"));
        if (value_at(after, "is_alive") == true || heir == staying.end()) {
            lines[serf_event_of(before, after)] += serf_line(member);
        } else if (value_at(before, "is_alive") == true &&
                   value_at(before, "address") != value_at(*heir->second, "address")) {
            // The script may have kept the address of the member that is gone.
            lines["member-join"] += serf_line(*heir->second);
        }
    }
    std::list<Command> commands;
    for (const std::string_view event : kSerfMemberEvents) {
        if (has(spec.serf_events, event) && lines.contains(event))
            commands.push_back(serf_command(spec, self, event, lines.at(event)));
    }
    return commands;
}

Command serf_event_command(const HandlerSpec& spec, const json::value& self,
                           const json::value& event) {
    Command command = serf_command(spec, self, "user", bytes_at(event, "payload"));
    command.environment.push_back({"SERF_USER_EVENT", string_at(event, "topic")});
    command.environment.push_back({"SERF_USER_LTIME", to_json(value_at(event, "published_at_ms"))});
    return command;
}

Command serf_query_command(const HandlerSpec& spec, const json::value& self,
                           const json::value& query, WallTime now) {
    Command command = serf_command(spec, self, "query", bytes_at(query, "payload"));
    command.environment.push_back({"SERF_QUERY_NAME", string_at(query, "name")});
    command.environment.push_back({"SERF_QUERY_LTIME", to_json(now.unix_ms)});
    return command;
}

}  // namespace grapevine::render
