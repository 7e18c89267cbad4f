#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "control/limits.hpp"
#include "control/services.hpp"
#include "daemon/settings/config_values.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_client.hpp"

// Taking instances out of the lists, and waiting for their readers.
namespace grapevine::cli {
namespace {

/// Repeats a request while its daemon is away, until `end` at the latest.
Attempt<json::value> over_a_restart(Instant end, const std::stop_token& stop,
                                    const std::function<Attempt<json::value>()>& request) {
    // A daemon that is restarted is back within seconds.
    constexpr Duration kRestartMax = std::chrono::seconds(10);
    const runtime::SteadyClock clock;
    for (;;) {
        auto answer = request();
        const bool is_away = !answer && (answer.error().code == ExitCode::unreachable ||
                                         answer.error().problem.ends_with(":unavailable"));
        end = std::min(end, clock.now() + kRestartMax);
        if (!is_away || stop.stop_requested() || clock.now() >= end) return answer;
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
}

/// The readers in an answer that have not confirmed, with their reasons.
std::string unconfirmed_readers(const json::value& answer) {
    std::vector<std::string> names;
    for (const json::value& reader : items_at(answer, "readers")) {
        const std::string state = text_at(reader, "state");
        if (state != "behind" && state != "refused") continue;
        const std::string who = text_at(reader, "who");
        names.push_back(fmt::format("{}{} on {} ({})", text_at(reader, "kind"),
                                    who.empty() ? "" : " " + who, text_at(reader, "host"),
                                    text_at(reader, "reason")));
    }
    return fmt::format("{}", fmt::join(names, "; "));
}

}  // namespace

Attempt<json::value> await_readers(Connection connection, const Console& console,
                                   const std::string& name, ReaderWait purpose,
                                   std::int64_t wait_ms, const std::stop_token& stop) {
    constexpr auto kRoundMs = static_cast<std::int64_t>(kReaderWaitMsMax);
    connection.timeout_seconds += static_cast<double>(std::min(wait_ms, kRoundMs)) / 1000;
    Remote remote(connection, console);
    const auto is_behind = [](const json::value& each) {
        return text_at(each, "state") == "behind";
    };
    const runtime::SteadyClock clock;
    const Instant end = clock.now() + std::chrono::milliseconds(wait_ms);
    for (;;) {
        std::int64_t left_ms = 0;
        auto answer = over_a_restart(end, stop, [&] {
            left_ms = (end - clock.now()) / std::chrono::milliseconds(1);
            return remote.send(
                "POST", service_path(name) + "/confirm",
                json::object{{"drain", purpose == ReaderWait::drain},
                             {"wait_ms", std::clamp<std::int64_t>(left_ms, 1, kRoundMs)}});
        });
        if (!answer || left_ms <= kRoundMs ||
            std::ranges::none_of(items_at(*answer, "readers"), is_behind))
            return answer;
    }
}

Attempt<void> check_confirmed(const Attempt<json::value>& tried) {
    if (!tried) return std::unexpected(tried.error());
    const json::value& answer = *tried;
    if (value_at(answer, "is_confirmed") == true) return {};
    return fail(ExitCode::timed_out,
                fmt::format("not all readers of '{}' have its present list: {}",
                            text_at(answer, "name"), unconfirmed_readers(answer)),
                "see 'grapevine info' on their hosts, or wait longer with --timeout; "
                "if such a host is off, run 'grapevine retire HOST'");
}

namespace {

std::string readers_table(const json::value& answer, const Paint& paint) {
    const json::array& readers = items_at(answer, "readers");
    if (readers.empty())
        return fmt::format("'{}' has no readers\n", safe_text(text_at(answer, "name")));
    const Show state = in_colours(
        {{"confirmed", Style::good}, {"assumed", Style::warning}, {"reading", Style::dim}},
        Style::bad);
    return table_of(readers,
                    {{"HOST", "/host"},
                     {"KIND", "/kind"},
                     {"WHO", "/who"},
                     {"COUNT", "/count", kRight},
                     {"STATE", "/state", {}, state},
                     {"REMARK", "/reason", {}, show_text, kFlowing}},
                    paint);
}

struct ServiceReaders : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "The name of a service.", kRequired};

