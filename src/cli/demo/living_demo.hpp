#pragma once

#include <string_view>

#include "cli/console.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// Points `connection` to the first daemon of this user's newest running demo, and says so on
/// standard error. `command` is such as "grapevine state get".
///
/// Does nothing if a daemon is named, set up or awaited, or if the command sets up this host. Call
/// it once, before the command runs: a command that loses its daemon must not change to a demo.
void use_living_demo(std::string_view command, const Console& console, Connection& connection);

}  // namespace grapevine::cli
