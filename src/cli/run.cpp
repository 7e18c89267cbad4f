#include "cli/run.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <fmt/core.h>
#include <memory>
#include <ostream>
#include <utility>

#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/duration.hpp"
#include "cli/daemon_command.hpp"
#include "cli/demo/living_demo.hpp"
#include "cli/help.hpp"
#include "cli/manual.hpp"
#include "cli/pointers.hpp"

namespace grapevine::cli {

namespace {

constexpr std::string_view kExitCodes = R"(Exit codes of grapevine:

  0  success
  1  refused, or failed; standard error says why, and how to correct it
  2  the command line is invalid
  3  no daemon answers at that URL
  4  the named object does not exist
  5  it did not happen in time
  6  `grapevine status` has found problems
  130  ended by Ctrl-C
)";

constexpr std::string_view kEnvironment = R"(Variables that the commands read (flags override them):

  GRAPEVINE_URL          the daemon's HTTP API: http://127.0.0.1:9470
  GRAPEVINE_STATE        without a URL: the state folder of the daemon
  GRAPEVINE_CONFIG       without both: its configuration file
  GRAPEVINE_TOKEN        access token
  GRAPEVINE_TOKEN_FILE   file with the access token
  GRAPEVINE_OVERLAY      the overlay; each environment, such as staging, has its own
  GRAPEVINE_CA           PEM file of trusted certificate authorities for https
  GRAPEVINE_SCENARIOS    folder of scenarios for `grapevine sim`
  TMPDIR                 where the demo runs, and where commands look for it
  NO_COLOR               set to anything: no colours

The variables of `grapevine agent` are in docs/reference/configuration.md.
)";

constexpr ManualSection kManualSections[] = {{"ENVIRONMENT", kEnvironment},
                                             {"EXIT STATUS", kExitCodes}};

std::string see_help(const CLI::App& app) {
    return fmt::format("see: {} --help", path_of(app));
}

std::vector<CLI::App*> commands_of(CLI::App& app) {
    return app.get_subcommands([](CLI::App*) { return true; });
}

/// Without the help flag.
Texts flags_of(const CLI::App& app) {
    Texts flags;
    for (const CLI::Option* option : app.get_options()) {
        for (const std::string& name : option->get_lnames()) {
            if (name != "help") flags.push_back("--" + name);
        }
    }
    return flags;
}

Texts names_of_commands(CLI::App& app) {
    Texts names;
    for (const CLI::App* command : commands_of(app)) names.push_back(command->get_name());
    return names;
}

Attempt<CLI::App*> find_command(CLI::App& app, const std::string& word) {
    for (CLI::App* command : commands_of(app)) {
        if (command->check_name(word)) return command;
    }
    const Texts names = names_of_commands(app);
    const std::vector<std::string_view> known(names.begin(), names.end());
    std::string cure = nearest_cure(word, known);
    if (app.get_parent() == nullptr && !nearest_name(word, known)) cure = see_help(app);
    if (const auto pointer = pointer_for_command(word); pointer && app.get_parent() == nullptr)
        cure = *pointer;
    return fail(ExitCode::usage, fmt::format("'{} {}' is not a command", path_of(app), word), cure);
}

/// Consul also takes its long flags with one dash.
Attempt<void> check_not_of_consul(const CLI::App& app, const std::string& word) {
    const std::string flag = word.substr(0, word.find('='));
    if (path_of(app) != "grapevine agent" || app.get_option_no_throw(flag) != nullptr) return {};
    const std::string message = fmt::format("'{}' has no flag {}", path_of(app), flag);
    if (const auto pointer = pointer_for_agent_flag(flag))
        return fail(ExitCode::usage, message, std::string(*pointer));
    if (flag.starts_with("--") || app.get_option_no_throw('-' + flag) == nullptr) return {};
    return fail(ExitCode::usage, message, fmt::format("did you mean -{}?", flag));
}

