#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <fmt/ranges.h>

#include "cli/command.hpp"
#include "cli/run.hpp"

namespace grapevine::cli {

namespace {

/// Inside single quotes of any of the three shells.
std::string shell_quoted(const std::string& text) {
    return "'" + boost::replace_all_copy(text, "'", "'\\''") + "'";
}

/// A function for bash and zsh that prints the words that can follow a command. It fails if there
/// is no such command. `variable`: a name without a meaning in the shell.
std::string words_function(const std::vector<CommandInfo>& commands, std::string_view variable) {
    std::string cases;
    for (const CommandInfo& command : commands) {
        cases += fmt::format("        {}) {}='{} {}' ;;\n", shell_quoted(command.path), variable,
                             fmt::join(command.commands, " "), fmt::join(command.flags, " "));
    }
    return fmt::format(
        "_grapevine_words() {{\n    local {0}\n    case \"$1\" in\n{1}        *) return 1 ;;\n"
        "    esac\n    echo \"${0}\"\n}}\n",
        variable, cases);
}

constexpr const char* kBash = R"sh(_grapevine() {
    local command='' word current="${COMP_WORDS[COMP_CWORD]}"
    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
        if _grapevine_words "${command:+$command }$word" > /dev/null; then
            command="${command:+$command }$word"
        fi
    done
    COMPREPLY=($(compgen -W "$(_grapevine_words "$command")" -- "$current"))
    if [[ ${#COMPREPLY[@]} -eq 0 && "$current" != -* ]]; then
        COMPREPLY=($(compgen -f -- "$current"))
    fi
}
complete -F _grapevine grapevine
)sh";

constexpr const char* kZsh = R"sh(_grapevine() {
    local command='' word
    for word in "${(@)words[2,CURRENT-1]}"; do
        if _grapevine_words "${command:+$command }$word" > /dev/null; then
            command="${command:+$command }$word"
        fi
    done
    compadd -- $(_grapevine_words "$command") || _files
}
if [ "$funcstack[1]" = "_grapevine" ]; then
    _grapevine "$@"
else
    compdef _grapevine grapevine
fi
)sh";

std::string fish_script(const std::vector<CommandInfo>& commands) {
    std::string text = "# made by: grapevine completion fish\n";
    for (const CommandInfo& command : commands) {
        // True when all words of the path were typed, and no command behind them.
        const std::string seen = "__fish_seen_subcommand_from ";
        std::string condition = seen + boost::replace_all_copy(command.path, " ", "; and " + seen);
        if (command.path.empty()) {
            condition = "__fish_use_subcommand";
        } else if (!command.commands.empty()) {
            condition += fmt::format("; and not {}{}", seen, fmt::join(command.commands, " "));
        }
        condition = shell_quoted(condition);
        for (const std::string& name : command.commands) {
            const std::string path = command.path.empty() ? name : command.path + " " + name;
            text += fmt::format(
                "complete -c grapevine -f -n {} -a {} -d {}\n", condition, name,
                shell_quoted(std::ranges::find(commands, path, &CommandInfo::path)->description));
        }
        for (const std::string& flag : command.flags) {
            text += fmt::format("complete -c grapevine -n {} -l {}\n", condition, flag.substr(2));
        }
    }
    return text;
}

struct Completion : Command {
    using Command::Command;

    TextOption shell{this, "shell SHELL", "Your shell.", kRequired, Choices{"bash", "zsh", "fish"}};

    Attempt<void> run() override {
        const auto commands = describe_commands(console);
        if (*shell == "fish") {
            console.out << fish_script(commands);
        } else {
            const bool is_zsh = *shell == "zsh";
            console.out << (is_zsh ? "#compdef grapevine\n" : "")
                        << "# made by: grapevine completion " << *shell << "\n"
                        << words_function(commands, is_zsh ? "words_" : "words")
                        << (is_zsh ? kZsh : kBash);
        }
        return {};
    }
};

}  // namespace

void add_completion(Commands& commands) {
    commands.add<Completion>("completion", "Print a completion script for a shell.", R"(Examples:
  grapevine completion bash > ~/.local/share/bash-completion/completions/grapevine
  grapevine completion zsh > "${fpath[1]}/_grapevine"
  grapevine completion fish > ~/.config/fish/completions/grapevine.fish)");
}

}  // namespace grapevine::cli
