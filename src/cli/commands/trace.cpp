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
    DecimalOption wait_seconds{this, "--wait SECONDS",
                               "How long to wait for members that do not answer.", Preset{2},
                               Range{0.001, 30}};

    Attempt<void> run() override {
        const auto id = GV_TRY(attempt(control::parse_event_id(*event, "event"), ExitCode::usage));
        std::string path = fmt::format("/events/{}/{}/{}/trace?patience_ms={}", id.publisher,
                                       id.epoch, id.sequence, std::llround(*wait_seconds * 1000));
        if (id.channel != 0) path += fmt::format("&channel={}", id.channel);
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