/// `value`: what follows the flag.
std::string cure_of_unknown_flag(const CLI::App& app, const std::string& flag,
                                 const std::string& value) {
    const Texts flags = flags_of(app);
    const auto nearest =
        nearest_name(flag, std::vector<std::string_view>(flags.begin(), flags.end()));
    if (nearest) return fmt::format("did you mean {}?", *nearest);
    const bool is_time = parse_duration(value) || parse_number<double>(value);
    if (!is_time || app.get_option_no_throw("--timeout") == nullptr) return see_help(app);
    return "for a deadline, write --timeout; for other flags, " + see_help(app);
}

/// `value`: what follows the flag.
std::unexpected<Failure> no_such_flag(const CLI::App& app, const std::string& flag,
                                      const std::string& value) {
    std::string cure = cure_of_unknown_flag(app, flag, value);
    if (cure == see_help(app) &&
        std::ranges::any_of(app.get_options(), &CLI::Option::get_positional))
        cure = "write -- before the arguments if one begins with a dash; for the flags, " + cure;
    return fail(ExitCode::usage,
                fmt::format("'{}' has no flag {}", path_of(app), shortened(safe_text(flag))), cure);
}

/// Finds unknown commands and flags before the library parses: its own message would be about what
/// is missing because of them. Calls `enter` for each command that is named, before it looks at
/// its flags, and returns the last.
Attempt<CLI::App*> check_names(CLI::App& root, const Texts& arguments,
                               const std::function<void(const CLI::App&)>& enter) {
    CLI::App* app = &root;
    for (std::size_t index = 0; index < arguments.size(); ++index) {
        const std::string& word = arguments[index];
        if (word == "--") break;
        if (word.starts_with('-')) GV_TRY_VOID(check_not_of_consul(*app, word));
        if (word.starts_with("--")) {
            const std::size_t equals = word.find('=');
            const std::string flag = word.substr(0, equals);
            const CLI::Option* option = app->get_option_no_throw(flag);
            if (option == nullptr) {
                const std::string next = index + 1 < arguments.size() ? arguments[index + 1] : "";
                const bool is_joined = equals != std::string::npos;
                return no_such_flag(*app, flag, is_joined ? word.substr(equals + 1) : next);
            }
            const bool is_next_a_flag =
                index + 1 < arguments.size() && arguments[index + 1].starts_with("-");
            const bool takes_value = option->get_items_expected_min() > 0 ||
                                     (option->get_items_expected_max() > 0 && !is_next_a_flag);
            if (takes_value && equals == std::string::npos) ++index;
        } else if (word.starts_with("-") && word.size() > 1) {
            const CLI::Option* option = app->get_option_no_throw(word.substr(0, 2));
            const bool takes_value = option != nullptr && option->get_items_expected_max() > 0;
            if (takes_value && word.size() == 2) ++index;
            // The library would show the help for the value -hello.
            const bool is_flag = takes_value || (option != nullptr && word.size() == 2);
            const bool is_argument = word[1] == ' ' || (word[1] >= '0' && word[1] <= '9');
            if (!is_flag && !is_argument) return no_such_flag(*app, word, "");
        } else if (!commands_of(*app).empty()) {
            app = GV_TRY(find_command(*app, word));
            enter(*app);
        }
    }
    return app;
}

/// The library splits "[a,b]" into a list, and ends a command at "++". It takes such a word as it
/// is if this character stands before it.
constexpr char kShield = '\1';

/// Returns the arguments for the library. The options of `command` then remove the shields.
Texts shielded(Texts arguments, CLI::App& command) {
    for (std::string& word : arguments) {
        if (word.starts_with('[') || word.starts_with(kShield) || word == "++")
            word.insert(0, 1, kShield);
    }
    for (CLI::Option* option : command.get_options()) {
        option->transform(
            [](const std::string& word) { return word.substr(word.starts_with(kShield) ? 1 : 0); });
    }
    return arguments;
}

std::string message_of(const CLI::ParseError& error) {
    std::string message = error.what();
    std::erase(message, kShield);
    return message;
}

