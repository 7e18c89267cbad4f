#include <algorithm>
#include <ctime>
#include <optional>

#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "cli/deciding.hpp"
#include "cli/status/history_view.hpp"
#include "cli/status/report.hpp"
#include "cli/status/report_view.hpp"
#include "cli/views/full_list.hpp"
#include "control/admission.hpp"
#include "control/limits.hpp"
#include "control/member_filter.hpp"
#include "daemon/settings/config_values.hpp"

// What is wrong, since when, and what happened before.
namespace grapevine::cli {

namespace {

/// A pattern can fit thousands of hosts.
std::string first_of(json::array items) {
    constexpr std::size_t kShownMax = 100;
    if (items.size() <= kShownMax) return safe_text(text_of(items));
    const std::size_t more = items.size() - kShownMax;
    items.resize(kShownMax);
    return fmt::format("{}, and {} more, which --json lists", safe_text(text_of(items)), more);
}

struct StatusCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value report = GV_TRY(examine());
        if (!truth_at(report, "is_ok")) exit_code = static_cast<int>(ExitCode::problems);
        GV_TRY_VOID(print(report, status_report_page));
        for (const json::value& status : items_at(report, "overlays")) {
            const auto warn = [&](const std::string& list, std::size_t count_max) {
                console.err << full_list_warning(items_at(status, list).size(), count_max,
                                                 list + " of " + text_at(status, "overlay"));
            };
            warn("drains", kProblemsMax);
            if (*is_json) warn("alerts", kAlertsMax);
        }
        return {};
    }

private:
    Attempt<json::value> examine() {
        if (connection.overlay.empty() && console.variable("GRAPEVINE_OVERLAY").empty()) {
            return report_on_daemon(remote);
        }
        const json::value overlay = GV_TRY(remote.get(""));
        return report_on_overlay(remote, overlay);
    }
};

struct DismissCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption problem{this, "problem PROBLEM",
                       "The id of a problem, or the name of a member, zone or service.", kRequired,
                       NotEmpty{}};

    Attempt<void> run() override {
        const json::value answer =
            GV_TRY(remote.send("POST", "/status/dismissals", json::object{{"problem", *problem}}));
        return print(answer, [](const json::value& done, const Paint&) {
            return fmt::format("dismissed {}\n", safe_text(text_at(done, "dismissed")));
        });
    }
};

struct GroupRetirement {
    json::array groups{};   ///< The groups to retire, as the API lists them.
    json::array skipped{};  ///< A sentence for each group that may still have workers.
    Texts other_names{};    ///< The names that are left for hosts and services.
    bool has_any_group = false;
};
enum class RetiredKinds : std::uint8_t { only_groups, all };

Attempt<bool> can_retire_host_or_service(Remote& remote, const std::string& name) {
    for (const char* kind : {"host", "service"}) {
        const json::object body{
            {"names", json::array(1, json::value(name))}, {"kind", kind}, {"dry_run", true}};
        const auto tried = remote.send("POST", "/retirements", body);
        if (tried) return true;
        if (tried.error().code != ExitCode::not_found &&
            !tried.error().problem.ends_with(":conflict"))
            return std::unexpected(tried.error());
    }
    return false;
}

void add_once(json::array& items, const json::value& item) {
    if (std::ranges::count(items, item) == 0) items.push_back(item);
}

/// Why this group of the API's list cannot be retired, if it cannot.
std::optional<Failure> obstacle_to_retiring(const json::value& group) {
    const std::string subject =
        fmt::format("the group {} ({})", text_at(group, "name"), text_at(group, "topic"));
    if (number_at(group, "workers") > 0) {
        return fail(ExitCode::failed, subject + " still has workers",
                    "stop them first; for their hosts, see: grapevine groups " + name_of(group))
            .error();
    }
    const json::array& absent = items_at(group, "absent_hosts");
    if (absent.empty()) return std::nullopt;
    return fail(ExitCode::failed,
                fmt::format("{} may still have workers on {}, whose daemon is away", subject,
                            first_of(absent)),
                "stop its workers, or they define the group again and repeat recent jobs; "
                "then start its daemon, or run: grapevine retire --host " +
                    safe_text(text_of(absent.front())))
        .error();
}

