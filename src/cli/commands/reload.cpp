#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

struct Reload : DaemonCommand {
    /// A reload may open overlays again, which reads their shared maps from the disk.
    explicit Reload(const Place& place) : DaemonCommand(place, {.timeout_seconds = 60}) {}

    Attempt<void> run() override {
        const json::value answer = GV_TRY(remote.send_bytes("POST", "/v1/reload"));
        for (const json::value& key : items_at(answer, "keys_needing_restart")) {
            console.err << fmt::format(
                "warning: {} has changed and takes effect at the next start\n",
                safe_text(text_of(key)));
        }
        std::vector<Refusal> problems;
        for (const json::value& problem : items_at(answer, "problems")) {
            problems.push_back(
                {.message = text_at(problem, "text"), .cure = text_at(problem, "cure")});
        }
        GV_TRY_VOID(print(answer));
        return fail_with(problems);
    }
};

}  // namespace

void add_reload(Commands& commands) {
    commands.add<Reload>("reload",
                         "Make the daemon read its configuration, secrets and services.d again.",
                         R"(Examples:
  grapevine reload

It fails, and says why, if the configuration is refused or a service file is left out. An error
in the configuration or in a file of secrets changes nothing. A bad service file does not affect
the others. The streams of a replaced client token end.)");
}

}  // namespace grapevine::cli
