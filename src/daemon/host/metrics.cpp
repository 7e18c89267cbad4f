#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "base/text/controls.hpp"
#include "base/text/encoding.hpp"
#include "daemon/host/host.hpp"
#include "runtime/log.hpp"

// Counters are plain integers in the machines. Here they get the names and the format of
// Prometheus, in a new registry for each scrape.
namespace grapevine::daemon {
namespace {

using Labels = std::map<std::string, std::string>;

struct MetricFamily {
    std::string help;
    std::map<Labels, double> values;
};
using MetricRegistry = std::map<std::string, MetricFamily>;

void add(MetricRegistry& registry, const std::string& name, const std::string& help,
         const Labels& labels, double value) {
    MetricFamily& family = registry[name];
    family.help = help;
    double& kept = family.values[labels];
    kept = name.ends_with("_total") ? kept + value : value;
}

/// Prometheus refuses the whole answer for one byte that is not UTF-8. Each becomes \xNN and not
/// one replacement character, so that two names of files stay two series.
std::string with_escaped_bytes(std::string_view value) {
    std::string text;
    for (;;) {
        const std::size_t valid = utf8_prefix_bytes(value);
        text += value.substr(0, valid);
        if (valid == value.size()) return text;
        text += fmt::format("\\x{:02x}", static_cast<unsigned char>(value[valid]));
        value.remove_prefix(valid + 1);
    }
}

std::string exposition_of(const Labels& labels) {
    std::string text;
    for (const auto& [name, value] : labels) {
        text += (text.empty() ? "{" : ",") + name + "=\"";
        for (const char letter : with_escaped_bytes(value)) {
            if (letter == '\\' || letter == '"' || letter == '\n') text += '\\';
            text += letter == '\n' ? 'n' : letter;
        }
        text += '"';
    }
    return text.empty() ? text : text + "}";
}

/// The text format 0.0.4. Names of counters end in "_total", as Prometheus recommends.
std::string exposition_of(const MetricRegistry& registry) {
    std::string text;
    for (const auto& [name, family] : registry) {
        text += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, family.help,
                            name.ends_with("_total") ? "counter" : "gauge");
        for (const auto& [labels, value] : family.values) {
            text += fmt::format("{}{} {}\n", name, exposition_of(labels), value);
        }
    }
    return text;
}

/// "dropped_replayed_total" -> "Dropped replayed, see ..."
std::string help_of(std::string name) {
    if (name.ends_with("_total")) name.resize(name.size() - 6);
    for (char& letter : name) {
        if (letter == '_') letter = ' ';
    }
    name.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(name.front())));
    return name + ", see docs/reference/metrics.md";
}

void add_overlay(MetricRegistry& registry, const control::OverlayView& view) {
    const Labels overlay{{"overlay", view.name}};
    const std::vector<std::pair<std::string, std::uint64_t>> members = {
        {"alive", view.members_alive},
        {"suspect", view.members_suspect},
        {"dead", view.members_dead},
        {"left", view.members_left},
    };
    for (const auto& [status, count] : members) {
        add(registry, "grapevine_members", "Members of an overlay by status, as seen here",
            {{"overlay", view.name}, {"status", status}}, static_cast<double>(count));
    }
    for (const auto& [name, value] : view.counters) {
        add(registry, "grapevine_" + name, help_of(name), overlay, static_cast<double>(value));
    }
    for (const control::GroupView& group : view.groups) {
        const auto figure = [&](const std::string& name, auto value) {
            add(registry, "grapevine_" + name, help_of(name),
                {{"overlay", view.name}, {"group", group.name}, {"topic", group.topic}},
                static_cast<double>(value));
        };
        figure("group_workers", group.workers);
        figure("group_slots", group.slots);
        figure("group_jobs_waiting", group.waiting);
        figure("group_jobs_running", group.running);
        figure("group_jobs_failing", group.failing);
        figure("group_jobs_parked", group.parked);
        figure("group_slots_overdue", group.overdue);
        figure("group_oldest_job_age_seconds",
               static_cast<double>(group.oldest_age_ms.value_or(0)) / 1000);
        figure("group_bytes", group.bytes);
        figure("group_own_bytes", group.own_bytes);
        figure("group_bytes_max", group.bytes_max);
        figure("group_jobs_done_total", group.done);
        figure("group_jobs_failed_total", group.failed);
        figure("group_jobs_dropped_total", group.dropped);
    }
}

void add_problems(MetricRegistry& registry, const control::StatusView& status) {
    for (const std::string_view kind : control::kProblemKindNames) {
        for (const std::string_view severity : {"warning", "error"}) {
            const auto count = std::ranges::count_if(status.problems, [&](const auto& problem) {
                return to_string(problem.kind) == kind && to_string(problem.severity) == severity;
            });
            add(registry, "grapevine_problems", "Problems of the whole overlay, as seen here",
                {{"overlay", status.overlay},
                 {"kind", std::string(kind)},
                 {"severity", std::string(severity)}},
                static_cast<double>(count));
        }
    }
    for (const control::ProblemView& problem : status.problems | std::views::take(kProblemsMax)) {
        // Other members choose these texts, and Prometheus refuses all if one is not UTF-8.
        add(registry, "grapevine_problem_since_seconds", "When each problem began, since 1970",
            {{"overlay", status.overlay},
             {"id", with_visible_controls(problem.id)},
             {"kind", std::string(to_string(problem.kind))},
             {"severity", std::string(to_string(problem.severity))}},
            static_cast<double>(problem.since_ms) / 1000);
    }
}

