#pragma once

#include <string>

#include "cli/json.hpp"

// The answers of the routes of admission, for people.
namespace grapevine::cli {

/// The register. Hosts that are gone are only counted when they are many, unless `shows_all`.
std::string admission_page(const json::value& view, const Paint& paint, bool shows_all);

/// One line about the `withdrawal` of a draft; empty if it changes nothing.
std::string withdrawal_line(const json::value& withdrawal);
/// One line about the answer of `/admission/holders`.
std::string holders_line(const json::value& holders);
/// At most two lines about the open invitations of the register.
std::string open_invitations_lines(const json::value& view);
/// One line with the command that follows an eviction.
std::string next_command_line(const json::value& view);

}  // namespace grapevine::cli
