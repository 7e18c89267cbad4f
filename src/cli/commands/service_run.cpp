#include <atomic>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include "cli/commands/service.hpp"
#include "cli/commands/xds.hpp"
#include "cli/daemon_command.hpp"
#include "cli/reader_wait.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/clock.hpp"
#include "runtime/process/process.hpp"

// Runs a program as a service: registered while it works, out of all lists before it ends.
namespace grapevine::cli {
namespace {

constexpr std::chrono::milliseconds kRegisterPause(500);
/// The daemon sends something every 15 seconds.
constexpr Duration kHoldSilenceMax = std::chrono::seconds(40);
/// For readers that no daemon knows of, such as those that got the address a long time ago.
constexpr std::int64_t kDrainMinMs = 1000;
/// A third of what systemd allows for a stop by default.
constexpr std::int64_t kDrainMaxMs = 30'000;
constexpr int kSignalBase = 128;  ///< As shells report the signal that ended a program.

/// Nothing if it has ended on purpose: with code 0, or by a signal that asks for that.
std::optional<std::string> crash_of(const runtime::ExitStatus& status) {
    const int code = status.code.value_or(kSignalBase + status.signal_number.value_or(0));
    if (code == 0 || code == kSignalBase + SIGTERM || code == kSignalBase + SIGINT)
        return std::nullopt;
    if (status.code) return fmt::format("ended with exit code {}", code);
    return fmt::format("ended with signal {}", code - kSignalBase);
}

/// Keeps the service registered and its connection open, on a thread of its own. A daemon that
/// restarts or comes later gets the registration again.
class Registration {
public:
    Registration(const Connection& connection, const Console& console, std::string id,
                 json::object body, std::function<void()> drained)
        : remote_(connection, console),
          console_(console),
          wanted_id_(id),
          body_(std::move(body)),
          drained_(std::move(drained)),
          id_(std::move(id)) {}

    /// The first try, before the program starts: what the daemon refuses is a mistake of the user.
    Attempt<bool> begin() {
        const auto registered = put();
        may_hold_ = registered.has_value();
        if (registered) return true;
        const ExitCode code = registered.error().code;
        if (code == ExitCode::unreachable || code == ExitCode::timed_out) return false;
        // The daemon is in trouble, as with a full disk or without its overlays and tokens. That
        // must not keep the program from running.
        const std::string& problem = registered.error().problem;
        if (code == ExitCode::not_found || problem.ends_with(":unauthenticated") ||
            problem.ends_with(":unavailable") || problem.ends_with(":internal")) {
            console_.err << fmt::format("starting anyway: {}\n",
                                        safe_text(registered.error().message))
                         << std::flush;
            return true;
        }
        return std::unexpected(registered.error());
    }

    void start() {
        thread_ = std::jthread([this](const std::stop_token& stop) { keep(stop); });
    }
    void end() {
        thread_.request_stop();
        if (thread_.joinable()) thread_.join();
    }
    /// The daemon has accepted the check of our process.
    [[nodiscard]] bool is_watched() const { return is_watched_; }

    /// Keeps it out of the lists of a daemon that is started again.
    void note_stop() { is_stopping_ = true; }
    /// Takes it out of the lists.
    Attempt<void> stop(Remote& remote) {
        GV_TRY(remote.send_bytes("PUT", path("/stopping")));
        return {};
    }
    /// Tells the daemon why our connection is about to end.
    void explain_end(Remote& remote, const std::string& reason) const {
        // A program that fails at once can be quicker than the first connection. Do not wait for
        // a daemon that restarts: it would list the service meanwhile.
        constexpr int kLooks = 50;
        for (int look = 0; look < kLooks && !has_held_; ++look)
            std::this_thread::sleep_for(kRegisterPause / kLooks);
        // Without this, the daemon still sees the crash, but not its reason.
        (void)remote.send("PUT", path("/ended"), json::object{{"reason", reason}});
    }
    /// `connection` with the overlay of the registration: the daemon may have another one by now.
    [[nodiscard]] Connection in_its_overlay(Connection connection) const {
        const std::scoped_lock lock(mutex_);
        if (!overlay_.empty()) connection.overlay = overlay_;
        return connection;
    }
    /// Names our connection too, so that the request spares a successor with the same id.
    [[nodiscard]] std::string path(std::string_view below = {}) const {
        std::string made = service_path(id()) + std::string(below);
        if (const std::int64_t holder = holder_; holder != 0)
            add_query(made, "holder", std::to_string(holder));
        return made;
    }

private:
    [[nodiscard]] std::string id() const {
        const std::scoped_lock lock(mutex_);
        return id_;
    }

