#include <csignal>
#include <fmt/format.h>
#include <list>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>

#include "base/text/shorten.hpp"
#include "cli/daemon_command.hpp"
#include "runtime/loop.hpp"
#include "runtime/process/descendants.hpp"
#include "runtime/process/output_relay.hpp"
#include "runtime/process/process.hpp"

// A worker of a group that runs a command for each job (docs/reference/groups.md).
namespace grapevine::cli {
namespace {

/// The pause after a failed request. A restarted daemon waits 5 s for its workers.
constexpr std::chrono::milliseconds kWorkRetryPause(200);
/// The daemon's timeout is this much longer than ours, so that an overdue command is dead before
/// its job moves. The daemon's timeout covers a worker that is frozen.
constexpr std::chrono::milliseconds kOverdueMargin(1000);
/// After a second signal, the time for the last answers; nothing special in this value.
constexpr std::chrono::seconds kForcedEndTime(1);
/// For the processes that a command leaves behind, as mailx does with sendmail.
constexpr std::chrono::seconds kLeftoverTime(5);
/// For the overlays of a daemon that has just begun to answer.
constexpr double kDaemonStartSeconds = 30;
/// The daemon keeps no more of an error.
constexpr std::size_t kAnswerErrorBytes = 512;

/// Each job needs two pipes. Commands inherit the limit, so it rises only as far as it must.
void allow_files_for(std::uint64_t slots) {
    constexpr rlim_t kOtherFiles = 64;
    rlimit files{};
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = std::clamp<rlim_t>(2 * slots + kOtherFiles, files.rlim_cur, files.rlim_max);
    ::setrlimit(RLIMIT_NOFILE, &files);
}

struct WorkerOptions {
    Connection connection;  ///< With the name of the overlay.
    std::string topic;
    std::string group;
    Texts command;
    std::uint64_t slots = 1;
    Duration timeout{};  ///< Zero: none.
};

/// One thread reads the session, and one sends a request at a time. Both post to the loop, which
/// owns all state, so that a daemon that hangs delays no signal and no timeout.
class CommandWorker {
public:
    CommandWorker(WorkerOptions options, const Console& console)
        : options_(std::move(options)), console_(console) {}

    /// Returns after a signal or a refusal, when the running commands have ended.
    Attempt<void> run() {
        runtime::adopt_orphans();
        allow_files_for(options_.slots);
        loop_.on_signal({SIGTERM, SIGINT, SIGCHLD}, [this](int number) {
            number == SIGCHLD ? runtime::reap_orphans() : handle_stop_signal();
            step();
        });
        const std::jthread reader([this](const std::stop_token& stop) { read_sessions(stop); });
        loop_.run();
        if (answers_.empty()) return outcome_;
        print(fmt::format("the daemon has not confirmed the end of {}, which can run again",
                          counted(std::ssize(answers_), "job")));
        if (!outcome_) return outcome_;
        return fail(ExitCode::unreachable, "the daemon does not answer", "see: grapevine status");
    }

private:
    struct Job {
        std::string id;
        std::int64_t attempt = 0;
    };
    struct Running {
        Job job;
        runtime::ChildProcess process;
        runtime::OutputRelay errors;
        Instant deadline = kNever;
        bool is_overdue = false;
        bool has_exited = false;
    };
    struct Answer {
        std::string id;
        std::optional<std::string> error{};  ///< Absent if the job is done.
    };

    /// May be called from any thread.
    void post(std::function<void()> change) {
        loop_.post([this, change = std::move(change)] {
            change();
            step();
        });
    }

