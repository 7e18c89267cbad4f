#include "cli/command.hpp"

#include <CLI/CLI.hpp>
#include <cmath>
#include <fmt/ranges.h>
#include <limits>
#include <ostream>

#include "base/text.hpp"

namespace grapevine::cli {

namespace {

/// Replaces `~` before the command gets the value.
CLI::Validator as_path(const Console& console) {
    const auto expand = [&console](std::string& text) {
        const auto path = console.path(text);
        if (!path) return fmt::format("{}; {}", path.error().message, path.error().cure);
        text = *path;
        return std::string();
    };
    return CLI::Validator(expand, "");
}

/// The flags of settings separate labels by commas. Here a comma or a blank is part of the value.
CLI::Validator as_one_pair(const Console& console, const std::string& flag) {
    const auto warn = [&console, flag](const std::string& text) {
        const std::size_t separator = text.find_first_of(", ", text.find('='));
        if (text.find('=', separator) != std::string::npos) {
            console.err << fmt::format(
                "warning: '{}' is one KEY=VALUE with a {} in its value; for several, repeat "
                "{}\n",
                safe_text(text), text[separator] == ',' ? "comma" : "blank", flag);
        }
        return std::string();
    };
    return CLI::Validator(warn, "");
}

/// The library would read 050 as octal, and -1 as the largest number without a sign.
template <typename Integer>
CLI::Validator as_decimal() {
    const auto rewrite = [](std::string& text) {
        const auto number = parse_number<Integer>(text.starts_with('+') ? text.substr(1) : text);
        if (!number) {
            return fmt::format("'{}' is not a whole number from {} to {}", safe_text(text),
                               std::numeric_limits<Integer>::min(),
                               std::numeric_limits<Integer>::max());
        }
        text = std::to_string(*number);
        return std::string();
    };
    return CLI::Validator(rewrite, "");
}

void add_sentence(CLI::Option& option, const std::string& sentence) {
    option.description(option.get_description() + " " + sentence);
}

}  // namespace

template <typename T>
CLI::Option& Option<T>::declare(const Command& command, const std::string& usage,
                                const std::string& help) {
    CLI::App& app = command.app;
    if constexpr (std::same_as<T, bool>) {
        return *app.add_flag(usage, value_, help);
    } else {
        const std::size_t blank = usage.find(' ');
        const std::string names = usage.substr(0, blank);
        // An option of the command replaces one of the same name that many commands share.
        if (CLI::Option* shared = app.get_option_no_throw(names)) app.remove_option(shared);
        CLI::Option* option = app.add_option(names, value_, help);
        const std::string kind = usage.substr(blank + 1);
        option->type_name(kind);
        if (std::same_as<T, std::int64_t>) option->transform(as_decimal<std::int64_t>());
        if (std::same_as<T, std::uint64_t> || std::same_as<T, std::optional<std::uint64_t>>)
            option->transform(as_decimal<std::uint64_t>());
        if (kind == "KEY=VALUE") option->check(as_one_pair(command.console, names));
        if (!std::same_as<T, Texts> && (kind == "FILE" || kind == "FOLDER" || kind == "PATH"))
            option->transform(as_path(command.console));
        if (std::same_as<T, Texts> && names.starts_with('-')) {
            option->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
            // Else a "--" behind it would be taken for its end, and not for that of all options.
            option->allow_extra_args(false);
        }
        return *option;
    }
}

template <typename T>
void Option<T>::apply(Required) {
    option_.required();
}

template <typename T>
void Option<T>::apply(NotEmpty) {
    option_.check(
        [](const std::string& value) { return std::string(value.empty() ? "is empty" : ""); });
}

template <typename T>
void Option<T>::apply(const Range& range) {
    // Whole numbers are also shown as such.
    if constexpr (std::same_as<T, double> || std::same_as<T, std::optional<double>>) {
        option_.check(CLI::Range(range.min, range.max).description(""));
    } else {
        option_.check(CLI::Range(std::llround(range.min), std::llround(range.max)).description(""));
    }
    add_sentence(option_, fmt::format("From {} to {}.", range.min, range.max));
}

template <typename T>
void Option<T>::apply(const Choices& choices) {
    option_.check(CLI::IsMember(Texts(choices)).description(""));
    add_sentence(option_, fmt::format("One of: {}.", fmt::join(choices, " ")));
}

template <typename T>
void Option<T>::apply(const Excludes& excludes) {
    option_.excludes(excludes.option);
}

template <typename T>
void Option<T>::show_preset() {
    if constexpr (fmt::is_formattable<T>::value) {
        add_sentence(option_, fmt::format("Default: {}.", value_));
    }
}

template class Option<bool>;
template class Option<double>;
template class Option<std::int64_t>;
template class Option<std::uint64_t>;
template class Option<std::string>;
template class Option<Texts>;
template class Option<std::optional<double>>;
template class Option<std::optional<std::uint64_t>>;
template class Option<std::optional<std::string>>;

Attempt<void> Command::fail_with(const std::vector<Refusal>& refusals) const {
    if (refusals.empty()) return {};
    for (std::size_t index = 0; index + 1 < refusals.size(); ++index) {
        console.err << describe(to_failure(refusals[index]));
    }
    return fail(ExitCode::failed, refusals.back().message, refusals.back().cure);
}

Commands Commands::add_word(const std::string& name, const std::string& help,
                            const std::string& examples) {
    CLI::App* app = place_.app.add_subcommand(name, help);
    app->set_help_flag("-h,--help", "Show this help.");
    app->footer(examples);
    app->group(section_);
    return Commands({*app, place_.console}, *all_);
}

Commands Commands::add_family(const std::string& name, const std::string& help,
                              const std::string& examples) {
    const Commands family = add_word(name, help, examples);
    family.place_.app.require_subcommand(1);
    return family;
}

void Commands::add_alias(const std::string& name) {
    place_.app.alias(name);
}

Attempt<json::object> object_of(const Texts& pairs, const std::string& cure) {
    json::object object;
    for (const std::string& pair : pairs) {
        const std::size_t equals = pair.find('=');
        if (equals == std::string::npos || equals == 0) {
            return fail(ExitCode::usage, fmt::format("'{}' is not KEY=VALUE", pair), cure);
        }
        object[pair.substr(0, equals)] = pair.substr(equals + 1);
    }
    return object;
}

}  // namespace grapevine::cli