    Attempt<void> run() override {
        return print(GV_TRY(remote.get(service_path(*name) + "/readers")), readers_table);
    }
};

struct ServiceStop : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption id{this, "id ID", "The id of an instance on this host.", kRequired, NotEmpty{}};
    Deadline timeout{this, "--for", "How long to wait for its readers.", {.preset = "30s"}};
    IfAwake if_awake{this};

    Attempt<void> run() override {
        const std::int64_t wait_ms = timeout.ms();
        if (*if_awake) GV_TRY_VOID(check_awake(connection, console));
        GV_TRY(remote.send_bytes("PUT", service_path(*id) + "/stopping"));
        const json::value answer =
            GV_TRY(await_readers(connection, console, *id, ReaderWait::drain, wait_ms));
        GV_TRY_VOID(print(answer, readers_table));
        return check_confirmed(answer);
    }
};

/// The instances in an answer of /local-services, which also has the checks of the host.
json::array own_instances(const json::value& answer) {
    json::array found;
    for (const json::value& each : items_at(answer, "services")) {
        if (!text_at(value_at(each, "service"), "id").starts_with(control::kHostCheckPrefix))
            found.push_back(each);
    }
    return found;
}

/// Of an instance, or of all on this host.
struct ServiceMaintenance : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption id{this, "id ID",
                  "The id of an instance on this host. Default: all, in all overlays.", NotEmpty{}};

    /// Calls `each` for every overlay that is meant, also after a failure. Returns the first one.
    Attempt<void> for_overlays(const std::function<Attempt<void>(const Connection&)>& each) {
        if (!id->empty() || !connection.overlay.empty()) return each(connection);
        const json::value listed = GV_TRY(remote.get("/v1/overlays"));
        std::optional<Attempt<void>> first;
        for (const json::value& overlay : items_at(listed, "overlays")) {
            if (text_at(overlay, "protocol") == "gossiperl") continue;
            Connection named = connection;
            named.overlay = text_at(overlay, "name");
            if (Attempt<void> done = each(named); !first || *first) first = std::move(done);
        }
        // Without an overlay, the request itself says what is wrong.
        return first ? *first : each(connection);
    }

    /// Those that are meant, as they are now. None if they are gone, or the token may not read.
    [[nodiscard]] json::array instances(const Connection& named) const {
        const auto found =
            Remote(named, console)
                .get(id->empty() ? "/local-services" : "/local-services/" + percent_encoded(*id));
        if (!found) return {};
        return id->empty() ? own_instances(*found) : json::array(1, *found);
    }

    [[nodiscard]] std::string path() const {
        return (id->empty() ? std::string() : service_path(*id)) + "/maintenance";
    }
};

struct ServiceDrain : ServiceMaintenance {
    using ServiceMaintenance::ServiceMaintenance;

    TextOption reason{this, "--reason TEXT", "For other operators."};
    Deadline timeout{this, "--for", "How long to wait for the readers.", {.preset = "30s"}};
    DurationOption wait{
        this,
        "--wait",
        "Do not wait for the readers. Connected applications are asked to end after "
        "this time.",
        {.min = "0s", .excludes = "--for"}};

