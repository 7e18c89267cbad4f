#include <algorithm>
#include <array>
#include <fstream>
#include <pwd.h>
#include <sys/stat.h>

#include "base/text.hpp"
#include "base/text/encoding.hpp"
#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

/// The command line of a process. The daemon's unit hides those of other users from it, so the
/// command reads them. Empty if the process here has another user: then the daemon has meant a
/// process of another machine or container.
std::string command_line_of(std::int64_t pid, std::int64_t user) {
    const std::string folder = fmt::format("/proc/{}", pid);
    struct stat status{};
    // A process that may not be dumped, as after a change of its user, belongs to root here.
    if (::stat(folder.c_str(), &status) != 0 || (status.st_uid != user && status.st_uid != 0))
        return "";
    std::array<char, 256> bytes{};
    std::ifstream file(folder + "/cmdline");
    file.read(bytes.data(), bytes.size());
    std::string line(bytes.data(), static_cast<std::size_t>(file.gcount()));
    std::ranges::replace(line, '\0', ' ');
    line.resize(utf8_prefix_bytes(line));
    return std::string(trim(line, kBlanksAndLineEnds));
}

std::string user_name_of(std::int64_t user) {
    std::array<char, 4096> buffer{};
    passwd entry{};
    passwd* found = nullptr;
    ::getpwuid_r(static_cast<uid_t>(user), &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr ? found->pw_name : std::to_string(user);
}

std::string show_who(const json::value& client, const Paint& /*paint*/) {
    const std::string token = text_at(client, "token");
    return safe_text(token.empty() ? text_at(client, "user_name") : "token " + token);
}

std::string show_program(const json::value& client, const Paint& paint) {
    const std::string address = text_at(client, "address");
    std::string name = truth_at(client, "is_dashboard")
                           ? "the dashboard"
                           : safe_text(address.empty() ? text_at(client, "command") : address);
    if (value_at(client, "ended_ms").is_null()) return name;
    return paint(Style::bad, fmt::format("(disconnected {} ago: it did not read) ",
                                         format_age(number_at(client, "ended_ms")))) +
           name;
}

std::string show_followed(const json::value& client, const Paint& /*paint*/) {
    std::string all;
    for (const json::value& topic : items_at(client, "topics")) all += text_of(topic) + " ";
    for (const json::value& prefix : items_at(client, "prefixes"))
        all += fmt::format("keys:{} ", text_of(prefix));
    return shortened(safe_text(trim(all, kBlanksAndLineEnds)));
}

std::string show_behind(const json::value& client, const Paint& /*paint*/) {
    const std::int64_t items = number_at(client, "behind_items");
    const bool is_known =
        truth_at(client, "reports_progress") || items_at(client, "topics").empty();
    if (items == 0) return is_known ? "0" : "unknown";
    return fmt::format("{} ({})", items, format_age(number_at(client, "behind_ms")));
}

std::string clients_table(const json::value& answer, const Paint& paint) {
    return table_of(items_at(answer, "clients"),
                    {{"PID", "/pid", kRight},
                     {"USER", "", {}, show_who},
                     {"FOLLOWS", "", {}, show_followed},
                     {"BEHIND", "", kRight, show_behind},
                     {"MISSED", "/missed_events", kRight, count_in(Style::bad)},
                     {"PROGRAM", "", {}, show_program, kFlowing}},
                    paint);
}

struct ClientsCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        json::array clients = items_at(GV_TRY(remote.get("/clients")), "clients");
        for (json::value& client : clients) {
            if (!client.is_object() || !client.as_object().contains("user")) continue;
            const std::int64_t user = number_at(client, "user");
            const std::string line = command_line_of(number_at(client, "pid"), user);
            client.as_object()["user_name"] = user_name_of(user);
            if (!line.empty()) client.as_object()["command"] = line;
        }
        if (clients.empty()) console.err << "no program is attached to this daemon\n";
        return print(json::object{{"clients", std::move(clients)}}, clients_table);
    }
};

}  // namespace

void add_clients(Commands& commands) {
    commands.add<ClientsCommand>("clients", "List the programs that are attached to this daemon.",
                                 R"(Examples:
  grapevine clients
  grapevine clients --json | jq '.clients[] | select(.missed_events > 0)'

BEHIND counts the events that the program has not read, and the items of all topics that the daemon
has not sent to it yet, with the age of the oldest. Only the libraries for Python, Node, Go and Java
say what a program has read, every two seconds; for other clients BEHIND can be unknown. MISSED
counts the events of the program's own topics that were dropped before it read them. A client that
was disconnected because it did not read stays listed for ten minutes, or while it is frozen. For a
client over TCP, `ss -tnp` finds the process by its address. It needs the rights of an
administrator.)");
}

}  // namespace grapevine::cli
