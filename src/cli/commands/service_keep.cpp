#include <algorithm>
#include <cerrno>
#include <csignal>
#include <thread>
#include <utility>

#include "base/text.hpp"
#include "cli/commands/service.hpp"
#include "cli/commands/systemctl.hpp"
#include "runtime/process/process_watch.hpp"

// Keeps a process registered that somebody else has started, usually systemd.
//
// It compares once a second and holds no connection: the daemon takes the end of a connection for
// news about the program, and this process is stopped before the program is.
namespace grapevine::cli {
namespace {

constexpr Duration kComparePause = std::chrono::seconds(1);

bool is_running_process(std::int64_t pid) {
    return pid > 0 && (::kill(static_cast<pid_t>(pid), 0) == 0 || errno == EPERM);
}

class KeptInstance {
public:
    KeptInstance(const Connection& connection, const Console& console, json::object body,
                 std::int64_t pid)
        : remote_(connection, console),
          console_(console),
          body_(std::move(body)),
          pid_(pid),
          id_(text_at(body_, "id")) {}

    /// Prints each new reason why the instance cannot be registered.
    void compare() {
        const Attempt<void> done = repair();
        const std::string problem = done ? "" : done.error().message;
        if (std::exchange(problem_, problem) == problem) return;
        console_.err << (done
                             ? fmt::format("'{}' is registered\n", safe_text(id_))
                             : fmt::format(
                                   "'{}' runs on, and is registered when the daemon takes it: {}\n",
                                   safe_text(id_), safe_text(problem)))
                     << std::flush;
    }

private:
    /// A later process on the same port counts too, or two would replace each other for ever.
    [[nodiscard]] bool is_in_place(const json::value& own) const {
        const json::value& service = value_at(own, "service");
        if (text_at(service, "name") != text_at(body_, "name") ||
            number_at(service, "port") != number_at(body_, "port"))
            return false;
        return std::ranges::any_of(items_at(own, "checks"), [&](const json::value& view) {
            const json::value& check = value_at(view, "check");
            const auto pid = parse_number<std::int32_t>(text_at(check, "target")).value_or(0);
            return text_at(check, "type") == "process" && text_at(view, "status") == "passing" &&
                   (pid == pid_ || (was_in_place_ && is_running_process(pid)));
        });
    }

    Attempt<void> repair() {
        GV_TRY_VOID(prefer_socket(remote_));
        const auto own = remote_.get("/local-services/" + percent_encoded(id_));
        if (!own && own.error().code != ExitCode::not_found) return std::unexpected(own.error());
        if ((!own || !is_in_place(*own)) && is_running_process(pid_)) {
            const json::value added = GV_TRY(remote_.send("POST", "/services?repeated=1", body_));
            id_ = text_at(value_at(added, "service"), "id");
        }
        was_in_place_ = true;
        return {};
    }

    Remote remote_;
    const Console& console_;
    json::value body_;
    std::int64_t pid_;
    std::string id_;  ///< As the daemon has chosen it.
    std::string problem_;
    bool was_in_place_ = false;
};

/// Until the process has ended.
Attempt<void> compare_while_running(KeptInstance& instance, std::int64_t pid) {
    runtime::Loop loop;
    const auto watch = GV_TRY(attempt(
        runtime::ProcessWatch::open(loop, runtime::identify_process(pid), [&] { loop.stop(); })));
    runtime::Timer timer(loop, [&] {
        instance.compare();
        timer.arm(loop.now() + kComparePause);
    });
    timer.arm(loop.now());
    loop.run();
    return {};
}

/// Asks the manager that has started this process.
Attempt<std::string> show_unit(const std::string& unit, const std::string& properties,
                               const Console& console) {
    const std::string manager = console.variable("MANAGERPID");
    const bool is_of_user = !manager.empty() && manager != "1";
    return ask_systemctl({"show", "-p" + properties, "--", unit},
                         is_of_user ? console.variable("XDG_RUNTIME_DIR") : "");
}

/// Waits for a main process other than `ended`, as after an upgrade of nginx without a restart of
/// the unit. Pass 0 to wait for the first one. Returns 0 if the unit gets no such process.
Attempt<std::int64_t> next_main_process(const std::string& unit, const Console& console,
                                        std::int64_t ended) {
    constexpr Duration kPatience = std::chrono::seconds(10);
    const Texts invocation{console.variable("INVOCATION_ID")};
    if (unit.empty() || invocation.front().empty()) return 0;
    // Systemd may not have noticed the end yet. It limits the time of a start by itself.
    Duration waited{};
    for (Duration pause = std::chrono::milliseconds(10); waited < kPatience;
         pause = std::min(2 * pause, kComparePause)) {
        const std::string shown =
            GV_TRY(show_unit(unit, "MainPID,InvocationID,ActiveState", console));
        const Texts pids = unit_values(shown, "MainPID");
        if (pids.empty() || unit_values(shown, "InvocationID") != invocation) break;
        const std::int64_t pid = parse_number<std::int32_t>(pids.front()).value_or(0);
        if (pid != ended) return pid;
        std::this_thread::sleep_for(pause);
        if (unit_values(shown, "ActiveState") != Texts{"activating"}) waited += pause;
    }
    return 0;
}

}  // namespace

Attempt<std::string> id_in_unit(Remote& remote, const Console& console, const std::string& id,
                                const std::string& unit) {
    if (unit.empty()) return id;
    const auto named = remote.get("/local-services/" + percent_encoded(id));
    if (named || named.error().code != ExitCode::not_found) return id;
    // Unlike MainPID, it stays after the process has ended.
    const Texts pids = unit_values(GV_TRY(show_unit(unit, "ExecMainPID", console)), "ExecMainPID");
    const auto checks_process = [&](const json::value& view) {
        const json::value& check = value_at(view, "check");
        return text_at(check, "type") == "process" && pids == Texts{text_at(check, "target")};
    };
    const json::value own = GV_TRY(remote.get("/local-services"));
    for (const json::value& each : items_at(own, "services")) {
        if (std::ranges::any_of(items_at(each, "checks"), checks_process))
            return text_at(value_at(each, "service"), "id");
    }
    return id;
}

Attempt<void> keep_registered(const Connection& connection, const Console& console,
                              json::object body, std::int64_t pid, const std::string& unit) {
    // `systemctl kill` sends these to all processes of a unit, to make its program reload.
    for (const int number : {SIGHUP, SIGUSR1, SIGUSR2}) (void)std::signal(number, SIG_IGN);
    // A unit can have a KillSignal that we ignore, and then waits for our request to end.
    Connection brief = connection;
    brief.timeout_seconds = std::min(brief.timeout_seconds, kAwakeSeconds);
    if (pid == 0) pid = GV_TRY(next_main_process(unit, console, 0));
    if (pid == 0) {
        return fail(ExitCode::failed,
                    fmt::format("{} has no main process, so it is not registered", safe_text(unit)),
                    "give the unit a PIDFile, or describe the service in a file of services.d");
    }
    while (pid != 0) {
        body["checks"].as_array().back().as_object()["target"] = std::to_string(pid);
        KeptInstance instance(brief, console, body, pid);
        GV_TRY_VOID(compare_while_running(instance, pid));
        pid = GV_TRY(next_main_process(unit, console, pid));
    }
    return {};
}

}  // namespace grapevine::cli