    Attempt<void> run() override {
        const std::int64_t wait_ms = timeout.ms();
        json::object body{{"reason", *reason}};
        if (wait.is_given()) body["drain_ms"] = wait.ms();
        if (wait.is_given() && timeout.is_given())
            connection.timeout_seconds = seconds_of(*timeout);
        GV_TRY_VOID(for_overlays([&](const Connection& named) -> Attempt<void> {
            Remote asked(named, console);
            // A user may ask their own programs to end.
            if (wait.is_given()) GV_TRY_VOID(prefer_socket(asked));
            warn_of_shortages(named);
            json::object sent = body;
            const auto probed = wait.is_given() ? Attempt<json::value>() : probe(asked);
            // Without a time, such a daemon would ask programs to end at once.
            if (!probed && probed.error().is_unknown_route()) {
                console.err << "this daemon is older than 0.3.0: it cannot wait for readers, and "
                               "asks connected programs to end after 10 s\n";
                sent["drain_ms"] = 10'000;
            }
            // A daemon that has just answered and is gone now may have begun the drain.
            const Instant now = runtime::SteadyClock().now();
            const bool was_there =
                !wait.is_given() && (probed || probed.error().code != ExitCode::unreachable);
            const Instant end = now + std::chrono::milliseconds(was_there ? wait_ms : 0);
            GV_TRY(over_a_restart(end, {}, [&] { return asked.send("PUT", path(), sent); }));
            return note_services(asked, named, end);
        }));
        if (wait.is_given()) return print(json::value());
        GV_TRY_VOID(await_all(wait_ms));
        return for_overlays([this](const Connection& named) -> Attempt<void> {
            for (const json::value& own : instances(named)) {
                if (text_at(own, "status") == "maintenance") continue;
                return fail(ExitCode::failed,
                            fmt::format("somebody has restored '{}' meanwhile",
                                        text_at(value_at(own, "service"), "id")),
                            "drain it again");
            }
            return {};
        });
    }

private:
    struct Drained {
        Connection connection;
        std::string name;
        Attempt<json::value> answer{};
    };

    /// Only a courtesy, so a daemon that cannot tell does not stop the drain.
    void warn_of_shortages(const Connection& named) const {
        std::map<std::string, std::int64_t> going;
        for (const json::value& own : instances(named)) {
            const auto status = control::parse_service_status(text_at(own, "status"));
            if (status && is_available(*status)) ++going[text_at(value_at(own, "service"), "name")];
        }
        if (going.empty() || *is_json) return;
        const json::value status = Remote(named, console).get("/status").value_or(json::value());
        for (const json::value& tally : items_at(status, "services")) {
            const auto found = going.find(text_at(tally, "name"));
            if (found == going.end()) continue;
            const std::int64_t left =
                std::max<std::int64_t>(number_at(tally, "available") - found->second, 0);
            if (left >= number_at(tally, "needs")) continue;
            console.err
                << fmt::format(
                       "warning: this leaves '{}' with {} of the {} instances that it needs\n",
                       safe_text(found->first), left, number_at(tally, "needs"))
                << std::flush;
        }
    }

    /// Whether the daemon is there, and can wait for readers.
    static Attempt<json::value> probe(Remote& asked) {
        return asked.send("POST", "/services/none/confirm", json::object{{"wait_ms", 1}});
    }

    Attempt<void> note_services(Remote& asked, const Connection& named, Instant end) {
        if (!id->empty()) {
            drained_.push_back({named, *id});
            return {};
        }
        const json::value own =
            GV_TRY(over_a_restart(end, {}, [&] { return asked.get("/local-services"); }));
        std::set<std::string> names;
        for (const json::value& each : own_instances(own))
            names.insert(text_at(value_at(each, "service"), "name"));
        for (const std::string& name : names) drained_.push_back({named, name});
        return {};
    }

    /// Names the readers that take longer than a drain usually does.
    void explain_wait(const std::stop_token& stop) const {
        constexpr std::chrono::milliseconds kUsual(3000);
        runtime::interrupt_requests_at(stop);
        std::mutex mutex;
        std::unique_lock lock(mutex);
        std::condition_variable_any().wait_for(lock, stop, kUsual, [] { return false; });
        for (const Drained& one : drained_) {
            if (stop.stop_requested()) return;
            // If this fails, so does the request that decides.
            const auto answer = await_readers(one.connection, console, one.name, ReaderWait::drain,
                                              kUsual.count(), stop);
            if (!answer || value_at(*answer, "is_confirmed") == true) continue;
            console.err << fmt::format("waiting for {}\n", safe_text(unconfirmed_readers(*answer)))
                        << std::flush;
            return;
        }
    }