    Attempt<void> send(const json::object& body) {
        const json::value own = GV_TRY(register_program(remote_, wanted_id_, body));
        const std::string id = text_at(value_at(own, "service"), "id");
        if (value_at(own, "maintenance_at_ms").is_number() && !std::exchange(has_warned_, true)) {
            console_.err
                << fmt::format(
                       "'{}' is drained, so it is not listed until 'grapevine service restore'\n",
                       safe_text(id))
                << std::flush;
        }
        std::string overlay = GV_TRY(remote_.overlay());
        const std::scoped_lock lock(mutex_);
        id_ = id;
        overlay_ = std::move(overlay);
        return {};
    }

    Attempt<void> put() {
        // A daemon that restarts sees at once whether our process has ended, while it would wait
        // for our connection. It refuses this check if it cannot see us, as from a container.
        if (GV_TRY(remote_.use_socket())) {
            json::object watched = body_;
            watched["checks"].as_array().push_back(json::object{{"type", "process"}});
            auto sent = send(watched);
            if (sent) is_watched_ = true;
            // If something else is forbidden, the request without this check is refused too.
            if (sent || !sent.error().problem.ends_with(":forbidden")) return sent;
        } else if (is_watched_ && !is_lost_) {
            return {};  // A daemon that is starting has not named its socket yet.
        }
        GV_TRY_VOID(send(body_));
        is_watched_ = false;
        return {};
    }

    void keep(const std::stop_token& stop) {
        runtime::interrupt_requests_at(stop);
        while (!stop.stop_requested()) {
            EventLines lines;
            const auto on_line = [&](std::string_view line) {
                const auto event = lines.take(line);
                if (event && event->kind == "drain") drained_();
                if (event && event->kind == "held") take_hold(json_or_null(event->data));
                return !event || event->kind != "ended";
            };
            if (may_hold_ || is_stopping_) {
                const auto held =
                    remote_.stream(service_path(id()) + "/hold", kHoldSilenceMax, on_line);
                holder_ = 0;
                is_lost_ = !held && held.error().code == ExitCode::not_found;
            }
            pause(stop);
            // To register again would put an instance that is stopping back into the lists.
            if (!stop.stop_requested() && !is_stopping_) put_again();
        }
    }

    void put_again() {
        const auto registered = put();
        may_hold_ = registered || (has_held_ && !registered.error().problem.empty());
        // A daemon that is away has its own log; one that refuses us does not say so there.
        const std::string refusal =
            registered || registered.error().problem.empty() ? "" : describe(registered.error());
        if (std::exchange(last_refusal_, refusal) != refusal) console_.err << refusal << std::flush;
    }

    void take_hold(const json::value& held) {
        holder_ = number_at(held, "holder");
        has_held_ = true;
        // If this fails, the daemon has ended again, and the next connection repeats it.
        if (is_stopping_) (void)stop(remote_);
    }

    static void pause(const std::stop_token& stop) {
        std::mutex mutex;
        std::unique_lock lock(mutex);
        std::condition_variable_any().wait_for(lock, stop, kRegisterPause, [] { return false; });
    }

