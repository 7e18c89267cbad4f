#pragma once

#include <cstdint>
#include <string>

namespace CLI {
class App;
class Option;
}  // namespace CLI

// The text of --help. The parser's own help shows its syntax for types, and breaks no lines.
namespace grapevine::cli {

/// "grapevine record set"
std::string path_of(const CLI::App& app);

/// What follows the path of a command: "[OPTIONS] TOPIC [PAYLOAD]".
std::string usage_of(const CLI::App& app);

/// "-n, --count N", or "TOPIC" of an argument.
std::string label_of(const CLI::Option& option);

/// Its description, and how it relates to other flags.
std::string explanation_of(const CLI::Option& option);

/// `usual` leaves out the rare entries of the three pages that would not fit a screen.
enum class Entries : std::uint8_t { usual, all };

/// At most 100 columns wide, if the examples of the command are.
std::string help_of(const CLI::App& app, Entries entries = Entries::usual);

}  // namespace grapevine::cli