    void read_sessions(const std::stop_token& stop) {
        runtime::interrupt_requests_at(stop);
        const auto on_item = [this](const ServerEvent& item) {
            if (item.kind == "job") post([this, data = item.data] { start(json_or_null(data)); });
            return true;
        };
        const auto on_session = [this](const std::string& id) {
            post([this, id] {
                session_ = id;
                confirmed_slots_.reset();
                request_.request_stop();
            });
            return Attempt<void>();
        };
        const auto path = [](const std::string&) { return std::string("/sessions"); };
        const auto ended =
            Remote(options_.connection, console_)
                .follow({.path = path, .take = on_item, .put_parts = on_session}, stop);
        if (!ended) post([this, failure = ended.error()] { close_for(failure); });
    }

    void print(const std::string& line) const { console_.err << line + "\n" << std::flush; }

    void close_for(const Failure& failure) {
        if (outcome_) outcome_ = std::unexpected(failure);
        is_closing_ = true;
        session_.clear();
    }

    void handle_stop_signal() {
        is_closing_ = true;
        if (++signal_count_ == 1) {
            if (running_.empty()) return;
            return print(fmt::format("waiting for {}; a second signal kills the commands",
                                     counted(std::ssize(running_), "job")));
        }
        for (Running& each : running_) kill(each);
        end_at_ = std::min(end_at_, loop_.now() + kForcedEndTime);
        if (outcome_ && !running_.empty())
            outcome_ = fail(ExitCode::failed, "ended by a second signal; the jobs will run again");
    }

    void start(const json::value& item) {
        // The daemon takes such a job back when the worker is deleted.
        if (is_closing_) return;
        const Job job{string_at(item, "id"), number_at(item, "attempt")};
        auto process = runtime::ChildProcess::spawn(
            {.arguments = options_.command,
             .environment = {{"GRAPEVINE_OVERLAY", options_.connection.overlay},
                             {"GRAPEVINE_TOPIC", string_at(item, "topic")},
                             {"GRAPEVINE_EVENT_ID", job.id},
                             {"GRAPEVINE_ATTEMPT", std::to_string(job.attempt)}},
             .standard_error = runtime::OutputTarget::second_pipe(),
             .input = bytes_at(item, "payload"),
             .is_guarded = true});
        if (!process) return fail_job(job, process.error().message);
        const bool has_timeout = options_.timeout > Duration::zero();
        runtime::OutputRelay errors(
            loop_, process->take_error_pipe(),
            [this](std::string_view text) { console_.err << text << std::flush; });
        running_.push_back({job, *std::move(process), std::move(errors),
                            has_timeout ? loop_.now() + options_.timeout : kNever});
    }

    void fail_job(const Job& job, const std::string& cause, const std::string& last_line = {}) {
        print(
            safe_text(fmt::format("job {} failed in attempt {}: {}", job.id, job.attempt, cause)));
        std::string error = safe_text(last_line.empty() ? cause : cause + ": " + last_line);
        shorten(error, kAnswerErrorBytes);
        answers_.push_back({job.id, std::move(error)});
    }

    static void kill(Running& each) {
        runtime::kill_with_descendants(each.process,
                                       {"GRAPEVINE_EVENT_ID=" + each.job.id,
                                        fmt::format("GRAPEVINE_ATTEMPT={}", each.job.attempt)});
    }

    /// Returns whether the process group of an ended command is empty, or has had its time.
    bool outlast_leftovers(Running& each) const {
        if (!std::exchange(each.has_exited, true))
            each.deadline = std::min(each.deadline, loop_.now() + kLeftoverTime);
        const std::vector<std::string> names = runtime::leftovers_of(each.process);
        if (names.empty()) return true;
        if (loop_.now() < each.deadline) return false;
        print(safe_text(fmt::format("job {} has ended; killing what it has left running: {}",
                                    each.job.id, fmt::join(names, ", "))));
        return true;
    }