/// Decides which groups the names and patterns mean, and changes nothing. Fails if a name fits only
/// groups with workers, or both a group and a host or service that can be retired. An empty `topic`
/// stands for any.
Attempt<GroupRetirement> plan_group_retirement(Remote& remote, const Texts& names,
                                               const std::string& topic, RetiredKinds kinds) {
    const auto listed = remote.get("/groups");
    if (!listed && kinds == RetiredKinds::only_groups) return std::unexpected(listed.error());
    // A token may allow retiring hosts, and not this list.
    if (!listed) return GroupRetirement{.other_names = names};
    GroupRetirement plan{.has_any_group = !items_at(*listed, "groups").empty()};
    for (const std::string& name : names) {
        bool has_idle_group = false;
        std::optional<Failure> obstacle;
        json::array topics;
        for (const json::value& group : items_at(*listed, "groups")) {
            if (!control::fits_pattern(text_at(group, "name"), name)) continue;
            if (!topic.empty() && text_at(group, "topic") != topic) continue;
            topics.emplace_back(text_at(group, "topic"));
            if (auto found = obstacle_to_retiring(group)) {
                add_once(plan.skipped, json::value(found->message));
                obstacle = std::move(found);
            } else {
                has_idle_group = true;
                add_once(plan.groups, group);
            }
        }
        const bool fits = has_idle_group || obstacle.has_value();
        if (kinds == RetiredKinds::all &&
            (!fits || GV_TRY(can_retire_host_or_service(remote, name)))) {
            if (has_idle_group) {
                return fail(ExitCode::failed,
                            fmt::format("'{}' fits both a group and a host or service", name),
                            "say which with --group, --host or --service");
            }
            plan.other_names.push_back(name);
        } else if (!fits) {
            return fail(ExitCode::not_found,
                        fmt::format("no group fits '{}'{}", name,
                                    topic.empty() ? "" : " with the topic " + topic),
                        "see: grapevine groups");
        } else if (topics.size() > 1 && !name.contains('*')) {
            // Removing a misspelt topic must not discard the jobs of the right one.
            return fail(ExitCode::failed,
                        fmt::format("the group {} has several topics: {}", name, first_of(topics)),
                        "say which with --topic");
        } else if (obstacle && !has_idle_group) {
            return std::unexpected(*obstacle);
        }
    }
    return plan;
}

/// Returns the groups as they were at their removal.
Attempt<json::array> retire_groups(Remote& remote, const json::array& groups) {
    json::array retired;
    for (const json::value& group : groups) {
        std::string path = "/groups/" + percent_encoded(text_at(group, "name"));
        add_query(path, "topic", text_at(group, "topic"));
        const json::value answer = GV_TRY(remote.send_bytes("DELETE", path));
        for (const json::value& each : items_at(answer, "groups")) retired.push_back(each);
    }
    return retired;
}

