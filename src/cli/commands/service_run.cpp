#include <atomic>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "daemon/settings/config_values.hpp"
#include "runtime/clock.hpp"
#include "runtime/process/process.hpp"
#include "runtime/process/process_watch.hpp"

// Runs a program as a service: registered while it works, out of all lists before it ends.
namespace grapevine::cli {
namespace {

constexpr std::chrono::milliseconds kRegisterPause(500);
/// The daemon sends something every 15 seconds.
constexpr Duration kHoldSilenceMax = std::chrono::seconds(40);
constexpr int kSignalBase = 128;  ///< As shells report the signal that ended a program.

/// Not before Linux 5.3, and not in some containers.
bool can_watch_processes() {
    runtime::Loop loop;
    return runtime::ProcessWatch::open(loop, runtime::identify_process(::getpid()), [] {})
        .has_value();
}

/// Keeps the service registered and its connection open, on a thread of its own. A daemon that
/// restarts or comes later gets the registration again.
class Registration {
public:
    Registration(const Connection& connection, const Console& console, std::string id,
                 json::object body, std::function<void()> drained)
        : remote_(connection, console),
          id_(std::move(id)),
          body_(std::move(body)),
          drained_(std::move(drained)) {}

    /// The first try, before the program starts: what the daemon refuses is a mistake of the user.
    Attempt<bool> begin() {
        const auto registered = put();
        if (registered) return true;
        const ExitCode code = registered.error().code;
        if (code == ExitCode::unreachable || code == ExitCode::timed_out) return false;
        return std::unexpected(registered.error());
    }

    void start() {
        thread_ = std::jthread([this](const std::stop_token& stop) { keep(stop); });
    }
    /// After the service was removed, which ends the connection.
    void end() {
        thread_.request_stop();
        if (thread_.joinable()) thread_.join();
    }
    /// The daemon has accepted the check of our process.
    [[nodiscard]] bool is_watched() const { return is_watched_; }

private:
    Attempt<void> put() {
        // A daemon that restarts sees at once whether our process has ended, while it would wait
        // for our connection. It refuses this check if it cannot see us, as from a container.
        if (GV_TRY(remote_.use_socket()) && can_watch_processes()) {
            json::object watched = body_;
            watched["checks"].as_array().push_back(json::object{{"type", "process"}});
            const auto sent = remote_.send("PUT", service_path(id_), watched);
            if (sent) {
                is_watched_ = true;
                return {};
            }
            if (!sent.error().message.contains("which process"))
                return std::unexpected(sent.error());
        } else if (is_watched_ && !is_lost_) {
            return {};  // A daemon that is starting has not named its socket yet.
        }
        GV_TRY_VOID(remote_.send("PUT", service_path(id_), body_));
        is_watched_ = false;
        return {};
    }

    void keep(const std::stop_token& stop) {
        while (!stop.stop_requested()) {
            std::string event;
            const auto on_line = [&](std::string_view line) {
                if (line.starts_with("event: ")) event = line.substr(7);
                if (line == "data: {}" && event == "drain") drained_();
                return !stop.stop_requested() && event != "ended";
            };
            const auto held = remote_.stream(service_path(id_) + "/hold", kHoldSilenceMax, on_line);
            is_lost_ = !held && held.error().code == ExitCode::not_found;
            pause(stop);
            if (!stop.stop_requested()) (void)put();
        }
    }

    static void pause(const std::stop_token& stop) {
        std::mutex mutex;
        std::unique_lock lock(mutex);
        std::condition_variable_any().wait_for(lock, stop, kRegisterPause, [] { return false; });
    }

    Remote remote_;
    std::string id_;
    json::object body_;
    std::function<void()> drained_;
    std::atomic<bool> is_watched_ = false;
    bool is_lost_ = false;  ///< The daemon does not know the service.
    std::jthread thread_;
};

/// Signals that we pass on. Blocked in all threads, and taken by `next`.
class PassedSignals {
public:
    PassedSignals() {
        ::sigemptyset(&set_);
        for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGCHLD}) {
            ::sigaddset(&set_, number);
        }
        ::pthread_sigmask(SIG_BLOCK, &set_, &before_);
    }
    ~PassedSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    PassedSignals(const PassedSignals&) = delete;
    PassedSignals& operator=(const PassedSignals&) = delete;

