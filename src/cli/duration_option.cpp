#include "cli/duration_option.hpp"

#include <CLI/App.hpp>
#include <cassert>
#include <utility>

#include "base/text.hpp"
#include "base/text/duration.hpp"
#include "cli/daemon_command.hpp"
#include "daemon/settings/config_values.hpp"

namespace grapevine::cli {
namespace {

/// Of a text in `DurationRules`.
Duration rule_duration(const std::string& text, Duration if_empty = {}) {
    const auto duration = parse_duration(text);
    assert(duration || text.empty());
    return duration.value_or(if_empty);
}

/// The error is the message for the user.
std::expected<Duration, std::string> read_duration(std::string text, const DurationRules& rules) {
    if (const auto number = parse_number<double>(text); number && !rules.bare_unit.empty()) {
        text = (text.contains('e') ? fmt::format("{:f}", *number) : text) + rules.bare_unit;
    }
    const auto milliseconds = daemon::parse_duration_ms(text);
    if (!milliseconds) {
        return std::unexpected(milliseconds.error().message + "; write it as 500ms, 2s or 1m");
    }
    const Duration duration = std::chrono::milliseconds(*milliseconds);
    if (duration < rule_duration(rules.min)) {
        return std::unexpected(fmt::format("{} is too short; give at least {}", text, rules.min));
    }
    if (duration > rule_duration(rules.max, Duration::max())) {
        return std::unexpected(fmt::format("{} is too long; give at most {}", text, rules.max));
    }
    return duration;
}

/// `take` returns the message of an error, or an empty text.
CLI::Option& declare_duration(CLI::App& app, const std::string& name, std::string help,
                              const DurationRules& rules,
                              std::function<std::string(const std::string&)> take) {
    if (CLI::Option* shared = app.get_option_no_throw(name)) app.remove_option(shared);
    if (!rules.max.empty()) help += fmt::format(" From {} to {}.", rules.min, rules.max);
    if (!rules.preset.empty()) help += fmt::format(" Default: {}.", rules.preset);
    CLI::Option* option = app.add_option(name)->description(help)->type_name("DURATION");
    if (!rules.excludes.empty()) option->excludes(rules.excludes);
    return *option->check(std::move(take));
}

}  // namespace

CLI::Option& add_duration_flag(const Command& command, const std::string& name,
                               const std::string& help, const DurationRules& rules,
                               std::function<void(Duration)> take) {
    const auto read = [rules, take = std::move(take)](const std::string& text) {
        if (text.empty() && rules.preset.empty()) return std::string();
        const auto duration = read_duration(text, rules);
        if (duration) take(*duration);
        return duration ? std::string() : duration.error();
    };
    return declare_duration(command.app, name, help, rules, read);
}

DurationOption::DurationOption(const DurationRules& rules) : preset_(rule_duration(rules.preset)) {}

DurationOption::DurationOption(Command* command, const std::string& name, const std::string& help,
                               const DurationRules& rules)
    : DurationOption(rules) {
    add_duration_flag(*command, name, help, rules, [this](Duration given) { given_ = given; });
}

std::string DurationOption::text() const {
    return daemon::format_duration_ms(ms());
}

Deadline::Deadline(DaemonCommand* command, const std::string& old_name, const std::string& help,
                   const DurationRules& rules)
    : DurationOption(rules) {
    const CLI::Option* old =
        add_duration_flag(*command, old_name, help, rules, [this](Duration given) {
            given_ = given;
        }).group("");
    const auto read = [this, command, old, old_name,
                       rules](const std::string& text) -> std::string {
        const bool is_plain = parse_number<double>(text).value_or(0) != 0;
        const auto duration = read_duration(text, is_plain ? request_timeout_rules() : rules);
        if (!duration) return duration.error();
        if (!is_plain) {
            given_ = *duration;
            return old->count() == 0 ? "" : old_name + " is its older name; give only one of them";
        }
        command->connection.timeout_seconds = seconds_of(*duration);
        if (old->count() == 0) {
            command->console.err << fmt::format(
                "warning: --timeout {0} limits each request; to limit the wait, write {0}s\n",
                text);
        }
        return "";
    };
    declare_duration(command->app, "--timeout", help, rules, read);
}

}  // namespace grapevine::cli
