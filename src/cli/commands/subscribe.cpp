#include <boost/json/serialize.hpp>

#include "cli/daemon_command.hpp"
#include "cli/limits.hpp"
#include "control/subscription_cursor.hpp"

namespace grapevine::cli {

namespace {

std::string line_of(std::string_view kind, const json::value& item, const Paint& paint) {
    if (kind == "event") {
        const std::string remark =
            truth_at(item, "causal_unknown")
                ? paint(Style::warning, "  (an event that comes before it did not arrive in time)")
                : std::string();
        return fmt::format("{}  {}  {}  {}{}\n",
                           paint(Style::dim, format_wall_time(number_at(item, "published_at_ms"))),
                           paint(Style::strong, safe_text(text_at(item, "topic"))),
                           paint(Style::dim, safe_text(text_at(item, "publisher"))),
                           safe_text(bytes_at(item, "payload")), remark);
    }
    std::string loss;
    if (kind == "gap") {
        loss =
            fmt::format("gap: no member has events {} to {} of {} any more", text_at(item, "first"),
                        text_at(item, "last"), safe_text(text_at(item, "publisher")));
    } else if (kind == "missed" && text_at(item, "cause") == "publisher_restart") {
        loss = "missed: a publisher's daemon did not stop cleanly, so its last events may be lost";
    } else if (kind == "missed" && text_at(item, "cause") == "late_contact") {
        loss = "missed: the daemon was cut off for longer than other members keep events";
    } else if (kind == "missed" && text_at(item, "reason") == "unknown_position") {
        loss = "missed: the daemon has restarted; it has only the events that other members kept";
    } else if (kind == "missed") {
        const std::string count = text_at(item, "missed");
        loss = fmt::format("missed: the daemon removed {} items from its log before they were read",
                           count.empty() ? "some" : count);
    }
    return loss.empty() ? loss : paint(Style::bad, loss) + "\n";
}

/// Other notices only say that events may be lost, as after each restart of a lone daemon.
bool is_certain_loss(std::string_view kind, const json::value& item) {
    return kind == "gap" || (kind == "missed" && text_at(item, "reason") == "overrun");
}

struct Subscribe : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption patterns{
        this, "patterns PATTERN",
        "Topics; * stands for one word, > for all following ones. All topics if none is given."};
    TextOption cursor{this, "--cursor CURSOR", "Continue after the event with this cursor."};
    TextOption from{this,
                    "--from TEXT",
                    "Where to begin: with the oldest event that the daemon still has, or now.",
                    Preset{"now"},
                    Choices{"oldest", "now"},
                    Excludes{"--cursor"}};
    NumberOption count{this, "-n,--count N",
                       "End after so many events, or with an error after a loss."};
    Flag is_only_payloads{this, "--lines",
                          "Print only each payload and a line feed; notices go to standard error.",
                          Excludes{"--json"}};
    DurationOption timeout{
        this,
        "--timeout",
        "End with exit code 5 if the count is not reached by then; 0s: never.",
        {.preset = "0s", .min = "0s", .max = "365d", .takes_plain_seconds = true}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const Duration time_max = timeout.ms() > 0 ? *timeout : Duration::max();
        const bool has_ended = GV_TRY(follow_session(time_max));
        if (has_failed_) {
            return fail(ExitCode::failed,
                        fmt::format("events were lost after {} of {}", received_, *count),
                        "read faster, or raise retention_bytes; without --count, the command goes "
                        "on after a loss");
        }
        if (has_ended) return {};
        if (*count == 0) {
            return fail(ExitCode::timed_out,
                        fmt::format("{} events arrived in {} s", received_, seconds_of(*timeout)));
        }
        return fail(ExitCode::timed_out, fmt::format("{} of {} events arrived in {} s", received_,
                                                     *count, seconds_of(*timeout)));
    }

private:
    /// With the cursor of a session, a restarted daemon leaves out the events that were printed.
    Attempt<bool> follow_session(Duration time_max) {
        control::SubscriptionCursor passed;
        passed.replace(*cursor);
        const auto put = [&](const std::string& session) -> Attempt<void> {
            json::object wanted{{"from", *from}};
            if (!patterns->empty())
                wanted["topics"] = json::array(patterns->begin(), patterns->end());
            if (!passed.is_empty()) wanted["cursor"] = passed.text();
            const std::string path =
                fmt::format("/sessions/{}/subscriptions/events", percent_encoded(session));
            const json::value start = GV_TRY(remote.send("PUT", path, wanted));
            passed.replace(string_at(start, "cursor"));
            if (!std::exchange(is_protocol_checked_, true)) warn_of_gossiperl();
            return {};
        };
        const auto take = [&](const ServerEvent& event) {
            json::value item = json_or_null(event.data);
            if (event.kind == "position" || event.kind == "paused") {
                passed.replace(string_at(item, "cursor"));
                return true;
            }
            passed.merge(string_at(item, "cursor"));
            if (json::object* const fields = *is_json ? item.if_object() : nullptr) {
                (*fields)["cursor"] = passed.text(kPrintedStreamsMax);
                fields->stable_erase("subscription");
                // It holds only until a doubtful position, and positions are not printed.
                fields->stable_erase("is_covered");
            }
            return show(event.kind, item);
        };
        return remote.follow({.path = [](const std::string&) { return std::string("/sessions"); },
                              .take = take,
                              .time_max = time_max,
                              .put_parts = put});
    }

    /// That protocol has no patterns, and the daemon announces only the types of its old clients.
    void warn_of_gossiperl() {
        const auto overlay = remote.get("");  // A token may allow events, and not this question.
        if (!overlay || text_at(*overlay, "protocol") != "gossiperl") return;
        console.err
            << "warning: with gossiperl's protocol, other hosts send only what gossiperl "
               "clients subscribe to\n"
               "  cure: subscribe with such a client on this host too, or use a native overlay\n"
            << std::flush;
    }

    /// Returns whether more events are wanted.
    bool show(std::string_view kind, const json::value& item) {
        if (!*is_only_payloads) {
            console.out << (*is_json ? json_line(json::serialize(item))
                                     : line_of(kind, item, console.out_paint()));
        } else if (kind == "event") {
            console.out << console.as_output(bytes_at(item, "payload")) << '\n';
        } else {
            console.err << line_of(kind, item, console.err_paint()) << std::flush;
        }
        if (kind == "event") ++received_;
        has_failed_ = *count > 0 && is_certain_loss(kind, item);
        return !has_failed_ && (*count == 0 || received_ < *count);
    }

    std::uint64_t received_ = 0;
    bool has_failed_ = false;
    bool is_protocol_checked_ = false;
};

}  // namespace

void add_subscribe(Commands& commands) {
    commands.add<Subscribe>("subscribe", "Follow events.", R"(Examples:
  grapevine subscribe                              everything, from now on
  grapevine subscribe 'deploy.*' --from oldest
  grapevine subscribe --json --count 1 --timeout 30s deploy.finished
  grapevine subscribe --cursor 5f2c-1071           continue after this event
  grapevine subscribe --lines numbers              the other end of publish --lines

It outlasts restarts of the daemon, and prints each event once.)");
}

}  // namespace grapevine::cli
