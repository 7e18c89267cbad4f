#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "cli/daemon_command.hpp"
#include "daemon/settings/config_values.hpp"

namespace grapevine::cli {

namespace {

/// Beyond the time of the query, for the daemon and the connection to it.
constexpr Duration kDaemonPatience = std::chrono::seconds(10);

/// Why there is no answer of a member, in words.
std::string sentence_of(const std::string& reason) {
    constexpr std::array kSentences = {
        std::pair{"silent", "did not answer in time"},
        std::pair{"gone", "died or left meanwhile"},
        std::pair{"abandoned", "its application ended without an answer"},
        std::pair{"busy", "too many queries wait there"},
        std::pair{"too_large", "the answers together are too large"},
        std::pair{"filtered", "the filter does not match it"},
        std::pair{"not_served", "no application there answers to this name"}};
    const auto* const found = std::ranges::find(
        kSentences, reason, [](const auto& entry) { return std::string_view(entry.first); });
    return found == kSentences.end() ? safe_text(reason) : found->second;
}

std::string answer_line(const json::value& answer, const Paint& paint) {
    return fmt::format("{}  {}\n", paint(Style::strong, name_of(value_at(answer, "member"))),
                       safe_text(bytes_at(answer, "payload")));
}

std::string end_text(const json::value& end, const Paint& paint) {
    std::string text;
    for (const auto& [key, style] :
         {std::pair{"missing", Style::bad}, std::pair{"not_expected", Style::dim}}) {
        for (const json::value& member : items_at(end, key)) {
            text += paint(style, fmt::format("{}: {}", name_of(member),
                                             sentence_of(text_at(member, "reason")))) +
                    "\n";
        }
    }
    const std::size_t answered = items_at(end, "answered").size();
    return text + fmt::format("{} of {} have answered in {:.2f} s{}\n", answered,
                              answered + items_at(end, "missing").size(),
                              static_cast<double>(number_at(end, "took_us")) / 1e6,
                              truth_at(end, "complete") ? "" : ": this is not complete");
}

ExitCode code_of_end(const json::value& end) {
    if (!items_at(end, "missing").empty()) return ExitCode::timed_out;
    return items_at(end, "answered").empty() ? ExitCode::not_found : ExitCode::ok;
}

struct Query : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{
        this, "name NAME",
        "What to ask: version, keys, clock, config, reachability, or what applications answer.",
        kRequired};
    TextOption payload{this, "--payload TEXT", "Sent with the question; - is standard input."};
    TextOption file{this, "--file FILE", "Read the payload from this file; - is standard input.",
                    Excludes{"--payload"}};
    ListOption filters{this, "--filter KEY=VALUE",
                       "Only members with this label, as dc=ams, dc!=ams or name=web-*. May be "
                       "repeated; all must match."};
    /// Instead of the timeout of the request.
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for members that do not answer.",
                           {.preset = "2s", .max = "2m", .takes_plain_seconds = true}};

    Attempt<void> run() override {
        json::object question{{"name", *name}, {"timeout_ms", timeout.ms()}};
        if (!filters->empty()) question["filter"] = json::array(filters->begin(), filters->end());
        const std::string bytes =
            GV_TRY(file->empty() ? read_argument(*payload, kQueryPayloadBytesMax, console)
                                 : read_bytes(*file, kQueryPayloadBytesMax, console));
        if (!bytes.empty()) question["payload_base64"] = to_base64(as_bytes(bytes));

        EventLines lines;
        json::value end;
        std::string reason;
        const auto take = [&](std::string_view line) {
            const auto event = lines.take(line);
            if (!event || event->kind.empty()) return true;
            const json::value item = json_or_null(event->data);
            if (event->kind == "ended") {
                reason = text_at(item, "reason");
                return false;
            }
            if (event->kind == "end") end = item;
            const auto text = end.is_null() ? answer_line : end_text;
            console.out << (*is_json ? json_line(event->data) : text(item, console.out_paint()))
                        << std::flush;
            return end.is_null() && console.out;
        };
        const Duration patience = *timeout + kDaemonPatience;
        GV_TRY_VOID(remote.stream("/queries", patience, take, question));
        if (end.is_null()) {
            return fail(ExitCode::failed, reason.empty() ? std::string("the connection was lost")
                                                         : "the daemon ended the query: " + reason);
        }
        exit_code = static_cast<int>(code_of_end(end));
        return {};
    }
};

}  // namespace

void add_query(Commands& commands) {
    commands.add<Query>("query", "Ask all members a question.", R"(Examples:
  grapevine query version                             which release does each member run?
  grapevine query clock --filter dc=ams               how far are their clocks from ours?
  grapevine query disk.free --payload /var --filter 'name=web-*' --timeout 5s
  grapevine query disk.free --json                    one line of JSON per answer, then the end

Exit codes: 0 all expected answers arrived; 5 some are missing; 4 no answer was expected, because no
application answers to the name, or the filter matches no member.)");
}

}  // namespace grapevine::cli
