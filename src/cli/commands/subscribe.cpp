#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

std::string line_of(const ServerEvent& event, const Paint& paint) {
    const json::value item = json_or_null(event.data);
    if (event.kind == "event") {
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
    if (event.kind == "gap") {
        loss =
            fmt::format("gap: no member has events {} to {} of {} any more", text_at(item, "first"),
                        text_at(item, "last"), safe_text(text_at(item, "publisher")));
    } else if (event.kind == "missed") {
        const std::string count = text_at(item, "missed");
        loss = fmt::format("missed: the daemon removed {} items from its log before they were read",
                           count.empty() ? "some" : count);
    }
    return loss.empty() ? loss : paint(Style::bad, loss) + "\n";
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
    NumberOption count{this, "-n,--count N", "End after so many events."};
    DecimalOption give_up_seconds{this, "--give-up SECONDS",
                                  "End with exit code 5 if the count is not reached by then.",
                                  Range{0, 86400.0 * 365}};

    Attempt<void> run() override {
        std::uint64_t received = 0;
        const auto path = [this](const std::string& last) {
            std::string events = "/events";
            for (const std::string& pattern : *patterns) add_query(events, "topic", pattern);
            const std::string& begin = last.empty() ? *cursor : last;
            add_query(events, begin.empty() ? "from" : "cursor", begin.empty() ? *from : begin);
            return events;
        };
        const auto take = [&](const ServerEvent& event) {
            console.out << (*is_json ? json_line(event.data) : line_of(event, console.out_paint()));
            if (event.kind == "event") ++received;
            return *count == 0 || received < *count;
        };
        const Duration time_max =
            *give_up_seconds > 0 ? duration_of(*give_up_seconds) : Duration::max();
        const bool is_enough =
            GV_TRY(remote.follow({.path = path, .take = take, .time_max = time_max}));
        if (is_enough) return {};
        return fail(ExitCode::timed_out, fmt::format("{} of {} events arrived in {} s", received,
                                                     *count, *give_up_seconds));
    }
};

}  // namespace

void add_subscribe(Commands& commands) {
    commands.add<Subscribe>("subscribe", "Follow events.", R"(Examples:
  grapevine subscribe                              everything, from now on
  grapevine subscribe 'deploy.*' --from oldest
  grapevine subscribe --json --count 1 --give-up 30 deploy.finished
  grapevine subscribe --cursor 5f2c-1071           continue after this event)");
}

}  // namespace grapevine::cli
