#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>

#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "cli/reader_wait.hpp"
#include "cli/views/full_list.hpp"
#include "control/limits.hpp"
#include "control/services.hpp"
#include "daemon/settings/config_values.hpp"
#include "runtime/clock.hpp"

// Taking instances out of the lists, and waiting for their readers.
namespace grapevine::cli {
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

/// Of a command that has waited. Among many readers, only those that are behind are of interest.
std::string awaited_table(json::value answer, const Paint& paint) {
    constexpr std::size_t kRowsMax = 100;
    const json::array& all = items_at(answer, "readers");
    if (all.size() <= kRowsMax) return readers_table(answer, paint);
    json::array behind;
    for (const json::value& each : all) {
        const std::string state = text_at(each, "state");
        if (state != "confirmed" && state != "assumed") behind.push_back(each);
    }
    std::string rest = fmt::format("{} readers are confirmed or assumed; --json lists them\n",
                                   all.size() - behind.size());
    if (behind.empty()) return rest;
    answer.as_object()["readers"] = std::move(behind);
    return readers_table(answer, paint) + rest;
}

std::string unawaited_page(const json::value& answer, const Paint& /*paint*/) {
    return fmt::format("'{}' has no other usable instance, so its readers were not asked\n",
                       safe_text(text_at(answer, "name")));
}

struct ServiceReaders : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "The name of a service.", kRequired};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value answer = GV_TRY(remote.get(service_path(*name) + "/readers"));
        GV_TRY_VOID(print(answer, readers_table));
        std::map<std::string, std::size_t> counts;
        for (const json::value& reader : items_at(answer, "readers"))
            ++counts[text_at(reader, "host")];
        for (const auto& [host, count] : counts)
            console.err << full_list_warning(count, kReadersNamedMax, "readers on " + host);
        return {};
    }
};

