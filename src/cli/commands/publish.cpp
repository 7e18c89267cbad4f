#include <chrono>
#include <thread>

#include "base/limits.hpp"
#include "cli/daemon_command.hpp"
#include "cli/line_publisher.hpp"

namespace grapevine::cli {

namespace {

/// A daemon waits up to 25 seconds for the disk of a job.
Connection with_publish_timeout() {
    Connection connection;
    connection.timeout_seconds = 30;
    return connection;
}

struct Publish : OverlayCommand {
    explicit Publish(const Place& place) : OverlayCommand(place, with_publish_timeout()) {}

    TextOption topic{this, "topic TOPIC", "Such as deploy.started.", kRequired};
    Option<std::optional<std::string>> payload{
        this, "payload PAYLOAD",
        "The payload; without it, or with -, it is read from --file or standard input."};
    TextOption file{this, "-f,--file FILE", "Read the payload from this file.",
                    Excludes{"payload"}};
    ListOption after{this, "--after EVENT",
                     "The id of an event that subscribers must get first. May be repeated."};
    Flag is_traced{this, "--trace",
                   "Let members record how they receive the event, and print its id for: grapevine "
                   "trace."};
    Flag is_by_lines{this, "--lines", "Publish each line of --file or standard input as an event."};

    [[nodiscard]] bool has_payload() const { return payload->value_or("-") != "-"; }

    Attempt<void> publish_lines(const std::string& source) {
        if (has_payload() || *is_traced || !after->empty()) {
            return fail(ExitCode::usage, "--lines takes no PAYLOAD, --trace or --after",
                        "give the lines in --file or on standard input");
        }
        const std::uint64_t count = GV_TRY(LinePublisher(remote, *topic).publish(source));
        if (*is_json) console.out << pretty(json::object{{"count", count}});
        return {};
    }

    /// Waits up to the timeout while the daemon is busy.
    Attempt<json::value> post(const std::string& path, const std::string& bytes) {
        constexpr std::chrono::milliseconds kBusyPause(200);
        const auto end = std::chrono::steady_clock::now() +
                         std::chrono::duration<double>(connection.timeout_seconds);
        for (;; std::this_thread::sleep_for(kBusyPause)) {
            auto answer = remote.send_bytes("POST", path, bytes, "application/octet-stream");
            if (answer) return answer;
            if (answer.error().is_in_doubt)
                answer.error().cure = "it may be published, so another try can make a second event";
            if (!answer.error().problem.ends_with(":busy") ||
                std::chrono::steady_clock::now() >= end)
                return answer;
        }
    }

    Attempt<void> run() override {
        const std::string source = file->empty() ? "-" : *file;
        if (*is_by_lines) return publish_lines(source);
        const std::string bytes =
            has_payload() ? **payload : GV_TRY(read_bytes(source, kEventPayloadBytesMax, console));
        if (bytes.size() > kEventPayloadBytesMax) {
            return fail(ExitCode::failed,
                        fmt::format("the payload is longer than {} bytes", kEventPayloadBytesMax),
                        "store it elsewhere, and publish where to get it");
        }
        std::string path = "/events";
        add_query(path, "topic", *topic);
        if (*is_traced) add_query(path, "trace", "1");
        for (const std::string& event : *after) add_query(path, "after", event);
        const json::value receipt = GV_TRY(post(path, bytes));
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
  seq 1000 | grapevine publish --lines numbers
  grapevine trace "$(grapevine publish --trace deploy.started)")#");
}

}  // namespace grapevine::cli
