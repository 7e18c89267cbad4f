#include <thread>

#include "base/text/shorten.hpp"
#include "cli/daemon_command.hpp"

// The single jobs of a group (docs/guide/groups.md).
namespace grapevine::cli {
namespace {

/// A daemon that lacks jobs begins to fetch them within a round of a quarter of a second.
constexpr std::chrono::milliseconds kJobFetchPause(600);
/// Longer than the five seconds in which a restarted daemon catches up.
constexpr int kJobListingsMax = 12;

std::string start_of_text(std::string text, std::size_t bytes_max) {
    shorten(text, bytes_max);
    return safe_text(text);
}

std::string show_job_payload(const json::value& job, const Paint& /*paint*/) {
    constexpr std::size_t kCellBytes = 40;
    if (string_at(job, "payload_base64").empty())
        return start_of_text(string_at(job, "payload"), kCellBytes);
    return fmt::format("({}, no text)", format_bytes(number_at(job, "payload_bytes")));
}

std::string error_of_job(const json::value& job) {
    return string_at(value_at(job, "failure"), "error");
}

/// Where it runs, or else where it has failed.
std::string show_job_host(const json::value& job, const Paint& /*paint*/) {
    const std::string host = string_at(job, "host");
    return safe_text(host.empty() ? string_at(value_at(job, "failure"), "host") : host);
}

std::string jobs_table(const json::value& list, const Paint& paint) {
    const auto show_error = [](const json::value& job, const Paint&) {
        constexpr std::size_t kCellBytes = 100;
        return start_of_text(error_of_job(job), kCellBytes);
    };
    if (items_at(list, "jobs").empty()) return "";
    return table_of(
        items_at(list, "jobs"),
        {{"ID", "/id"},
         {"STATE", "/state", {}, in_colours({{"parked", Style::warning}}, Style::plain)},
         {"AGE", "/age_ms", kRight, show_age},
         {"ATTEMPTS", "/attempts", kRight},
         {"HOST", "", {}, show_job_host},
         {"PAYLOAD", "", {}, show_job_payload},
         {"LAST ERROR", "", {}, show_error, kFlowing}},
        paint);
}

std::string job_page(const json::value& job, const Paint& paint) {
    std::string page;
    const auto add = [&](std::string_view name, const std::string& text) {
        if (!text.empty()) page += fmt::format("{:<12}{}\n", name, text);
    };
    for (const char* const key : {"id", "state", "topic", "attempts", "host"})
        add(key, safe_text(text_at(job, key)));
    add("age", show_age(value_at(job, "age_ms"), paint));
    if (const json::value& failure = value_at(job, "failure"); failure.is_object()) {
        add("failed", fmt::format("{} ago, on {}", format_age(number_at(failure, "age_ms")),
                                  safe_text(text_at(failure, "host"))));
        add("error", safe_text(error_of_job(job)));
    }
    const bool is_text = string_at(job, "payload_base64").empty();
    add("payload", is_text ? safe_lines(string_at(job, "payload"))
                           : show_job_payload(job, paint) + "; --json has it as base64");
    return page;
}

/// The daemon does not have the job in memory, and may be fetching it.
bool is_lacked(const Failure& failure) {
    return failure.problem.ends_with(":conflict") || failure.problem.ends_with(":unavailable");
}

struct JobsCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption group{this, "group GROUP", "The name of the group.", kRequired, NotEmpty{}};
    ListOption ids{this, "id ID",
                   "Show this job. With --retry-now or --delete, there can be several."};
    Flag parked{this, "--parked", "Only the parked jobs."};
    TextOption find{this, "--find TEXT", "Only jobs whose payload or last error contains this.",
                    NotEmpty{}};
    NumberOption limit{this, "-n,--limit N", "List at most so many.", Preset{100},
                       Range{1, 10'000}};
    Flag retry{this, "--retry-now", "Try the named jobs, or all --parked ones, again now.",
               Excludes{"--find"}};
    Flag erase{this, "--delete", "Delete the named jobs, or all --parked ones.", Excludes{"--find"},
               Excludes{"--retry-now"}};

    [[nodiscard]] bool writes() const override { return *retry || *erase; }
    Attempt<void> run() override {
        if (!ids->empty() && (*parked || !find->empty()))
            return fail(ExitCode::usage, "an ID excludes --parked and --find",
                        "leave one of them out");
        if (writes()) return change();
        if (ids->size() > 1)
            return fail(ExitCode::usage, "only one job can be shown", "name one ID");
        return ids->empty() ? list() : show();
    }

private:
    [[nodiscard]] std::string path(std::string_view part) const {
        return fmt::format("/groups/{}/{}", percent_encoded(*group), part);
    }

    /// Asks again while the daemon gets the jobs that it lacks.
    Attempt<json::value> fetch_list() {
        std::string query = fmt::format("jobs?limit={}", *limit);
        if (*parked) query += "&state=parked";
        if (!find->empty()) query += "&find=" + percent_encoded(*find);
        const auto count_gaps = [](const json::value& list) {
            return number_at(list, "lacking") +
                   std::ranges::count_if(items_at(list, "jobs"), [](const json::value& job) {
                       const int running = text_at(job, "state") == "running" ? 1 : 0;
                       return number_at(job, "attempts") > running &&
                              !value_at(job, "failure").is_object();
                   });
        };
        json::value list = GV_TRY(remote.get(path(query)));
        for (int count = 1;
             count < kJobListingsMax && (count_gaps(list) > 0 || truth_at(list, "is_catching_up"));
             ++count) {
            std::this_thread::sleep_for(kJobFetchPause);
            const json::value earlier = std::exchange(list, GV_TRY(remote.get(path(query))));
            if (!truth_at(earlier, "is_catching_up") && count_gaps(list) >= count_gaps(earlier))
                break;
        }
        return list;
    }

    Attempt<void> list() {
        const json::value found = GV_TRY(fetch_list());
        GV_TRY_VOID(print(found, jobs_table));
        if (*is_json) return {};
        const std::int64_t shown = std::ssize(items_at(found, "jobs"));
        const std::int64_t matching = number_at(found, "matching");
        if (truth_at(found, "is_catching_up")) {
            console.err << "this daemon may not know all jobs yet; ask again\n";
        } else if (shown == 0) {
            console.err << (*parked || !find->empty() ? "no job matches\n"
                                                      : "there is no unfinished job\n");
        }
        if (matching > shown)
            console.err << fmt::format("these are {} of {}; see --limit and --find\n", shown,
                                       matching);
        if (const std::int64_t lacking = number_at(found, "lacking"); lacking > 0) {
            console.err << fmt::format(
                "not searched, because this host has only the oldest in memory: {}\n",
                counted(lacking, "job"));
        }
        return {};
    }

    Attempt<void> show() {
        const std::string job_path = path("jobs/" + percent_encoded(ids->front()));
        auto job = remote.get(job_path);
        if (job ? value_at(*job, "age_ms").is_null() : is_lacked(job.error())) {
            GV_TRY(fetch_list());
            job = remote.get(job_path);
        }
        return print(GV_TRY(std::move(job)), job_page);
    }

    Attempt<void> change() {
        if (ids->empty() && !*parked)
            return fail(ExitCode::usage, "no job is named",
                        "give its ID, or --parked for all parked jobs");
        json::object selection{{"all_parked", true}};
        if (!*parked) selection = {{"ids", json::array(ids->begin(), ids->end())}};
        const auto send = [&] {
            return remote.send("POST", path(*erase ? "deletions" : "retries"), selection);
        };
        auto done = send();
        if (!done && is_lacked(done.error())) {
            GV_TRY(fetch_list());
            done = send();
        }
        return print(GV_TRY(std::move(done)), [&](const json::value& answer, const Paint&) {
            const std::int64_t count = number_at(answer, "count");
            const std::int64_t others = std::ssize(*ids) - count;
            if (*erase) return fmt::format("deleted {}\n", counted(count, "job"));
            return fmt::format(
                "due now: {}{}\n", counted(count, "job"),
                others > 0 ? fmt::format("; running or not yet tried: {}", others) : "");
        });
    }
};

}  // namespace

void add_jobs(Commands& commands) {
    commands.add<JobsCommand>("jobs", "List, show, retry or delete the unfinished jobs of a group.",
                              R"(Examples:
  grapevine jobs mailers
  grapevine jobs mailers --find 4711
  grapevine jobs mailers 3f9c0a51d2e47b86-1799554220-42      one job, with its payload
  grapevine jobs mailers 3f9c0a51d2e47b86-1799554220-42 --delete
  grapevine jobs mailers --parked --retry-now

A job is parked after five failures, and is then tried ever more rarely. HOST is where a job runs,
or else where it has failed. Deleting does not stop a running job. Both changes need the right to
publish the group's topics.)");
}

}  // namespace grapevine::cli