struct RetireCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption names{this, "names NAME", "Of hosts, services or groups; * stands for any text."};
    Flag is_host{this, "--host", "They are hosts."};
    Flag is_service{this, "--service", "They are services."};
    Flag is_group{this, "--group", "They are groups of workers.", Excludes{"--host"},
                  Excludes{"--service"}};
    TextOption topic{this,       "--topic TOPIC",    "Only the groups with this topic.",
                     NotEmpty{}, Excludes{"--host"}, Excludes{"--service"}};
    Flag is_dry_run{this, "--dry-run", "Only say what would be retired."};
    Flag is_self{this,
                 "--self",
                 "Drain this host, leave, and stay out after a restart.",
                 Excludes{"names"},
                 Excludes{"--service"},
                 Excludes{"--group"}};
    Flag is_forced{this, "--force",
                   "With --self: go on although requests may fail or writes may be lost."};

    Attempt<void> run() override {
        if (*is_self) return retire_self();
        if (names->empty())
            return fail(ExitCode::usage, "names is required", "see: grapevine retire --help");
        const json::value answer = GV_TRY(retire_named());
        if (!*is_json) warn_of_readers(items_at(answer, "services"));
        if (!*is_json && !items_at(answer, "in_use").empty()) {
            console.err << fmt::format(
                "warning: these instances still answer or get requests, and {} from the lists: {}\n"
                "  they are listed again when their daemon reaches the others; run on their "
                "host: grapevine status\n",
                *is_dry_run ? "would be removed" : "are now removed",
                first_of(items_at(answer, "in_use")));
        }
        return print(answer, [this](const json::value& done, const Paint&) {
            std::string text;
            for (const char* kind : {"hosts", "services"}) {
                if (items_at(done, kind).empty()) continue;
                text += fmt::format("{} {}: {}\n", *is_dry_run ? "would retire" : "retired", kind,
                                    first_of(items_at(done, kind)));
            }
            for (const json::value& group : items_at(done, "groups")) {
                text += fmt::format(
                    "{} the group {} ({}), and {} {}\n", *is_dry_run ? "would retire" : "retired",
                    name_of(group), safe_text(text_at(group, "topic")),
                    *is_dry_run ? "discard" : "discarded",
                    counted(number_at(group, "waiting") + number_at(group, "running"), "job"));
            }
            if (!items_at(done, "skipped").empty())
                text += fmt::format("skipped: {}\n", first_of(items_at(done, "skipped")));
            return text;
        });
    }

