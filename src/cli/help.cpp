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
        if (other->get_group().empty()) continue;
        excluded.insert(other->get_positional() ? label_of(*other) : other->get_name());
    }
    if (!excluded.empty()) text += fmt::format(" Not with {}.", fmt::join(excluded, ", "));
    return text;
}

std::string help_of(const CLI::App& app) {
    HelpSections sections = {{"Arguments", ""}};
    for (const CLI::Option* option : app.get_options()) {
        add_help_entry(sections, option->get_positional() ? "Arguments" : option->get_group(),
                       label_of(*option), explanation_of(*option));
    }
    for (const CLI::App* command : app.get_subcommands({})) {
        add_help_entry(sections, command->get_group(), command->get_name(),
                       command->get_description());
    }
    std::string text = wrapped("", app.get_description(), kHelpColumns);
    text += fmt::format("\nUsage: {} {}\n", path_of(app), usage_of(app));
    for (const auto& [title, lines] : sections) {
        if (!lines.empty()) text += fmt::format("\n{}:\n{}", title, lines);
    }
    return app.get_footer().empty() ? text : fmt::format("{}\n{}\n", text, app.get_footer());
}

}  // namespace grapevine::cli
