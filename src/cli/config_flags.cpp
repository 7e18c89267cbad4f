#include "cli/config_flags.hpp"

#include <CLI/App.hpp>
#include <array>
#include <fmt/core.h>

#include "daemon/settings/config_keys.hpp"

namespace grapevine::cli {

namespace {

using daemon::KeyType;

/// In the order of `KeyType`.
constexpr std::array kValueNames = {"TEXT",     "PATH",   "ADDRESS:PORT", "NUMBER",   "SIZE",
                                    "DURATION", "CHOICE", "LIST",         "KEY=VALUE"};

std::string group_of(const daemon::Key& key) {
    if (key.is_of_overlay()) return "Overlay";
    if (key.name.starts_with("http.")) return "HTTP";
    if (key.name.starts_with("log.")) return "Log";
    return "Daemon";
}

std::string flag_help(const daemon::Key& key) {
    std::string text(key.description);
    if (!key.choices.empty()) {
        text += " One of:";
        for (const auto choice : key.choices) text += fmt::format(" {}", choice);
        text += ".";
    }
    if (key.type == KeyType::size || key.type == KeyType::duration) {
        text += fmt::format(" {}.", daemon::range_of(key));
    }
    if (!key.default_text.empty()) text += fmt::format(" Default: {}.", key.default_text);
    return text;
}

bool is_of_native_overlay(const daemon::Key& key) {
    return !std::holds_alternative<std::monostate>(key.field) && key.name != "overlay.protocol" &&
           key.where == daemon::Key::Where::everywhere;
}

}  // namespace

ConfigFlags::ConfigFlags(Command* command, Keys keys) {
    for (const daemon::Key& key : daemon::config_keys()) {
        if (key.name == "config" || key.where == daemon::Key::Where::only_in_file) continue;
        if (key.where == daemon::Key::Where::not_as_flag) continue;
        if (keys == Keys::of_overlay && !is_of_native_overlay(key)) continue;
        CLI::Option* option =
            command->app.add_option(key.flag(), given_[std::string(key.name)], flag_help(key));
        const bool is_many = key.type == KeyType::list || key.type == KeyType::labels;
        using Policy = CLI::MultiOptionPolicy;
        option->type_name(kValueNames[static_cast<std::size_t>(key.type)])
            ->expected(1)
            ->multi_option_policy(is_many ? Policy::TakeAll : Policy::TakeLast)
            ->group(keys == Keys::all ? group_of(key) : std::string("Settings"));
        // Otherwise `--bind ADDRESS NAME` takes both words, and keeps the last.
        if (!is_many && key.alone.empty()) option->allow_extra_args(false);
        if (!key.alone.empty()) option->expected(0, 1)->default_str(std::string(key.alone));
    }
}

}  // namespace grapevine::cli
