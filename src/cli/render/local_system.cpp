#include "cli/render/local_system.hpp"

#include <condition_variable>
#include <fmt/core.h>
#include <list>
#include <sys/stat.h>

#include "base/limits.hpp"
#include "cli/large_sets.hpp"
#include "render/limits.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/foreign_files.hpp"
#include "runtime/log.hpp"
#include "runtime/process/program_run.hpp"
#include "runtime/system_refusal.hpp"
#include "runtime/threads.hpp"

namespace grapevine::cli {
namespace {

namespace fs = std::filesystem;
using render::Job;
using JobResult = Outcome<std::string>;

/// The daemon sends something every 15 seconds.
constexpr Duration kStreamSilence = std::chrono::seconds(35);
/// Read from a stream and not yet taken. Further ones wait in the daemon's log.
constexpr std::size_t kItemsAhead = 64;
/// The end of the output of a failed command, for the log and the condition.
constexpr std::size_t kLastWordsBytes = 700;
/// One more than the largest answer to a query, so that a longer one is refused and not cut.
constexpr std::size_t kOutputBytes = kQueryAnswerBytesMax + 1;

int shell_code(const runtime::ExitStatus& status) {
    return status.code.value_or(128 + status.signal_number.value_or(0));
}

template <typename T>
Outcome<T> as_outcome(Attempt<T> tried) {
    if (tried) return *std::move(tried);
    const bool is_missing = tried.error().code == ExitCode::not_found;
    return refuse(is_missing ? Refusal::Code::not_found : Refusal::Code::unavailable,
                  tried.error().message, tried.error().cure);
}

std::string target_of(const render::Request& request) {
    std::string path = request.path;
    if (!request.name.empty()) path += '/' + percent_encoded(request.name);
    for (const auto& [key, value] : request.query) add_query(path, key, value);
    return path;
}

/// Fetches the rest of each large set in a page of keys, or in the item of a changed key.
Outcome<void> complete_sets(Remote& remote, json::value& answer) {
    const auto complete = [&](json::value& entry) -> Outcome<void> {
        if (is_cut_set(entry)) entry = GV_TRY(as_outcome(with_all_elements(remote, entry)));
        return {};
    };
    if (value_at(answer, "entry").is_object()) return complete(answer.at("entry"));
    if (!value_at(answer, "entries").is_array()) return {};
    for (json::value& entry : answer.at("entries").get_array()) GV_TRY_VOID(complete(entry));
    return {};
}

runtime::FileRights rights_of(const render::File& file) {
    return {file.mode, file.user_id, file.group_id};
}

/// Blocking HTTP requests, on a thread.
class ThreadJob final : public Job {
public:
    ThreadJob(std::function<void()> on_news, std::function<JobResult(ThreadJob&)> work)
        : on_news_(std::move(on_news)) {
        auto thread = runtime::start_thread([this, work = std::move(work)] {
            runtime::interrupt_requests_at(stop_.get_token());
            finish(work(*this));
        });
        if (thread) {
            thread_ = *std::move(thread);
        } else {
            finish(std::unexpected(thread.error()));
        }
    }

    ~ThreadJob() override {
        const std::scoped_lock lock(mutex_);
        stop_.request_stop();
        has_room_.notify_one();
    }

    /// On the thread. Waits for room. False: the job is being destroyed.
    bool give(render::Item item) {
        std::unique_lock lock(mutex_);
        has_room_.wait(lock, [&] { return items_.size() < kItemsAhead || stop_.stop_requested(); });
        items_.push_back(std::move(item));
        on_news_();
        return !stop_.stop_requested();
    }

    std::optional<render::Item> next() override {
        const std::scoped_lock lock(mutex_);
        if (items_.empty()) return std::nullopt;
        render::Item item = std::move(items_.front());
        items_.pop_front();
        has_room_.notify_one();
        return item;
    }

    std::optional<JobResult> result() override {
        const std::scoped_lock lock(mutex_);
        if (!items_.empty()) return std::nullopt;
        return result_;
    }

private:
    void finish(JobResult result) {
        const std::scoped_lock lock(mutex_);
        result_ = std::move(result);
        on_news_();
    }

    std::function<void()> on_news_;
    std::mutex mutex_;
    std::condition_variable has_room_;
    std::list<render::Item> items_;
    std::optional<JobResult> result_;
    std::stop_source stop_;
    std::jthread thread_;  ///< The last, so that it is joined first.
};

struct CommandJob final : Job {
    std::optional<JobResult> result() override { return ended; }

    std::optional<JobResult> ended;
    std::shared_ptr<void> run;
};

JobResult result_of_command(const std::string& name, const Outcome<runtime::ProgramResult>& ran) {
    if (!ran) {
        return refuse(Refusal::Code::invalid, fmt::format("{}: {}", name, ran.error().message),
                      "check the command, its user and its timeout");
    }
    if (ran->status.is_success()) return ran->output;
    std::string_view words = ran->output;
    words = words.substr(0, words.find_last_not_of(" \r\n") + 1);
    words.remove_prefix(words.size() - std::min(words.size(), kLastWordsBytes));
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} ended with code {}{}{}", name, shell_code(ran->status),
                              words.empty() ? "" : ": ", words),
                  "correct the command, or what it reads");
}

