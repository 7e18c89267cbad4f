#include <fmt/core.h>
#include <ostream>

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
        version["build"] = build_name();
        GV_TRY_VOID(print(version, [&](auto&, auto&) { return line + "\n"; }));
        // Scripts read the line above, so the build goes to standard error. A package has no such
        // line, because cron mails whatever stands there.
        if (!*is_json && build_name() != "release") {
            console.err << fmt::format(
                "this is a {} build; for measurements, use the packages of ./dev package\n",
                build_name());
        }
        return {};
    }
};

}  // namespace

void add_version(Commands& commands) {
    commands.add<Version>("version", "Show the version.", "");
}

}  // namespace grapevine::cli
