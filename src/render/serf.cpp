#include "render/serf.hpp"

#include <fmt/core.h>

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

}  // namespace

std::list<Command> serf_member_commands(const HandlerSpec& spec, const json::value& self,
                                        const json::array& changes) {
    std::list<Command> commands;
    for (const std::string_view event : kSerfMemberEvents) {
        if (!has(spec.serf_events, event)) continue;
        std::string lines;
        for (const json::value& change : changes) {
            const json::value& before = value_at(change, "old");
            const json::value& after = value_at(change, "new");
            if (serf_event_of(before, after) != event) continue;
            lines += serf_line(after.is_null() ? before : after);
        }
        if (!lines.empty()) commands.push_back(serf_command(spec, self, event, lines));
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
