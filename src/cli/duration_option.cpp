#include "cli/duration_option.hpp"

#include <CLI/App.hpp>
#include <cassert>
#include <fmt/format.h>
#include <utility>

#include "base/text.hpp"
#include "base/text/duration.hpp"
#include "cli/command.hpp"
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
    if (const auto number = parse_number<double>(text); number && rules.takes_plain_seconds) {
        text = (text.contains('e') ? fmt::format("{:f}", *number) : text) + 's';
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
    CLI::App& app = command.app;
    if (CLI::Option* shared = app.get_option_no_throw(name)) app.remove_option(shared);
    std::string about = help;
    if (!rules.max.empty()) about += fmt::format(" From {} to {}.", rules.min, rules.max);
    if (!rules.preset.empty()) about += fmt::format(" Default: {}.", rules.preset);
    return *app.add_option(name)->description(about)->type_name("DURATION")->check(read);
}

DurationOption::DurationOption(Command* command, const std::string& name, const std::string& help,
                               const DurationRules& rules)
    : preset_(rule_duration(rules.preset)) {
    add_duration_flag(*command, name, help, rules, [this](Duration given) { given_ = given; });
}

std::string DurationOption::text() const {
    return daemon::format_duration_ms(ms());
}

}  // namespace grapevine::cli