class LocalProcess final : public render::Process {
public:
    explicit LocalProcess(runtime::ChildProcess child) : child_(std::move(child)) {}

    std::optional<int> exit_code() override {
        const auto status = child_.wait_for(Duration::zero());
        return status ? std::optional(shell_code(*status)) : std::nullopt;
    }

    void signal(std::string_view name) override {
        for (const auto& [known, number] : kProgramSignals) {
            if (known == name) child_.signal(number);
        }
    }

private:
    runtime::ChildProcess child_;
};

}  // namespace

LocalSystem::LocalSystem(runtime::Loop& loop, Connection connection, const Console& console,
                         fs::path state_folder, std::function<void()> on_news)
    : loop_(loop),
      connection_(std::move(connection)),
      console_(console),
      state_folder_(std::move(state_folder)),
      on_news_(std::move(on_news)) {
    connection_.retry_seconds = 0;  // The renderer tries again by itself.
    if (connection_.overlay.empty()) connection_.overlay = console.variable("GRAPEVINE_OVERLAY");
}

// -- Files --

Outcome<std::optional<render::File>> LocalSystem::read(const std::string& path) {
    // A file with a block also has the lines of others.
    auto file = GV_TRY(runtime::read_foreign_file(path, 2 * render::kRenderedBytesMax));
    if (!file) return std::nullopt;
    const runtime::FileRights& rights = file->rights;
    return render::File{std::move(file->content), rights.mode, rights.user, rights.group};
}

std::uint32_t LocalSystem::new_file_mode() const {
    // Reading the umask sets it. Only this thread makes files and starts commands.
    const mode_t mask = ::umask(0077);
    ::umask(mask);
    // Not 0666: containers often have the umask 0, and nobody else should write a configuration.
    return 0644 & ~mask;
}

Outcome<std::string> LocalSystem::stage(const std::string& path, const render::File& file) {
    // Hidden and with another ending, so that no pattern such as *.conf includes it.
    fs::path staged = path;
    staged.replace_filename(fmt::format(".{}.grapevine", staged.filename().string()));
    auto made = runtime::create_file_like(staged, file.content, rights_of(file), path);
    if (!made && is_mount_point(path)) {
        // It is often the only writable file of its folder, and is not renamed anyway.
        staged = state_folder_ / fmt::format("{:016x}.staged", render::hash_of(path));
        made = runtime::create_file_like(staged, file.content, {.mode = file.mode}, {});
    }
    GV_TRY_VOID(made);
    return staged.string();
}

Outcome<void> LocalSystem::rename(const std::string& staged, const std::string& path) {
    return runtime::rename_file(staged, path);
}

Outcome<void> LocalSystem::overwrite(const std::string& path, const render::File& file) {
    return runtime::overwrite_file(path, file.content, rights_of(file));
}

Outcome<void> LocalSystem::remove(const std::string& path) {
    return runtime::remove_file(path);
}

bool LocalSystem::is_mount_point(const std::string& path) {
    return runtime::is_mount_point(path);
}

Outcome<boost::json::object> LocalSystem::load() {
    boost::json::object saved;
    std::error_code error;
    for (const fs::path& path : fs::directory_iterator(state_folder_, error)) {
        if (path.extension() != ".json") continue;
        const auto file = GV_TRY(runtime::read_foreign_file(path, SIZE_MAX));
        if (!file) continue;  // A dry run reads while the renderer works.
        if ((saved[path.stem().string()] = json_or_null(file->content)).is_object()) continue;
        return refuse(Refusal::Code::invalid, fmt::format("{} is damaged", path.string()),
                      "delete it");
    }
    if (!error || error == std::errc::no_such_file_or_directory) return saved;
    return std::unexpected(runtime::system_refusal(
        fmt::format("cannot read {}", state_folder_.string()), error.value()));
}

Outcome<void> LocalSystem::save(const std::string& name, const boost::json::value& value) {
    const fs::path path = state_folder_ / (name + ".json");
    if (value.is_null()) return runtime::remove_file(path);
    // One name for all, so that crashes leave no heap of files.
    const fs::path staged = state_folder_ / "next.staged";
    GV_TRY_VOID(runtime::create_file_like(staged, render::to_json(value), {.mode = 0600}, {}));
    return runtime::rename_file(staged, path);
}

// -- Processes --

runtime::ProcessOptions LocalSystem::in_our_overlay(runtime::ProcessOptions options) {
    const std::scoped_lock lock(mutex_);
    if (!connection_.overlay.empty())
        options.environment.emplace_back("GRAPEVINE_OVERLAY", connection_.overlay);
    return options;
}

