#include "base/limits.hpp"
#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

struct Publish : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption topic{this, "topic TOPIC", "Such as deploy.started.", kRequired};
    Option<std::optional<std::string>> payload{
        this, "payload PAYLOAD", "The payload; else it is read from --file or standard input."};
    TextOption file{this, "-f,--file FILE", "Read the payload from this file.",
                    Excludes{"payload"}};
    ListOption after{this, "--after EVENT",
                     "The id of an event that subscribers must get first. May be repeated."};
    Flag is_traced{this, "--trace",
                   "Let members record how they receive the event, and print its id for: grapevine "
                   "trace."};

    Attempt<void> run() override {
        const std::string source = file->empty() ? "-" : *file;
        const std::string bytes =
            *payload ? **payload : GV_TRY(read_bytes(source, kEventPayloadBytesMax, console));
        if (bytes.size() > kEventPayloadBytesMax) {
            return fail(ExitCode::failed,
                        fmt::format("the payload is longer than {} bytes", kEventPayloadBytesMax),
                        "store it elsewhere, and publish where to get it");
        }
        std::string path = "/events";
        add_query(path, "topic", *topic);
        if (*is_traced) add_query(path, "trace", "1");
        for (const std::string& event : *after) add_query(path, "after", event);
        const json::value receipt =
            GV_TRY(remote.send_bytes("POST", path, bytes, "application/octet-stream"));
        if (*is_json) {
            console.out << pretty(receipt);
        } else if (*is_traced) {
            console.out << safe_text(text_at(receipt, "id")) << "\n";
        }
        return {};
    }
};

}  // namespace

void add_publish(Commands& commands) {
    commands.add<Publish>("publish", "Publish an event to all members.", R"#(Examples:
  grapevine publish deploy.started "version 12"
  grapevine publish config.changed --file app.json
  date | grapevine publish clock.tick
  grapevine trace "$(grapevine publish --trace deploy.started)")#");
}

}  // namespace grapevine::cli