    Remote remote_;
    const Console& console_;
    std::string wanted_id_;
    json::object body_;
    std::function<void()> drained_;
    mutable std::mutex mutex_;
    std::string id_;                        ///< As the daemon has chosen it. Guarded by `mutex_`.
    std::string overlay_;                   ///< Likewise.
    std::atomic<std::int64_t> holder_ = 0;  ///< 0: there is no connection.
    std::atomic<bool> has_held_ = false;
    std::atomic<bool> is_watched_ = false;
    std::atomic<bool> is_stopping_ = false;
    bool is_lost_ = false;  ///< The daemon does not know the service.
    /// Otherwise the instance with our id can be that of an earlier process.
    bool may_hold_ = false;
    bool has_warned_ = false;
    std::string last_refusal_;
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
    DurationOption drain{
        this,
        "--drain",
        "On SIGTERM: how long requests may still arrive before the program gets it. "
        "Default: until the readers of the service have let go, from 1s to 30s; "
        "no time if it has no other usable instance.",
        {.min = "0s"}};

    Attempt<void> run() override {
        const std::int64_t drain_ms = drain.is_given() ? drain.ms() : kDrainMinMs;
        json::object body = GV_TRY(options.body(*name));
        body["checks"].as_array().push_back(json::object{{"type", "connection"}});
        const PassedSignals signals;
        Registration registration(connection, console, options.id->empty() ? *name : *options.id,
                                  body, [this] { is_drained_ = true; });
        bool has_daemon = connection.retry_seconds > 0 || check_awake(connection, console);
        if (has_daemon) has_daemon = GV_TRY(registration.begin());
        if (!has_daemon) {
            console.err
                << "the daemon does not answer yet: the service is registered when it does\n"
                << std::flush;
        }
        runtime::ProcessOptions process{.arguments = *program, .is_guarded = true};
        if (const auto named = registration.in_its_overlay(connection); !named.overlay.empty())
            process.environment.emplace_back("GRAPEVINE_OVERLAY", named.overlay);
        if (console.variable(kXdsVariable).empty() && console.variable(kXdsFileVariable).empty()) {
            // The variable cannot be set later, so the usual address stands in for an unknown one.
            const std::string usual(daemon::kUsualXdsAddress);
            const std::string address = has_daemon ? ask_xds_address().value_or(usual) : usual;
            if (!address.empty())
                process.environment.emplace_back(kXdsVariable, xds_bootstrap(address, *name));
        }
        auto spawned = attempt(runtime::ChildProcess::spawn(std::move(process)));
        registration.start();
        if (!spawned) report(registration, spawned.error().message);
        auto child = GV_TRY(std::move(spawned));
        const runtime::ExitStatus status =
            watch(child, signals, registration, std::chrono::milliseconds(drain_ms));
        const auto crash = is_asked_to_end_ ? std::nullopt : crash_of(status);
        if (crash) {
            report(registration, *crash);
        } else {
            deregister(registration);
        }
        registration.end();
        exit_code = status.code.value_or(kSignalBase + status.signal_number.value_or(0));
        return {};
    }

private:
    Attempt<std::string> ask_xds_address() {
        GV_TRY_VOID(prefer_socket(remote));
        return xds_address_of(remote);
    }

    /// The successor of the program waits for our end, so a daemon that hangs gets little time.
    [[nodiscard]] Connection for_last_words(const Registration& registration) const {
        Connection named = registration.in_its_overlay(connection);
        named.timeout_seconds = std::min(named.timeout_seconds, kAwakeSeconds);
        return named;
    }

    void report(const Registration& registration, const std::string& crash) {
        const Connection named = for_last_words(registration);
        Remote asked(named, console);
        // If this fails, so does the request below.
        (void)prefer_socket(asked);
        registration.explain_end(asked, crash);
    }