private:
    /// The answer of the route for hosts and services, with the field "groups" added.
    Attempt<json::value> retire_named() {
        GroupRetirement plan{.other_names = *names};
        const auto kinds =
            *is_group || !topic->empty() ? RetiredKinds::only_groups : RetiredKinds::all;
        if (!*is_host && !*is_service)
            plan = GV_TRY(plan_group_retirement(remote, *names, *topic, kinds));
        json::object done{{"hosts", json::array()}, {"services", json::array()}};
        if (const Texts& others = plan.other_names; !others.empty()) {
            json::object body{{"names", json::array(others.begin(), others.end())},
                              {"dry_run", *is_dry_run}};
            if (*is_host != *is_service) body["kind"] = *is_host ? "host" : "service";
            auto sent = remote.send("POST", "/retirements", body);
            if (!sent && sent.error().code == ExitCode::not_found && plan.has_any_group)
                sent.error().cure = "for groups, see 'grapevine groups'; else " + sent.error().cure;
            const json::value answer = GV_TRY(std::move(sent));
            if (answer.is_object()) done = answer.get_object();
            for (const json::value& each : items_at(answer, "skipped"))
                plan.skipped.push_back(each);
        }
        done["skipped"] = plan.skipped;
        if (!*is_dry_run) plan.groups = GV_TRY(retire_groups(remote, plan.groups));
        done["groups"] = plan.groups;
        return json::value(std::move(done));
    }

    /// From all overlays, unless one is named. It leaves none before all are drained.
    Attempt<void> retire_self() {
        json::array overlays;
        if (connection.overlay.empty()) {
            overlays = items_at(GV_TRY(remote.get("/v1/overlays")), "overlays");
        } else {
            overlays.push_back(GV_TRY(remote.get("")));
        }
        json::array left;
        std::vector<Connection> to_drain;
        for (const json::value& overlay : overlays) {
            if (text_at(overlay, "protocol") == "gossiperl") continue;
            left.emplace_back(text_at(overlay, "name"));
            warn_of_operator_key(overlay, console);
            Connection named = connection;
            named.overlay = text_at(overlay, "name");
            if (!GV_TRY(is_listed(named, overlay))) continue;
            if (!*is_forced) GV_TRY_VOID(check_is_spare(named, overlay));
            if (!*is_dry_run) to_drain.push_back(named);
        }
        for (const Connection& named : to_drain) GV_TRY_VOID(drain(named));
        for (const json::value& name : *is_dry_run ? json::array() : left) {
            GV_TRY(remote.send_bytes("POST", fmt::format("/v1/overlays/{}/leave-for-good",
                                                         percent_encoded(text_of(name)))));
        }
        return print(json::object{{"overlays", left}},
                     [this](const json::value& done, const Paint&) {
                         const std::string all = safe_text(text_at(done, "overlays"));
                         if (items_at(done, "overlays").empty())
                             return std::string("this host is in no overlay\n");
                         if (*is_dry_run)
                             return fmt::format("would retire this host from {}\n", all);
                         return fmt::format(
                             "this host has retired from {}, also after a restart\n"
                             "to return: grapevine rejoin && grapevine service restore\n",
                             all);
                     });
    }

    /// No member lists the instances of a host that has left, or is refused.
    Attempt<bool> is_listed(const Connection& named, const json::value& overlay) {
        if (text_at(overlay, "state") != "running") return false;
        return text_at(GV_TRY(Remote(named, console).get("/admission")), "refusal").empty();
    }

    Attempt<void> check_is_spare(const Connection& named, const json::value& overlay) {
        if (number_at(overlay, "members_alive") == 1 &&
            number_at(overlay, "members_dead") + number_at(overlay, "members_suspect") > 0) {
            return fail(
                ExitCode::failed,
                fmt::format("this host reaches no member of '{}', so only its disk may have its "
                            "last writes",
                            safe_text(named.overlay)),
                fmt::format(
                    "repair its link; or add --force, and run on another host: grapevine retire {}",
                    safe_text(text_at(overlay, "member_name"))));
        }
        Remote asked(named, console);
        const Texts last = GV_TRY(services_only_here(asked));
        if (last.empty()) return {};
        return fail(
            ExitCode::failed,
            fmt::format("no other host has an available instance of {}", control::some_of(last)),
            "start one first; or add --force, and run on another host: grapevine retire --service "
            "NAME");
    }

    Attempt<void> drain(const Connection& named) {
        constexpr std::int64_t kWaitMs = 30'000;
        Attempt<void> drained = drain_host(named, console, kWaitMs);
        if (drained || drained.error().code != ExitCode::timed_out) return drained;
        if (*is_forced) return {};
        drained.error().message += "; this host is drained, and still a member";
        drained.error().cure += "; then run the command again, or add --force";
        return drained;
    }

    /// Only a courtesy, so a daemon that cannot tell is no failure.
    void warn_of_readers(const json::array& services) {
        // Each question can wait for a silent host.
        constexpr std::size_t kAskedMax = 10;
        for (std::size_t index = 0; index < std::min(services.size(), kAskedMax); ++index) {
            const std::string name(
                services[index].is_string() ? services[index].get_string().c_str() : "");
            const auto found = remote.get(service_path(name) + "/readers");
            if (!found || items_at(*found, "readers").empty()) continue;
            console.err << fmt::format(
                "warning: '{0}' still has readers; see: grapevine service readers {0}\n",
                safe_text(name));
        }
    }
};

/// The value of --since or --until.
struct HistoryTime {
    std::int64_t ms = 0;
    bool is_age = false;  ///< Before now; otherwise since 1970.

    [[nodiscard]] std::int64_t at(std::int64_t now_ms) const {
        return std::max<std::int64_t>(is_age ? now_ms - ms : ms, 0);
    }
};

/// A time of the user's zone, as the history prints it.
std::optional<std::int64_t> parse_local_time(const std::string& text) {
    for (const char* format : {"%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M:%S",
                               "%Y-%m-%dT%H:%M", "%Y-%m-%d"}) {
        std::tm local{};
        const char* const rest = ::strptime(text.c_str(), format, &local);
        if (rest == nullptr || *rest != '\0') continue;
        local.tm_isdst = -1;
        const int day = local.tm_mday;
        const std::time_t seconds = std::mktime(&local);
        // It would make March 2 of February 30.
        if (seconds >= 0 && local.tm_mday == day) return std::int64_t{seconds} * 1000;
    }
    return std::nullopt;
}