    /// 0: none came within `patience`.
    [[nodiscard]] int next(std::chrono::milliseconds patience) const {
        const timespec time{patience.count() / 1000,
                            static_cast<long>(patience.count() % 1000) * 1'000'000};
        return std::max(::sigtimedwait(&set_, nullptr, &time), 0);
    }

private:
    sigset_t set_{};
    sigset_t before_{};
};

struct ServiceRun : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Of the service: the same for all instances.", kRequired};
    ListOption program{this, "program PROGRAM", "The program and its arguments, behind --.",
                       kRequired};
    ServiceOptions options{this};
    TextOption drain{this, "--drain DURATION",
                     "On SIGTERM: how long requests may still arrive before the program gets it.",
                     Preset{"1s"}};

    Attempt<void> run() override {
        const auto drain_ms = daemon::parse_duration_ms(*drain);
        if (!drain_ms) {
            return fail(ExitCode::usage, fmt::format("--drain: '{}' is not a duration", *drain),
                        "write it as 500ms, 2s or 1m");
        }
        id_ = options.id->empty() ? *name : *options.id;
        json::object body = GV_TRY(options.body(*name));
        body["checks"].as_array().push_back(json::object{{"type", "connection"}});
        const PassedSignals signals;
        Registration registration(connection, console, id_, body, [this] { is_drained_ = true; });
        if (!GV_TRY(registration.begin())) {
            console.err
                << "the daemon does not answer yet: the service is registered when it does\n"
                << std::flush;
        }
        auto child = GV_TRY(attempt(runtime::ChildProcess::spawn(
            {.arguments = *program, .group = runtime::ProcessOptions::Group::own})));
        registration.start();
        const runtime::ExitStatus status =
            watch(child, signals, std::chrono::milliseconds(*drain_ms));
        deregister(registration);
        registration.end();
        exit_code = status.code.value_or(kSignalBase + status.signal_number.value_or(0));
        return {};
    }

private:
    /// Out of all lists; and the connection ends. A daemon that is being restarted lists the
    /// service until it misses the connection, so wait for it. If it watches our process, end at
    /// once: it would list the service for as long as we wait.
    void deregister(const Registration& registration) {
        constexpr Duration kPatience = std::chrono::seconds(3);
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + kPatience;
        while (clock.now() < end) {
            const auto removed = remote.remove(service_path(id_));
            if (removed || removed.error().code != ExitCode::unreachable) return;
            if (registration.is_watched()) return;
            std::this_thread::sleep_for(kRegisterPause);
        }
    }

    /// Passes signals on until the program has ended.
    runtime::ExitStatus watch(runtime::ChildProcess& child, const PassedSignals& signals,
                              std::chrono::milliseconds drain_time) {
        constexpr std::chrono::milliseconds kLook(100);
        const runtime::SteadyClock clock;
        std::optional<Instant> ending_at;
        for (;;) {
            const int number = signals.next(kLook);
            if (const auto status = child.wait_for(Duration::zero())) return *status;
            const bool is_end = number == SIGTERM || number == SIGINT;
            if (is_end && !ending_at) {
                // Others stop sending requests first. A second signal does not wait.
                ending_at = clock.now() + drain_time;
                ending_signal_ = number;
                (void)remote.send("PUT", service_path(id_) + "/maintenance",
                                  json::object{{"reason", "it is being stopped"}});
            } else if (number != 0 && number != SIGCHLD) {
                child.signal(number);
            }
            const bool is_due = ending_at && clock.now() >= *ending_at && ending_signal_ != 0;
            if (is_due) child.signal(std::exchange(ending_signal_, 0));
            if (is_drained_.exchange(false) && !ending_at) child.signal(SIGTERM);
        }
    }

    std::string id_;
    int ending_signal_ = 0;
    std::atomic<bool> is_drained_ = false;
};

}  // namespace

void add_service_run(Commands& family) {
    family.add<ServiceRun>("run", "Run a program as a service.", R"(Examples:
  grapevine service run web --port 8080 -- ./server --port 8080
  grapevine service run web --port 8080 --http /health --drain 5s -- ./server

The service is listed while the program runs, and gone everywhere within half a second after a
crash. On SIGTERM it is taken out of all lists first. The exit code is that of the program.)");
}

}  // namespace grapevine::cli