struct ServiceStop : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption id{this, "id ID", "The id of an instance on this host.", kRequired, NotEmpty{}};
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for its readers.",
                           {.preset = "30s", .takes_plain_seconds = true}};
    IfAwake if_awake{this};
    OrUnit unit{this};

    Attempt<void> run() override {
        const std::int64_t wait_ms = timeout.ms();
        if (*if_awake) GV_TRY_VOID(check_awake(connection, console));
        const std::string meant = GV_TRY(id_in_unit(remote, console, *id, *unit));
        GV_TRY(remote.send_bytes("PUT", service_path(meant) + "/stopping"));
        const auto own = remote.get("/local-services/" + percent_encoded(meant));
        const std::string name = own ? text_at(value_at(*own, "service"), "name") : "";
        if (own && has_no_usable_instance(connection, console, name)) {
            return print(json::object{{"name", name},
                                      {"is_confirmed", true},
                                      {"is_wait_skipped", true},
                                      {"readers", json::array()}},
                         unawaited_page);
        }
        const json::value answer =
            GV_TRY(await_readers(connection, console, meant, {.is_drain = true}, wait_ms));
        GV_TRY_VOID(print(answer, awaited_table));
        return check_confirmed(answer, console);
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
    DurationOption ends_in{this,
                           "--ends-in",
                           "Announce a maintenance: nobody is paged for it in this time, as 2h.",
                           {.min = "1s", .max = "30d"}};
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for the readers.",
                           {.preset = "30s", .takes_plain_seconds = true}};
    DurationOption wait{
        this,
        "--wait",
        "Do not wait for the readers. Connected applications are asked to end after "
        "this time.",
        {.min = "0s"}};

    Attempt<void> run() override {
        const std::int64_t wait_ms = timeout.ms();
        json::object body{{"reason", *reason}};
        if (wait.is_given()) body["drain_ms"] = wait.ms();
        if (ends_in.is_given()) body["ends_in_ms"] = ends_in.ms();
        if (wait.is_given() && timeout.is_given())
            connection.timeout_seconds = seconds_of(*timeout);
        GV_TRY_VOID(for_overlays([&](const Connection& named) -> Attempt<void> {
            Remote asked(named, console);
            // A user may ask their own programs to end.
            if (wait.is_given()) GV_TRY_VOID(prefer_socket(asked));
            warn_of_shortages(named);
            // A daemon that has just answered and is gone now may have begun the drain.
            const bool was_there = !wait.is_given() && is_reachable(asked);
            const Instant now = runtime::SteadyClock().now();
            const Instant end = now + std::chrono::milliseconds(was_there ? wait_ms : 0);
            GV_TRY(over_a_restart(end, {}, [&] { return asked.send("PUT", path(), body); }));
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

    static bool is_reachable(Remote& asked) {
        const auto answer = asked.get("/v1/health");
        return answer || answer.error().code != ExitCode::unreachable;
    }

    Attempt<void> note_services(Remote& asked, const Connection& named, Instant end) {
        if (!id->empty()) {
            drained_.push_back({named, *id, {.is_drain = true}});
            return {};
        }
        const json::value own =
            GV_TRY(over_a_restart(end, {}, [&] { return asked.get("/local-services"); }));
        std::set<std::string> names;
        for (const json::value& each : own_instances(own))
            names.insert(text_at(value_at(each, "service"), "name"));
        for (const std::string& name : names) drained_.push_back({named, name, {.is_drain = true}});
        return {};
    }

    Attempt<void> await_all(std::int64_t wait_ms) {
        const auto admission = [&] { return remote.get("/admission").value_or(json::value()); };
        // No other host answers one that is not admitted, so only its own readers get some time.
        if (!text_at(admission(), "refusal").empty())
            wait_ms = std::min<std::int64_t>(wait_ms, 2000);
        await_all_readers(drained_, console, wait_ms,
                          *is_json ? Progress::hidden : Progress::shown);
        Attempt<void> first;
        for (const AwaitedList& one : drained_) {
            if (one.answer && id->empty() && !*is_json)
                console.out << fmt::format("{} in {}:\n", safe_text(one.name),
                                           one.connection.overlay);
            if (one.answer) GV_TRY_VOID(print(*one.answer, awaited_table));
            if (first) first = check_confirmed(one.answer, console);
        }
        if (first) return first;
        // Then no other host answers, and none of them is at fault.
        const json::value view = admission();
        if (const std::string why = text_at(view, "refusal"); !why.empty()) {
            first.error().message =
                "the readers cannot be asked, since this host is not admitted: " + why;
            first.error().cure = text_at(view, "cure");
        }
        first.error().message += "; the drain holds until 'grapevine service restore'";
        return first;
    }

    std::vector<AwaitedList> drained_;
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

Attempt<Texts> services_only_here(Remote& remote) {
    std::map<std::string, std::int64_t> available;
    for (const json::value& own : own_instances(GV_TRY(remote.get("/local-services")))) {
        const auto status = control::parse_service_status(text_at(own, "status"));
        if (status && is_available(*status)) ++available[text_at(value_at(own, "service"), "name")];
    }
    Texts names;
    const json::value status = GV_TRY(remote.get("/status"));
    for (const json::value& tally : items_at(status, "services")) {
        const auto own = available.find(text_at(tally, "name"));
        if (own != available.end() && number_at(tally, "available") <= own->second)
            names.push_back(safe_text(own->first));
    }
    return names;
}

Attempt<void> drain_host(const Connection& named, const Console& console, std::int64_t wait_ms) {
    Remote asked(named, console);
    GV_TRY(asked.send("PUT", "/maintenance", json::object{{"reason", "the host is retired"}}));
    std::set<std::string> names;
    for (const json::value& each : own_instances(GV_TRY(asked.get("/local-services"))))
        names.insert(text_at(value_at(each, "service"), "name"));
    std::vector<AwaitedList> lists;
    lists.reserve(names.size());
    for (const std::string& name : names) lists.push_back({named, name, {.is_drain = true}});
    await_all_readers(lists, console, wait_ms, Progress::shown);
    for (const AwaitedList& one : lists) GV_TRY_VOID(check_confirmed(one.answer, console));
    return {};
}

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

It is out of all lists until its process ends or it is registered again. No signal is sent.
If the service has no other usable instance, the command does not wait.)");
    family.add<ServiceReaders>("readers", "Show who uses a service.", R"(Examples:
  grapevine service readers web

Clients of DNS and pollers are shown for five minutes after their last request.)");
}

}  // namespace grapevine::cli