Attempt<std::optional<HistoryTime>> history_time_of(const std::string& text, const char* option) {
    if (text.empty()) return std::nullopt;
    if (const auto age = daemon::parse_duration_ms(text)) return HistoryTime{*age, true};
    if (const auto time = parse_local_time(text)) return HistoryTime{*time, false};
    return fail(ExitCode::usage, fmt::format("{}: '{}' is no age and no date", option, text),
                "write an age as 30m, 2h or 7d, or a local time as '2026-01-31 03:00'");
}

struct HistoryCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Only this service or member.", NotEmpty{}};
    TextOption since{this, "--since TIME", "An age such as 2h or 7d, or '2026-01-31 03:00'.",
                     NotEmpty{}};
    TextOption until{this, "--until TIME", "The same for the end. Default: now.", NotEmpty{}};
    ListOption kinds{this, "--kind KIND", "Only entries of this kind. May be repeated.",
                     Choices{"member", "instance", "condition", "drain", "reconfiguration",
                             "failover", "away", "outage", "incident", "key"}};
    NumberOption limit{this, "-n,--limit N", "Only the newest entries.", Preset{200},
                       Range{1, 10'000}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const std::optional<HistoryTime> begin = GV_TRY(history_time_of(*since, "--since"));
        const std::optional<HistoryTime> end = GV_TRY(history_time_of(*until, "--until"));
        // Entries have the corrected time of the overlay, which our clock may not have.
        std::int64_t now_ms = 0;
        if (begin || end) now_ms = number_at(GV_TRY(remote.get("/history?limit=1")), "now_ms");
        if (begin && end && begin->at(now_ms) > end->at(now_ms)) {
            return fail(ExitCode::usage, "--since is later than --until",
                        "exchange them, as in --since 3h --until 2h");
        }
        std::string path = fmt::format("/history?limit={}", *limit);
        if (begin) add_query(path, "since_ms", std::to_string(begin->at(now_ms)));
        if (end) add_query(path, "until_ms", std::to_string(end->at(now_ms)));
        if (!name->empty()) add_query(path, "name", *name);
        for (const std::string& kind : *kinds) add_query(path, "kind", kind);
        // Otherwise a time without this daemon would look like a quiet one.
        if (!kinds->empty() && std::ranges::count(*kinds, "away") == 0)
            add_query(path, "kind", "away");
        const json::value answer = GV_TRY(remote.get(path));
        GV_TRY_VOID(print(answer, history_page));
        console.out.flush();
        if (*is_json) return {};
        console.err << history_remarks(answer,
                                       begin ? std::optional(begin->at(now_ms)) : std::nullopt);
        if (name->contains('/') && kinds->empty())
            console.err << "for the values of a key, run: grapevine state history KEY\n";
        return {};
    }
};

}  // namespace

void add_status(Commands& commands) {
    commands.add<StatusCommand>("status", "Say what is wrong, since when, and why.", R"(Examples:
  grapevine status                                 all overlays, and the daemon itself
  grapevine status --overlay prod
  grapevine status --json | jq -r '.overlays[].problems[].id'

The exit code is 0 if all is well, and 6 if there are problems.)");
    commands.add<RetireCommand>("retire", "Say that hosts, services or groups are gone for good.",
                                R"(Examples:
  grapevine retire --self                          on a host that still runs
  grapevine retire db-1
  grapevine retire --host 'auto-*' --dry-run       those that still run are skipped
  grapevine retire --service old-shop
  grapevine retire --group mailers                 also discards its unfinished jobs
  grapevine retire mailers --topic order.craeted   only the group with this topic

No host expects or lists them any more, until they return.)");
    commands.add<DismissCommand>("dismiss", "Remove a problem that has ended for good.",
                                 R"(Examples:
  grapevine dismiss crashed:payments
  grapevine dismiss db-1                           a host that will not return

It holds on all hosts, until the member or instance returns.)");
    commands.add<HistoryCommand>("history", "Show what has happened, oldest first.", R"(Examples:
  grapevine history --since 2h
  grapevine history payments --since 7d            of a service or a member
  grapevine history --kind key                     changes of flags, which are left out otherwise
  grapevine history --kind drain --since '2026-01-31 03:00' --until '2026-01-31 04:00'

Times in which this daemon did not run are always shown.)");
}

}  // namespace grapevine::cli
