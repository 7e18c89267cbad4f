#include <cmath>

#include "cli/daemon_command.hpp"
#include "cli/views/trace_tree.hpp"
#include "control/event_id.hpp"

namespace grapevine::cli {

namespace {

struct Trace : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption event{this, "event EVENT", "Its id, as grapevine publish --trace prints it.",
                     kRequired};
    TextOption svg_file{this, "--svg FILE", "Write a picture of the tree to this file."};
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for members that do not answer.",
                           {.preset = "2s", .max = "30s", .takes_plain_seconds = true}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const auto id = GV_TRY(attempt(control::parse_event_id(*event, "event"), ExitCode::usage));
        std::string path = fmt::format("/events/{}/{}/{}/trace?patience_ms={}", id.publisher,
                                       id.epoch, id.sequence, timeout.ms());
        if (id.channel != 0) path += fmt::format("&channel={}", id.channel);
        connection.timeout_seconds += seconds_of(*timeout);
        const json::value answer = GV_TRY(remote.get(path));
        if (!svg_file->empty()) {
            GV_TRY_VOID(write_text(*svg_file, trace_svg(answer)));
            if (!*is_json) return {};
        }
        return print(answer, trace_text);
    }
};

}  // namespace

void add_trace(Commands& commands) {
    commands.add<Trace>("trace", "Show how an event spread.", R"(Examples:
  grapevine trace 0123456789abcdef-1-42            which member got it from which, and when
  grapevine trace 0123456789abcdef-1-42 --svg tree.svg)");
}

}  // namespace grapevine::cli
