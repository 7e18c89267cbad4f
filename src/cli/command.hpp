#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <concepts>
#include <cstdint>
#include <fmt/core.h>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "cli/console.hpp"
#include "cli/duration_option.hpp"
#include "cli/failure.hpp"
#include "cli/json.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

// What a command consists of, and the headers that most commands need. commands/forget.cpp is a
// short example.
namespace grapevine::cli {

using Texts = std::vector<std::string>;

/// What each command is made with: its entry in the parser, and the terminal.
struct Place {
    CLI::App& app;
    Console& console;
};

/// A command of `grapevine`. Its options are its members; they have their values when `run` is
/// called.
struct Command {
    explicit Command(const Place& place) : app(place.app), console(place.console) {}
    Command(const Command&) = delete;
    Command& operator=(const Command&) = delete;
    virtual ~Command() = default;

    /// Writes results to `console.out` and everything else to `console.err`. `cli::run` prints the
    /// failure.
    virtual Attempt<void> run() = 0;

    /// Succeeds without refusals. Otherwise prints all but the last, which is the failure.
    [[nodiscard]] Attempt<void> fail_with(const std::vector<Refusal>& refusals) const;

    CLI::App& app;  ///< Only for the constructor: the parser has ended when `run` is called.
    Console& console;
    int exit_code = 0;  ///< Of the process, if `run` succeeds.
};

// What an option may have in addition.

struct Required {};
inline constexpr Required kRequired;
/// The value if the user gives none. The help shows it.
template <typename T>
struct Preset {
    T value;
};
struct Range {
    double min;
    double max;
};
struct Choices : Texts {
    using Texts::Texts;
};
/// An empty value is a mistake, such as a variable that is not set, and does not mean "none".
struct NotEmpty {};
/// Another option, declared before, that cannot be given together with this one.
struct Excludes {
    std::string option;
};

/// An option or a positional argument of a command. The parser writes the value into this object.
/// Defined for the types at the end of command.cpp.
template <typename T>
class Option {
public:
    /// `usage`: as in the help, "-n,--count N" or "topic TOPIC". An option that is a list may be
    /// repeated. A single FILE, FOLDER or PATH passes `Console::path`.
    template <typename... Rules>
    Option(Command* command, const std::string& usage, const std::string& help,
           const Rules&... rules)
        : option_(declare(*command, usage, help)) {
        (apply(rules), ...);
    }
    Option(const Option&) = delete;
    Option& operator=(const Option&) = delete;

    const T& operator*() const { return value_; }
    const T* operator->() const { return &value_; }

private:
    CLI::Option& declare(const Command& command, const std::string& usage, const std::string& help);
    void apply(Required);
    void apply(NotEmpty);
    void apply(const Range& range);
    void apply(const Choices& choices);
    void apply(const Excludes& excludes);
    template <typename Value>
    void apply(const Preset<Value>& preset) {
        value_ = static_cast<T>(preset.value);
        show_preset();
    }
    void show_preset();

    T value_{};
    CLI::Option& option_;
};
using Flag = Option<bool>;
using TextOption = Option<std::string>;
using ListOption = Option<Texts>;
using NumberOption = Option<std::uint64_t>;
using DecimalOption = Option<double>;

inline constexpr auto no_text = [](const json::value&, const Paint&) { return std::string(); };

/// A command with the flag --json.
struct JsonCommand : Command {
    using Command::Command;

    Flag is_json{this, "--json", "Print JSON, for scripts."};

    /// Prints an answer as JSON, or as the text that `page` makes of it.
    /// The default is for commands that only report failures.
    template <typename Page = decltype(no_text)>
    Attempt<void> print(const json::value& answer, Page page = no_text) const {
        const Paint paint = console.out_paint();
        console.out << (*is_json ? pretty(answer) : page(answer, paint));
        return {};
    }
};

/// The commands behind one word: behind `grapevine`, or behind a family such as `grapevine state`.
class Commands {
public:
    /// What makes each command, which declares its options. To make all takes milliseconds.
    using All = std::map<const CLI::App*, std::function<std::unique_ptr<Command>()>>;

    /// `all` gets the commands, also those of families.
    Commands(const Place& place, All& all) : place_(place), all_(&all) {}

    /// Adds a command of type T, whose constructor takes a Place and `more`. The help ends with
    /// `examples`. Further commands can be added behind this one.
    template <std::derived_from<Command> T, typename... More>
    Commands add(const std::string& name, const std::string& help, const std::string& examples,
                 More... more) {
        const Commands added = add_word(name, help, examples);
        all_->emplace(&added.place_.app, [place = added.place_, more...] {
            return std::make_unique<T>(place, more...);
        });
        return added;
    }

    /// Adds a word that does nothing without a command behind it.
    Commands add_family(const std::string& name, const std::string& help,
                        const std::string& examples = {});

    /// Another word for the command that returned this object.
    void add_alias(const std::string& name);

    /// The help lists the commands that are added from now on under this title.
    void begin_section(std::string title) { section_ = std::move(title); }

    /// Adds a word that `cli::run` handles itself.
    Commands add_word(const std::string& name, const std::string& help,
                      const std::string& examples);

private:
    Place place_;
    All* all_;
    std::string section_ = "Subcommands";
};

/// Adds every command of `grapevine`; commands/list.cpp.
void add_all(Commands& commands);

/// {"rack": "r1"} of "rack=r1". The failure says `cure` if there is no key or no '='.
Attempt<json::object> object_of(const Texts& pairs, const std::string& cure);

}  // namespace grapevine::cli