    /// Kills an overdue command. Returns whether the command has ended; then it has its answer.
    bool collect(Running& each) {
        const auto status = each.process.wait_for(Duration::zero());
        if (!status && loop_.now() >= each.deadline) {
            kill(each);
            each.deadline = kNever;
            each.is_overdue = true;
        }
        if (!status || (!each.is_overdue && !outlast_leftovers(each))) return false;
        const std::string last_line = each.errors.last_line();
        if (status->is_success()) {
            answers_.push_back({each.job.id});
        } else if (status->code) {
            fail_job(each.job, fmt::format("exit code {}", *status->code), last_line);
        } else if (each.is_overdue) {
            fail_job(each.job, fmt::format("killed after {} s", seconds_of(options_.timeout)),
                     last_line);
        } else {
            fail_job(each.job, fmt::format("signal {}", status->signal_number.value_or(0)),
                     last_line);
        }
        return true;
    }

    void step() {
        running_.remove_if([this](Running& each) { return collect(each); });
        const Instant now = loop_.now();
        const bool is_idle = is_closing_ && running_.empty();
        if (is_idle)
            end_at_ = std::min(end_at_, now + duration_of(options_.connection.timeout_seconds));
        if (now >= end_at_ || (is_idle && session_.empty())) return loop_.stop();
        if (!request_.joinable() && !session_.empty() && now >= retry_at_) send_next();
        Instant next = std::min(end_at_, retry_at_ > now ? retry_at_ : kNever);
        for (const Running& each : running_) next = std::min(next, each.deadline);
        timer_.arm(next);
    }

    void send_next() {
        const std::uint64_t slots = is_closing_ ? 0 : options_.slots;
        if (is_closing_ && running_.empty() && answers_.empty()) {
            send("DELETE", "parts/work", nullptr, [] {});
        } else if (confirmed_slots_ != slots) {
            send("PUT", "workers/work", worker_body(slots), [this, slots, session = session_] {
                if (session == session_) confirmed_slots_ = slots;
                has_joined_ = true;
            });
        } else if (!answers_.empty()) {
            json::array done;
            json::array failed;
            json::array errors;
            for (const Answer& each : answers_) {
                (each.error ? failed : done).emplace_back(each.id);
                if (each.error) errors.emplace_back(*each.error);
            }
            send("POST", "workers/work/answers",
                 json::object{{"done", done}, {"failed", failed}, {"errors", errors}},
                 [this, count = std::ssize(answers_)] {
                     answers_.erase(answers_.begin(), answers_.begin() + count);
                 });
        }
    }

    [[nodiscard]] json::object worker_body(std::uint64_t slots) const {
        json::object body{{"topic", options_.topic}, {"group", options_.group}, {"slots", slots}};
        if (options_.timeout > Duration::zero())
            body["timeout_ms"] = (options_.timeout + kOverdueMargin) / std::chrono::milliseconds(1);
        if (confirmed_slots_) return body;
        // A new session claims the jobs of the last one, which would otherwise run twice.
        json::array& claimed = body["running"].emplace_array();
        for (const Running& each : running_) claimed.emplace_back(each.job.id);
        for (const Answer& each : answers_) claimed.emplace_back(each.id);
        return body;
    }

    /// A null `body` deletes the worker, which ends the loop whatever the daemon answers.
    void send(const char* method, const char* part, const json::value& body,
              const std::function<void()>& on_success) {
        const std::string path = fmt::format("/sessions/{}/{}", percent_encoded(session_), part);
        request_ = std::jthread([=, this](const std::stop_token& stop) {
            runtime::interrupt_requests_at(stop);
            const bool is_last = body.is_null();
            const auto sent =
                is_last ? remote_.send_bytes(method, path) : remote_.send(method, path, body);
            post([=, this] {
                request_.join();
                if (is_last) return session_.clear();
                sent ? on_success() : handle_failure(sent.error());
            });
        });
    }

    void handle_failure(const Failure& failure) {
        retry_at_ = loop_.now() + kWorkRetryPause;
        const bool is_temporary =
            failure.problem.empty() || failure.problem.ends_with(":unavailable") ||
            failure.problem.ends_with(":busy") || failure.code == ExitCode::unreachable ||
            failure.code == ExitCode::timed_out;
        // These two mean that another daemon has started, and a new session follows.
        const bool is_old_session =
            failure.code == ExitCode::not_found || failure.problem.ends_with(":unauthenticated");
        if (!is_temporary && !(is_old_session && has_joined_)) close_for(failure);
    }