    /// Several at once, because each may wait for readers that cannot confirm.
    Attempt<void> await_all(std::int64_t wait_ms) {
        constexpr std::size_t kAtOnce = 16;  // Half of the queries that a daemon has open.
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + std::chrono::milliseconds(wait_ms);
        std::atomic<std::size_t> next = 0;
        const auto work = [&] {
            for (std::size_t at = next++; at < drained_.size(); at = next++) {
                Drained& one = drained_[at];
                // The last ones get the time that is needed to ask at all.
                const auto left = std::max<Duration>(
                    end - clock.now(), std::min<Duration>(std::chrono::seconds(5),
                                                          std::chrono::milliseconds(wait_ms)));
                one.answer = await_readers(one.connection, console, one.name, ReaderWait::drain,
                                           left / std::chrono::milliseconds(1));
            }
        };
        {
            const std::jthread explaining([this](const std::stop_token& stop) {
                if (!*is_json) explain_wait(stop);
            });
            std::vector<std::jthread> threads(std::min(drained_.size(), kAtOnce));
            for (std::jthread& thread : threads) thread = std::jthread(work);
        }
        Attempt<void> first;
        for (const Drained& one : drained_) {
            // An older daemon cannot ask; it has taken the instance out, as it always did.
            if (!one.answer && one.answer.error().is_unknown_route()) continue;
            if (one.answer && id->empty() && !*is_json)
                console.out << fmt::format("{} in {}:\n", safe_text(one.name),
                                           one.connection.overlay);
            if (one.answer) GV_TRY_VOID(print(*one.answer, readers_table));
            if (first) first = check_confirmed(one.answer);
        }
        if (!first) first.error().message += "; the drain holds until 'grapevine service restore'";
        return first;
    }

    std::vector<Drained> drained_;
};

struct ServiceRestore : ServiceMaintenance {
    using ServiceMaintenance::ServiceMaintenance;

    Attempt<void> run() override {
        return for_overlays([this](const Connection& named) -> Attempt<void> {
            GV_TRY_VOID(Remote(named, console).remove(path()));
            for (const json::value& own : instances(named)) {
                if (text_at(own, "status") != "maintenance") continue;
                const std::string other = safe_text(text_at(value_at(own, "service"), "id"));
                const std::string why = text_at(own, "maintenance");
                const std::string by_itself =
                    "it is drained by itself; run: grapevine service restore " + other;
                const std::string cause =
                    why == control::kStoppingReason ? why
                    : id->empty()                   ? by_itself
                                  : "the whole host is drained; run: grapevine service restore";
                console.err << fmt::format("'{}' stays out: {}\n", other, cause);
            }
            return {};
        });
    }
};

}  // namespace

void add_service_drain(Commands& family) {
    family.add<ServiceDrain>("drain", "Take an instance, or this host, out of all lists.",
                             R"(Examples:
  grapevine service drain web --reason "new disk"
  grapevine service drain web --wait 30s           and then ask its program to end
  grapevine service drain                          all instances of this host

It stays out until 'restore'. The command waits until the readers have let go. If one has not, it
names that reader, and the exit code is 5.)");
    family.add<ServiceRestore>("restore", "Put an instance, or this host, back into the lists.",
                               R"(Examples:
  grapevine service restore web)");
    family.add<ServiceStop>("stop", "Say that an instance stops, and wait for its readers.",
                            R"(Examples:
  grapevine service stop web && kill "$PID"

It is out of all lists until its process ends or it is registered again. No signal is sent.)");
    family.add<ServiceReaders>("readers", "Show who uses a service.", R"(Examples:
  grapevine service readers web

Clients of DNS and pollers are shown for five minutes after their last request.)");
}

}  // namespace grapevine::cli
