#include <fmt/core.h>

#include "cli/command.hpp"
#include "cli/source_commit.hpp"

namespace grapevine::cli {

namespace {

struct Version : JsonCommand {
    using JsonCommand::JsonCommand;

    Attempt<void> run() override {
        json::object version{{"version", GRAPEVINE_VERSION}};
        std::string line = "grapevine " GRAPEVINE_VERSION;
        if (!source_commit().empty()) {
            version["commit"] = source_commit();
            line += fmt::format(" (commit {})", source_commit());
        }
        return print(version, [&](auto&, auto&) { return line + "\n"; });
    }
};

}  // namespace

void add_version(Commands& commands) {
    commands.add<Version>("version", "Show the version.", "");
}

}  // namespace grapevine::cli