    const WorkerOptions options_;
    const Console& console_;
    runtime::Loop loop_;
    runtime::Timer timer_{loop_, [this] { step(); }};
    std::list<Running> running_;
    std::vector<Answer> answers_;  ///< The daemon has not confirmed these. Each takes a slot.
    std::string session_;  ///< The latest one; empty at first, and when we are done with it.
    std::optional<std::uint64_t> confirmed_slots_;  ///< Absent until this session has the worker.
    bool has_joined_ = false;
    bool is_closing_ = false;
    int signal_count_ = 0;
    Instant retry_at_{};
    Instant end_at_ = kNever;
    Attempt<void> outcome_;
    Remote remote_{options_.connection, console_};  ///< Only `request_` uses it.
    std::jthread request_;                          ///< The last, so that it is joined first.
};

struct WorkCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption topic{this, "topic TOPIC",
                     "The events that are jobs; * stands for one word, > for all following ones.",
                     kRequired};
    TextOption group{this, "group GROUP", "The workers with this name share the jobs.", kRequired};
    ListOption command{this, "command COMMAND", "The command and its arguments, behind --.",
                       kRequired};
    NumberOption concurrency{this, "--concurrency N", "How many jobs run at once.", Preset{1},
                             Range{1, 1024}};
    DurationOption timeout{this,
                           "--timeout",
                           "Kill a command after this time, which fails its job; 0s: never.",
                           {.preset = "0s", .min = "0s", .max = "1d", .takes_plain_seconds = true}};

    Attempt<void> run() override {
        const std::filesystem::path program = GV_TRY(find_program(command->front(), console));
        std::error_code error;
        if (!is_regular_file(program, error) || ::access(program.c_str(), X_OK) != 0) {
            return fail(ExitCode::not_found,
                        fmt::format("'{}' is not an executable file", command->front()),
                        "correct the path, or make the file executable with chmod +x");
        }
        await_daemon();
        WorkerOptions options{connection, *topic, *group, *command, *concurrency, *timeout};
        options.connection.overlay = GV_TRY(remote.overlay());
        options.connection.retry_seconds = 0;
        return CommandWorker(std::move(options), console).run();
    }

    /// At a boot, a worker can start before its daemon.
    void await_daemon() {
        for (bool is_first = true;; is_first = false) {
            const auto health = Remote(connection, console).get("/v1/health");
            if (health || health.error().code != ExitCode::unreachable) return;
            if (is_first)
                console.err << "waiting for the daemon: " << safe_text(health.error().message)
                            << '\n'
                            << std::flush;
            std::this_thread::sleep_for(kWorkRetryPause);
            connection.retry_seconds = kDaemonStartSeconds;
        }
    }
};

}  // namespace

void add_work(Commands& commands) {
    commands.add<WorkCommand>("work", "Run a command for each job of a group of workers.",
                              R"(Examples:
  grapevine work order.created mailers -- ./send-mail
  grapevine work 'picture.*' resizers --concurrency 4 --timeout 2m -- python3 resize.py

Each event goes to one worker of the group. The command gets the payload on standard input, and
GRAPEVINE_TOPIC, GRAPEVINE_EVENT_ID, GRAPEVINE_ATTEMPT and GRAPEVINE_OVERLAY. Exit code 0 finishes
the job. Any other end fails it, and it is tried again. Jobs have no order, and can run twice.
Processes that a command leaves behind get five seconds, and are then killed. The last line of
its standard error is the error that 'grapevine jobs' shows.

After SIGTERM or Ctrl-C it takes no more jobs, and waits for the running ones; a unit of systemd
needs KillMode=mixed for that. A second signal kills them.)");
}

}  // namespace grapevine::cli