/// The last command that was named.
CLI::App& selected(CLI::App& root) {
    CLI::App* app = &root;
    while (!app->get_subcommands().empty()) app = app->get_subcommands().front();
    return *app;
}

/// A flag takes all words up to the next flag. Limits each to one; false if that changes nothing.
bool limit_flags_to_one_value(CLI::App& app) {
    bool is_changed = false;
    for (CLI::Option* option : app.get_options()) {
        if (option->get_positional() || !option->get_allow_extra_args()) continue;
        is_changed = is_changed || option->count() > 1;
        option->allow_extra_args(false);
    }
    return is_changed;
}

/// The cure for a missing argument, which a flag with an optional value may have taken.
std::string cure_of_missing(const CLI::App& app) {
    for (const CLI::Option* option : app.get_options()) {
        if (option->get_expected_min() > 0 || option->get_expected_max() != 1) continue;
        if (option->get_positional() || option->count() == 0) continue;
        if (option->results().back() == option->get_default_str()) continue;
        return fmt::format("{} has taken '{}' as its value: write the name before the flags",
                           option->get_name(), option->results().back());
    }
    return see_help(app);
}

/// In `--meta a=1 b=2`, the second pair is an argument too many.
std::string cure_of_extras(const CLI::App& app) {
    const bool has_pair = std::ranges::any_of(
        app.remaining(), [](const std::string& word) { return word.contains('='); });
    for (const CLI::Option* option : app.get_options()) {
        if (has_pair && option->count() > 0 && option->results().back().contains('='))
            return fmt::format("write {} before each KEY=VALUE", option->get_name());
    }
    return see_help(app);
}

/// In `token --url URL list` the flag belongs to `token`, and `list` would ask another daemon.
Attempt<void> check_no_early_flags(const CLI::App& app) {
    if (app.get_option_no_throw("--url") == nullptr) return {};
    for (const CLI::Option* option : app.get_parent()->get_options()) {
        if (option->count() == 0) continue;
        return fail(ExitCode::usage,
                    fmt::format("{} stands before '{}'", option->get_name(), app.get_name()),
                    fmt::format("write the flags behind '{}'", path_of(app)));
    }
    return {};
}

void describe_into(CLI::App& app, const std::string& path, std::vector<CommandInfo>& into) {
    into.push_back({path, app.get_description(), flags_of(app), names_of_commands(app)});
    for (CLI::App* command : commands_of(app)) {
        describe_into(*command, path + (path.empty() ? "" : " ") + command->get_name(), into);
    }
}

class Program {
public:
    explicit Program(Console& console)
        : console_(console),
          root_("Grapevine is a gossip daemon for messages, shared state and service discovery.",
                "grapevine") {
        root_.set_help_flag("-h,--help", "Show this help.");
        root_.set_version_flag("--version", "grapevine " GRAPEVINE_VERSION, "Show the version.");
        root_.footer(
            "`grapevine demo` shows it at work. `grapevine COMMAND --help` shows more, with "
            "examples.");
        // Otherwise an argument that is also the name of a command would begin that command.
        root_.require_subcommand(0, 1);
        Commands commands({root_, console}, unmade_);
        add_all(commands);
        commands.add_word("help",
                          "Show help for a command, or: all, exit-codes, environment, manual.",
                          R"(Examples:
  grapevine help record set
  grapevine help all agent                         also the rare flags
  grapevine help exit-codes
  grapevine help manual state | man -l -)");
    }

    /// With the options of all commands.
    CLI::App& whole() {
        while (!unmade_.empty()) make(*unmade_.begin()->first);
        return root_;
    }

    /// Returns the command, which does not need the parser any more. Null: the user asked for
    /// help or for the version, and has got it.
    Attempt<std::unique_ptr<Command>> parse(const Texts& arguments) {
        if (!arguments.empty() && arguments.front() == "help") {
            return help(Texts(arguments.begin() + 1, arguments.end()));
        }
        CLI::App* const named =
            GV_TRY(check_names(root_, arguments, [this](const CLI::App& app) { make(app); }));
        return parse_checked(shielded(arguments, *named));
    }

private:
    void make(const CLI::App& app) {
        if (const auto maker = unmade_.extract(&app)) made_.emplace(&app, maker.mapped()());
    }