    /// Out of all lists; and the connection ends. A daemon that is being restarted lists the
    /// service until it misses the connection, so wait for it. If it watches our process, end at
    /// once: it would list the service for as long as we wait.
    void deregister(const Registration& registration) {
        const Connection named = for_last_words(registration);
        Remote asked(named, console);
        // If this fails, so does the request below.
        (void)prefer_socket(asked);
        constexpr Duration kPatience = std::chrono::seconds(3);
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + kPatience;
        while (clock.now() < end) {
            const auto removed = asked.remove(registration.path());
            if (removed || removed.error().code != ExitCode::unreachable) return;
            if (registration.is_watched()) return;
            std::this_thread::sleep_for(kRegisterPause);
        }
    }

    /// Takes the service out, and waits for its readers unless the user has given a time. Without a
    /// daemon that can ask them, only the time counts.
    void let_go(const std::stop_token& stop, Registration& registration) {
        runtime::interrupt_requests_at(stop);
        const Connection named = registration.in_its_overlay(connection);
        Remote asked(named, console);
        registration.note_stop();
        Attempt<void> done = check_awake(named, console);
        if (done) done = prefer_socket(asked);
        if (done) done = registration.stop(asked);
        const bool may_ask = done && !drain.is_given();
        is_last_ = may_ask && has_no_usable_instance(named, console, *name);
        if (may_ask && !is_last_) {
            done = check_confirmed(
                await_readers(named, console, *name, {.is_drain = true}, kDrainMaxMs, stop),
                console);
        }
        if (!done && !stop.stop_requested())
            console.err << fmt::format("stopping anyway: {}\n", safe_text(done.error().message));
        has_let_go_ = true;
    }

    /// Passes signals on until the program has ended.
    runtime::ExitStatus watch(runtime::ChildProcess& child, const PassedSignals& signals,
                              Registration& registration, std::chrono::milliseconds drain_time) {
        constexpr std::chrono::milliseconds kLook(100);
        const runtime::SteadyClock clock;
        std::optional<Instant> ending_at;
        std::jthread letting_go;
        for (;;) {
            const int number = signals.next(kLook);
            if (const auto status = child.wait_for(Duration::zero())) return *status;
            if (number == SIGCHLD) runtime::reap_orphans();
            const bool is_end = number == SIGTERM || number == SIGINT;
            if (is_end && !ending_at) {
                // Others stop sending requests first. A second signal does not wait.
                ending_at = clock.now() + drain_time;
                ending_signal_ = number;
                is_asked_to_end_ = true;
                letting_go =
                    std::jthread([&](const std::stop_token& stop) { let_go(stop, registration); });
            } else if (number != 0 && number != SIGCHLD) {
                child.signal(number);
            }
            const bool is_due = has_let_go_ && ending_at && (is_last_ || clock.now() >= *ending_at);
            if (is_due && ending_signal_ != 0) child.signal(std::exchange(ending_signal_, 0));
            if (is_drained_.exchange(false) && !ending_at) {
                is_asked_to_end_ = true;
                child.signal(SIGTERM);
            }
        }
    }

    int ending_signal_ = 0;
    bool is_asked_to_end_ = false;
    std::atomic<bool> has_let_go_ = false;
    std::atomic<bool> is_last_ = false;  ///< Callers have no other instance to change to.
    std::atomic<bool> is_drained_ = false;
};

}  // namespace

void add_service_run(Commands& family) {
    family.add<ServiceRun>("run", "Run a program as a service.", R"(Examples:
  grapevine service run web --port 8080 -- ./server --port 8080
  grapevine service run web --port 8080 --http /health --drain 5s -- ./server

The service is listed while the program runs, and unavailable everywhere within half a second after
a crash, which 'grapevine status' then shows. On SIGTERM it is taken out of all lists first; a unit
of systemd needs KillMode=mixed for that. If a program with this name runs on another port, this one
gets the id NAME-PORT. The exit code is that of the program. The program gets the overlay in
GRAPEVINE_OVERLAY. If the daemon serves xDS, it also gets GRPC_XDS_BOOTSTRAP_CONFIG, unless that or
GRPC_XDS_BOOTSTRAP is set.)");
}

}  // namespace grapevine::cli