void add_alerts(MetricRegistry& registry, const control::StatusView& status) {
    // Not `service`, which is a common label of targets, and would be replaced by it.
    const auto labels_of = [&](const std::string& id, control::AlertKind kind,
                               const std::string& service) {
        return Labels{{"overlay", status.overlay},
                      {"incident", with_visible_controls(id)},
                      {"alert", std::string(to_string(kind))},
                      {"subject", with_visible_controls(service)}};
    };
    const auto add_alert = [&](const Labels& labels) {
        add(registry, "grapevine_alert", "1 while somebody should be paged", labels, 1);
    };
    for (const control::CriticalAlert& alert : status.alerts) {
        Labels labels = labels_of(alert.id, alert.kind, alert.service);
        add(registry, "grapevine_alert_since_seconds",
            "Since when a service, partition or group is bad, also before it pages", labels,
            static_cast<double>(alert.since_ms) / 1000);
        if (alert.is_testified) labels.emplace("testimony", "true");
        if (alert.is_due) add_alert(labels);
    }
    for (const control::ProblemView& problem :
         status.problems | std::views::filter(&control::ProblemView::is_due) |
             std::views::take(kProblemsMax)) {
        for (const control::Alert& alert : problem.alerts) {
            if (!is_critical(alert.kind))
                add_alert(labels_of(problem.id, alert.kind, alert.service));
        }
    }
}

void add_services(MetricRegistry& registry, const control::StatusView& status) {
    using enum control::ServiceVerdict;
    std::vector<control::ServiceTally> services = status.services;
    std::ranges::stable_sort(services, {}, [](const control::ServiceTally& tally) {
        constexpr std::array kWorstFirst = {down, too_few, degraded, ok, idle};
        return std::ranges::find(kWorstFirst, tally.verdict) - kWorstFirst.begin();
    });
    services.resize(std::min(services.size(), kProblemsMax));
    add(registry, "grapevine_services_unlisted", "Services that have no series of their own",
        {{"overlay", status.overlay}},
        static_cast<double>(status.services.size() - services.size()));
    for (const control::FailoverView& failover :
         status.failovers | std::views::take(kProblemsMax)) {
        add(registry, "grapevine_service_failed_over",
            "1 while this host has failed over for a service",
            {{"overlay", status.overlay}, {"service", with_visible_controls(failover.service)}}, 1);
    }
    for (const control::ServiceTally& tally : services) {
        const auto labels = [&](Labels more) {
            more.insert(
                {{"overlay", status.overlay}, {"service", with_visible_controls(tally.name)}});
            return more;
        };
        add(registry, "grapevine_service_state", "1 for the state that a service is in",
            labels({{"state", std::string(to_string(tally.verdict))}}), 1);
        if (tally.needs > 0) {
            add(registry, "grapevine_service_needs", "Available instances that a service needs",
                labels({}), static_cast<double>(tally.needs));
        }
        const std::vector<std::pair<std::string, std::uint64_t>> counts = {
            {"available", tally.available}, {"starting", tally.starting},
            {"drained", tally.drained},     {"failing", tally.failing},
            {"crashed", tally.crashed},     {"flapping", tally.flapping},
            {"lost", tally.lost},           {"standby", tally.standby}};
        for (const auto& [name, count] : counts) {
            if (count == 0 && name != "available") continue;
            add(registry, "grapevine_service_state_instances", "Instances of a service by status",
                labels({{"status", name}}), static_cast<double>(count));
        }
    }
}

}  // namespace

std::string render_metrics(const std::vector<control::OverlayView>& views,
                           const std::vector<control::StatusView>& statuses,
                           const control::InfoView& info,
                           const std::vector<std::pair<std::string, std::uint64_t>>& counters) {
    MetricRegistry registry;
    add(registry, "grapevine_info", "Always 1; the version is a label", {{"version", info.version}},
        1);
    add(registry, "grapevine_ready", "1 if the daemon is ready", {}, info.is_ready ? 1 : 0);
    add(registry, "grapevine_log_lines_dropped_total", "Lines of the log that were not written", {},
        static_cast<double>(runtime::log::dropped()));
    add(registry, "grapevine_uptime_seconds", "Time since the daemon started", {},
        static_cast<double>(info.uptime_ms) / 1000);
    add(registry, "grapevine_resident_bytes", "Resident memory of the daemon", {},
        static_cast<double>(info.resident_bytes));
    add(registry, "grapevine_overlays", "Overlays that this daemon hosts", {},
        static_cast<double>(info.overlays));
    for (const auto& [name, value] : counters) {
        // Prometheus wants times in seconds.
        const bool is_time = name.ends_with("_us");
        const std::string shown = is_time ? name.substr(0, name.size() - 2) + "seconds" : name;
        add(registry, "grapevine_" + shown, help_of(shown), {},
            static_cast<double>(value) / (is_time ? 1e6 : 1));
    }
    for (const control::Condition& condition : info.conditions) {
        add(registry, "grapevine_condition", "1 for each condition that holds now",
            {{"name", condition.name},
             {"subject", condition.full_subject()},
             {"severity", std::string(to_string(condition.severity))}},
            1);
    }
    for (const control::OverlayView& view : views) add_overlay(registry, view);
    for (const control::StatusView& status : statuses) {
        add_problems(registry, status);
        add_alerts(registry, status);
        add_services(registry, status);
    }
    return exposition_of(registry);
}

}  // namespace grapevine::daemon