    Attempt<std::unique_ptr<Command>> parse_checked(const Texts& arguments) {
        // The library reports by exceptions; they end here.
        try {
            root_.parse(Texts(arguments.rbegin(), arguments.rend()));
        } catch (const CLI::CallForHelp&) {
            return show(help_of(selected(root_)));
        } catch (const CLI::CallForVersion& version) {
            return show(std::string(version.what()) + "\n");
        } catch (const CLI::RequiredError& error) {
            // In `--seed ADDRESS NAME --json` the second word is the argument that seems missing.
            if (limit_flags_to_one_value(selected(root_))) return parse_checked(arguments);
            return fail(ExitCode::usage, error.what(), cure_of_missing(selected(root_)));
        } catch (const CLI::ExtrasError& error) {
            return fail(ExitCode::usage, message_of(error), cure_of_extras(selected(root_)));
        } catch (const CLI::ParseError& error) {
            return fail(ExitCode::usage, message_of(error), see_help(selected(root_)));
        }
        const auto command = made_.find(&selected(root_));
        if (command == made_.end()) return show(help_of(root_));
        GV_TRY_VOID(check_no_early_flags(selected(root_)));
        if (const auto* const of_overlay = dynamic_cast<OverlayCommand*>(command->second.get()))
            GV_TRY_VOID(of_overlay->check_environment());
        if (auto* const asking = dynamic_cast<DaemonCommand*>(command->second.get()))
            use_living_demo(path_of(selected(root_)), console_, asking->connection);
        return std::move(command->second);
    }

    std::unique_ptr<Command> show(std::string_view text) {
        console_.out << text;
        return nullptr;
    }

    Attempt<std::unique_ptr<Command>> help(const Texts& words) {
        if (words == Texts{"exit-codes"}) return show(kExitCodes);
        if (words == Texts{"environment"}) return show(kEnvironment);
        CLI::App* app = &whole();
        const bool is_manual = !words.empty() && words.front() == "manual";
        const bool is_all = !words.empty() && words.front() == "all";
        for (const std::string& word : std::span(words).subspan(is_manual || is_all ? 1 : 0)) {
            if (word == "-h" || word == "--help") {
                if (app == &root_) app = GV_TRY(find_command(root_, "help"));
                break;
            }
            app = GV_TRY(find_command(*app, word));
        }
        if (is_manual) return show(manual_of(*app, kManualSections));
        return show(help_of(*app, is_all ? Entries::all : Entries::usual));
    }

    Console& console_;
    CLI::App root_;
    Commands::All unmade_;
    std::map<const CLI::App*, std::unique_ptr<Command>> made_;
};

/// Returns the exit code.
Attempt<int> run_command(const Texts& arguments, Console& console) {
    // The parser ends here: a daemon would keep its half a megabyte while it runs.
    const std::unique_ptr<Command> command = GV_TRY(Program(console).parse(arguments));
    if (!command) return 0;
    GV_TRY_VOID(command->run());
    return command->exit_code;
}

}  // namespace

int run(const std::vector<std::string>& arguments, Console& console) {
    auto result = run_command(arguments, console);
    console.out.flush();
    if (result && !console.out) {
        // A script must not take half an answer for a whole one.
        result = fail(ExitCode::failed, "the output could not be written", "is the disk full?");
    }
    if (result) return *result;
    console.err << describe(result.error()) << std::flush;
    return static_cast<int>(result.error().code);
}

std::vector<CommandInfo> describe_commands(Console& console) {
    Program program(console);
    std::vector<CommandInfo> all;
    describe_into(program.whole(), "", all);
    return all;
}

}  // namespace grapevine::cli
