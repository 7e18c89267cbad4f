#include "cli/help.hpp"

#include <CLI/App.hpp>
#include <algorithm>
#include <fmt/ranges.h>
#include <set>
#include <utility>
#include <vector>

#include "cli/views/text.hpp"

namespace grapevine::cli {
namespace {

constexpr std::size_t kHelpColumns = 100;
constexpr std::size_t kLabelColumns = 30;

/// Titles and their lines, in the order of their first entries.
using HelpSections = std::vector<std::pair<std::string, std::string>>;

/// What most users need in their first month. A flag has a short text here if its own is long.
struct UsualEntry {
    std::string_view page;
    std::string_view name;
    std::string_view title;
    std::string_view text{};
};
constexpr UsualEntry kUsualEntries[] = {
    {"grapevine", "init", "Host commands"},
    {"grapevine", "invite", "Host commands"},
    {"grapevine", "join", "Host commands"},
    {"grapevine", "members", "Host commands"},
    {"grapevine", "publish", "Message and key-value commands"},
    {"grapevine", "subscribe", "Message and key-value commands"},
    {"grapevine", "state", "Message and key-value commands"},
    {"grapevine", "service", "Service commands"},
    {"grapevine", "dns", "Service commands"},
    {"grapevine", "render", "Service commands"},
    {"grapevine", "status", "Monitoring commands"},
    {"grapevine", "history", "Monitoring commands"},
    {"grapevine", "ui", "Monitoring commands"},
    {"grapevine", "info", "Daemon commands"},
    {"grapevine", "agent", "Daemon commands"},
    {"grapevine", "lab", "Learning commands"},
    {"grapevine agent", "--check", "Daemon"},
    {"grapevine agent", "--config", "Daemon", "The configuration file."},
    {"grapevine agent", "--state", "Daemon", "The folder for data that survives a restart."},
    {"grapevine agent", "--services", "Daemon", "The folder with a file for each service."},
    {"grapevine agent", "--name", "Daemon", "The name of this host. Default: the host name."},
    {"grapevine agent", "--host-label", "Daemon", "A label of this host, such as dc=fra."},
    {"grapevine agent", "--ephemeral", "Daemon", "Nobody expects this host to return."},
    {"grapevine agent", "--log-level", "Daemon", "One of: debug info warn error off."},
    {"grapevine agent", "--join", "Overlay", "An invitation to accept at the start."},
    {"grapevine agent", "--overlay", "Overlay", "The overlay to which the next flags apply."},
    {"grapevine agent", "--bind", "Overlay", "Its UDP address. Default: 0.0.0.0:9471."},
    {"grapevine agent", "--seed", "Overlay", "HOST:PORT of other members."},
    {"grapevine agent", "--multicast", "Overlay", "Find the other hosts of this network."},
    {"grapevine agent", "--dns-bind", "Listeners", "Answer DNS queries, as on 127.0.0.1:8600."},
    {"grapevine agent", "--consul-bind", "Listeners", "Serve Consul's API, as on 127.0.0.1:8500."},
    {"grapevine init", "--dns", "Options"},
    {"grapevine init", "--uses", "Options"},
    {"grapevine init", "--expires", "Options"},
    {"grapevine init", "--operator-key", "Options"},
    {"grapevine init", "--json", "Options"},
    {"grapevine init", "--timeout", "Options"},
    {"grapevine init", "--profile", "Settings",
     "How fast failures are detected: fast, lan or wan."},
    {"grapevine init", "--ring-pause", "Settings", "How much longer a host may pause, as 5s."},
    {"grapevine init", "--zone-label", "Settings", "The label that names a host's datacenter."},
};

/// An entry without a title is hidden.
void add_help_entry(HelpSections& sections, const std::string& title, const std::string& label,
                    const std::string& text) {
    if (title.empty()) return;
    auto section = std::ranges::find(sections, title, &HelpSections::value_type::first);
    if (section == sections.end()) section = sections.emplace(section, title, "");
    std::string head = "  " + label;
    if (head.size() + 2 > kLabelColumns) section->second += std::exchange(head, "") + "\n";
    head.resize(kLabelColumns, ' ');
    section->second += wrapped(head, text, kHelpColumns);
}

/// False if the page shows all its entries anyway.
bool add_usual_entries(HelpSections& sections, const CLI::App& app) {
    const std::string page = path_of(app);
    for (const UsualEntry& entry : kUsualEntries) {
        if (entry.page != page) continue;
        const std::string name(entry.name);
        const std::string title(entry.title);
        if (!name.starts_with('-')) {
            add_help_entry(sections, title, name, app.get_subcommand(name)->get_description());
            continue;
        }
        const CLI::Option& option = *app.get_option(name);
        add_help_entry(sections, title, label_of(option),
                       entry.text.empty() ? explanation_of(option) : std::string(entry.text));
    }
    return std::ranges::count(kUsualEntries, page, &UsualEntry::page) > 0;
}

void add_all_entries(HelpSections& sections, const CLI::App& app) {
    for (const CLI::Option* option : app.get_options()) {
        if (!option->get_positional())
            add_help_entry(sections, option->get_group(), label_of(*option),
                           explanation_of(*option));
    }
    for (const CLI::App* command : app.get_subcommands({})) {
        add_help_entry(sections, command->get_group(), command->get_name(),
                       command->get_description());
    }
}

}  // namespace

std::string path_of(const CLI::App& app) {
    const CLI::App* parent = app.get_parent();
    return parent == nullptr ? app.get_name() : path_of(*parent) + " " + app.get_name();
}

std::string usage_of(const CLI::App& app) {
    std::string text = "[OPTIONS]";
    for (const CLI::Option* option : app.get_options()) {
        if (!option->get_positional()) continue;
        const std::string word = label_of(*option) + (option->get_expected_max() > 1 ? "..." : "");
        text += option->get_required() ? " " + word : fmt::format(" [{}]", word);
    }
    if (app.get_subcommands({}).empty()) return text;
    return text + (app.get_require_subcommand_min() > 0 ? " COMMAND" : " [COMMAND]");
}

std::string label_of(const CLI::Option& option) {
    if (option.get_positional()) return option.get_type_name();
    std::string label;
    for (const std::string& letter : option.get_snames()) label += fmt::format("-{}, ", letter);
    label += fmt::format("--{}", fmt::join(option.get_lnames(), ", --"));
    if (option.get_items_expected_max() == 0) return label;
    const std::string value = option.get_type_name();
    return label + (option.get_expected_min() > 0 ? " " + value : fmt::format(" [{}]", value));
}

std::string explanation_of(const CLI::Option& option) {
    std::string text = option.get_description();
    if (option.get_required() && !option.get_positional()) text += " Required.";
    std::set<std::string> excluded;
    for (const CLI::Option* other : option.get_excludes()) {
        excluded.insert(other->get_positional() ? label_of(*other) : other->get_name());
    }
    if (!excluded.empty()) text += fmt::format(" Not with {}.", fmt::join(excluded, ", "));
    return text;
}

std::string help_of(const CLI::App& app, Entries entries) {
    HelpSections sections;
    for (const CLI::Option* option : app.get_options()) {
        if (option->get_positional())
            add_help_entry(sections, "Arguments", label_of(*option), explanation_of(*option));
    }
    const bool is_short = entries == Entries::usual && add_usual_entries(sections, app);
    if (!is_short) add_all_entries(sections, app);
    std::string text = wrapped("", app.get_description(), kHelpColumns);
    text += fmt::format("\nUsage: {} {}\n", path_of(app), usage_of(app));
    for (const auto& [title, lines] : sections) {
        if (!lines.empty()) text += fmt::format("\n{}:\n{}", title, lines);
    }
    if (is_short) {
        text += app.get_parent() == nullptr
                    ? "\n`grapevine help all` lists all commands.\n"
                    : fmt::format("\n`grapevine help all {}` lists all flags.\n", app.get_name());
    }
    return app.get_footer().empty() ? text : fmt::format("{}\n{}\n", text, app.get_footer());
}

}  // namespace grapevine::cli