std::unique_ptr<Job> LocalSystem::run(const render::Command& command) {
    runtime::ProcessOptions options{.arguments = command.arguments,
                                    .environment = command.environment,
                                    .input = command.input,
                                    .user = command.user,
                                    .folder = command.folder};
    if (command.is_error_in_output) options.standard_error = runtime::OutputTarget::pipe();
    auto job = std::make_unique<CommandJob>();
    job->run = runtime::run_command(
        loop_, in_our_overlay(std::move(options)), command.timeout, kOutputBytes,
        [this, &ended = job->ended, name = command.arguments.front()](const auto& ran) {
            ended = result_of_command(name, ran);
            on_news_();
        });
    return job;
}

Outcome<std::unique_ptr<render::Process>> LocalSystem::start(const render::Texts& arguments) {
    auto child = GV_TRY(
        runtime::ChildProcess::spawn(in_our_overlay({.arguments = arguments, .is_guarded = true})));
    return std::make_unique<LocalProcess>(std::move(child));
}

// -- HTTP --

std::unique_ptr<Job> LocalSystem::post(const std::string& url, const render::Command& command) {
    return std::make_unique<ThreadJob>(on_news_, [url, command](ThreadJob&) -> JobResult {
        runtime::HttpClient client({.timeout = command.timeout,
                                    .body_bytes_max = render::kSourceBytesMax,
                                    .cure_when_absent = "start that server, or correct the url"});
        const runtime::HttpHeaders headers = {{"content-type", "application/json"}};
        const auto answer = GV_TRY(client.request("POST", url, headers, command.input));
        if (answer.status / 100 == 2) return answer.body;
        // Not the URL: its path is often a secret.
        return refuse(Refusal::Code::invalid, fmt::format("the server answered {}", answer.status),
                      "look into its log; redirects are not followed");
    });
}

Attempt<Connection> LocalSystem::connection() {
    std::unique_lock lock(mutex_);
    Connection named = connection_;
    if (!named.overlay.empty()) return named;
    lock.unlock();
    named.overlay = GV_TRY(Remote(named, console_).overlay());
    lock.lock();
    return connection_ = named;
}

std::unique_ptr<Job> LocalSystem::ask(const render::Request& request) {
    return std::make_unique<ThreadJob>(on_news_, [this, request](ThreadJob&) -> JobResult {
        Connection named = GV_TRY(as_outcome(connection()));
        named.timeout_seconds += std::chrono::duration<double>(request.wait).count();
        named.renderer = request.renderer;
        Remote remote(named, console_);
        const std::string target = target_of(request);
        json::value answer = GV_TRY(
            as_outcome(request.body.is_null() ? remote.send_bytes(request.method, target)
                                              : remote.send(request.method, target, request.body)));
        GV_TRY_VOID(complete_sets(remote, answer));
        return render::to_json(answer);
    });
}

std::unique_ptr<Job> LocalSystem::follow(const render::Request& request) {
    return std::make_unique<ThreadJob>(on_news_, [this, request](ThreadJob& job) -> JobResult {
        Connection named = GV_TRY(as_outcome(connection()));
        named.renderer = request.renderer;
        named.renderer_id = request.renderer_id;
        Remote remote(named, console_);
        Outcome<void> completed;
        EventLines lines;
        const auto take = [&](std::string_view line) {
            const auto event = lines.take(line);
            if (!event) return true;
            json::value data = json_or_null(event->data);
            completed = complete_sets(remote, data);
            return completed && job.give({event->kind, event->id, std::move(data)});
        };
        GV_TRY_VOID(as_outcome(remote.stream(target_of(request), kStreamSilence, take)));
        GV_TRY_VOID(completed);
        return refuse(Refusal::Code::invalid, "the daemon ended the connection",
                      "see whether it runs");
    });
}

std::unique_ptr<Job> LocalSystem::subscribe(const boost::json::value& wanted) {
    return std::make_unique<ThreadJob>(on_news_, [this, wanted](ThreadJob& job) -> JobResult {
        const Connection named = GV_TRY(as_outcome(connection()));
        Remote remote(named, console_);
        EventLines lines;
        JobResult end = refuse(Refusal::Code::invalid, "the daemon ended the connection",
                               "see whether it runs");
        const auto take = [&](std::string_view line) {
            const auto event = lines.take(line);
            boost::json::value data = json_or_null(event ? event->data : "");
            if (!data.is_object()) return true;
            if (value_at(data, "type") == "session") {
                const std::string path = fmt::format("/sessions/{}/subscriptions/events",
                                                     percent_encoded(string_at(data, "id")));
                auto start = as_outcome(remote.send("PUT", path, wanted));
                if (!start) {
                    end = std::unexpected(start.error());
                    return false;
                }
                data = *std::move(start);
            }
            // Handlers get events as a plain stream has them.
            if (auto* const fields = data.if_object()) fields->stable_erase("subscription");
            return job.give({string_at(data, "type"), string_at(data, "cursor"), std::move(data)});
        };
        GV_TRY_VOID(as_outcome(remote.stream("/sessions", kStreamSilence, take,
                                             std::make_optional<boost::json::value>())));
        return end;
    });
}

void LocalSystem::inform(const std::string& line) {
    runtime::log::info("render", "{}", safe_text(line));
}

void LocalSystem::warn(const std::string& line) {
    runtime::log::warn("render", "{}", safe_text(line));
}

}  // namespace grapevine::cli
