#include "status/incidents.hpp"

#include <algorithm>
#include <cstdlib>
#include <fmt/core.h>
#include <ranges>
#include <tuple>
#include <utility>

#include "control/limits.hpp"
#include "status/problems.hpp"

namespace grapevine::status {
namespace {

using control::Alert;
using control::AlertKind;

std::set<std::string> ids_in(const control::ProblemView& problem) {
    std::set<std::string> ids(problem.absorbed.begin(), problem.absorbed.end());
    ids.insert(problem.id);
    return ids;
}

std::set<std::string> left_short_by(const control::ProblemView& problem) {
    std::set<std::string> names;
    if (problem.kind == control::ProblemKind::service_short) names.insert(problem.service);
    for (const control::Consequence& each : problem.consequences) {
        if (each.severity == control::Severity::error) names.insert(each.service);
    }
    return names;
}

Alert warning_for(const control::ProblemView& problem) {
    if (problem.kind == control::ProblemKind::condition) return {AlertKind::condition};
    if (problem.service.empty()) return {AlertKind::member_dead};
    return {AlertKind::instances_broken, problem.service};
}

void limit_lists(control::ProblemView& problem) {
    if (problem.details.size() > kProblemDetailsMax) problem.details.resize(kProblemDetailsMax);
    if (problem.consequences.size() <= kProblemDetailsMax) return;
    const std::size_t more = problem.consequences.size() - kProblemDetailsMax + 1;
    problem.consequences.resize(kProblemDetailsMax - 1);
    problem.consequences.push_back({fmt::format("{} more services are affected", more)});
}

}  // namespace

bool Incidents::has_come(std::int64_t at_ms) {
    if (now_ms_ < at_ms) deadline_ms_ = std::min(deadline_ms_, at_ms);
    return now_ms_ >= at_ms;
}

void Incidents::resume(std::int64_t now_ms, const std::string& id, const std::string& service,
                       std::int64_t since_ms, control::Severity severity) {
    const std::int64_t long_ago_ms = now_ms - kWarningMs;
    incidents_.push_front(
        {.shown = {.id = id, .since_ms = since_ms, .service = service, .is_due = true},
         .ids = {id},
         .seen_ms = long_ago_ms,
         .mild_ms = long_ago_ms,
         .severe_ms = long_ago_ms,
         .calm_ms = now_ms,
         .is_resumed = true,
         .is_resumed_error = severity == control::Severity::error});
}

void Incidents::drop_calm() {
    incidents_.remove_if([&](const Incident& each) { return each.calm_ms == now_ms_; });
}

// -- Identity --

void Incidents::assign(std::vector<control::ProblemView> problems) {
    std::map<std::string, std::size_t> place_of;
    std::vector<Incident*> known;
    for (Incident& incident : incidents_) {
        for (const std::string& id : incident.ids) place_of.emplace(id, known.size());
        known.push_back(&incident);
    }
    const auto add = [](Incident& incident, control::ProblemView problem) {
        if (incident.present) return absorb(*incident.present, std::move(problem));
        incident.present = std::move(problem);
    };
    std::set<const Incident*> merged;
    std::vector<control::ProblemView> others;
    for (control::ProblemView& problem : problems) {
        std::set<std::size_t> places;
        for (const std::string& id : ids_in(problem)) {
            const auto found = place_of.find(id);
            if (found == place_of.end()) continue;
            // A result that passes from one cause to another does not make them one incident.
            const bool has_cause =
                known[found->second]->shown.kind != control::ProblemKind::condition;
            if (!has_cause || std::ranges::count(problem.results, id) == 0)
                places.insert(found->second);
        }
        if (places.empty()) {
            others.push_back(std::move(problem));
            continue;
        }
        // An alert that fires must go on.
        const std::size_t kept = std::ranges::max(places, {}, [&](std::size_t place) {
            return std::pair(known[place]->critical.has_value(), known[place]->shown.is_due);
        });
        add(*known[kept], std::move(problem));
        for (const std::size_t place : places) merged.insert(known[place]);
    }
    std::erase_if(known, [&](const Incident* each) {
        return merged.contains(each) || (!each->is_listed && !each->is_resumed);
    });
    incidents_.remove_if(
        [&](const Incident& each) { return merged.contains(&each) && !each.present; });
    for (control::ProblemView& problem : others) {
        const std::set<std::string> lacking = left_short_by(problem);
        const auto earlier = std::ranges::find_if(known, [&](const Incident* each) {
            // What an isolated host has seen is not what the others have.
            if (problem.kind == control::ProblemKind::isolated ||
                each->shown.kind == control::ProblemKind::isolated)
                return false;
            // The history has only the first id, and that host may have returned.
            if (each->is_resumed && each->shown.service.empty() &&
                problem.kind == control::ProblemKind::member_dead)
                return std::abs(problem.since_ms - each->shown.since_ms) <= kTogetherMs;
            return (!problem.service.empty() && each->shown.service == problem.service) ||
                   std::ranges::find_first_of(lacking, each->lacking) != lacking.end();
        });
        Incident& incident =
            earlier != known.end()
                ? **earlier
                : incidents_.emplace_back(Incident{
                      .shown = {.id = problem.id}, .seen_ms = now_ms_, .mild_ms = now_ms_});
        add(incident, std::move(problem));
    }
}

void Incidents::take_symptoms(Incident& incident) {
    control::ProblemView next =
        std::exchange(incident.present, std::nullopt).value_or(incident.shown);
    const control::ProblemView& before = incident.shown;
    incident.ids = ids_in(next);
    incident.lacking = left_short_by(next);
    const bool goes_on = incident.is_listed || before.is_due;
    const bool may_rename = now_ms_ < incident.seen_ms + kNamingMs && next.service.empty();
    // Its host has corrected its clock.
    const bool is_redated = next.id == before.id && next.count == before.count &&
                            next.since_ms > before.since_ms + kWarningMs &&
                            next.since_ms <= incident.seen_ms + kClockToleranceMs;
    if (goes_on && !may_rename) next.id = before.id;
    incident.ids.insert(next.id);
    next.absorbed.clear();
    std::ranges::remove_copy(incident.ids, std::back_inserter(next.absorbed), next.id);
    if (next.since_ms == 0) next.since_ms = now_ms_;
    if (goes_on && !is_redated) next.since_ms = std::min(next.since_ms, before.since_ms);
    next.is_due = before.is_due;
    limit_lists(next);
    incident.shown = std::move(next);
    // The outages of a crash loop add up.
    if (incident.calm_ms && incident.severe_ms && !incident.is_resumed)
        *incident.severe_ms += now_ms_ - *incident.calm_ms;
    const bool was_resumed = std::exchange(incident.is_resumed, false);
    if (std::exchange(incident.calm_ms, std::nullopt) && !was_resumed) incident.has_relapsed = true;
    incident.is_listed = true;
}

void Incidents::wait_for_end(Incident& incident, const Services& services) {
    const auto is_starting = [&](const std::string& name) {
        const auto found = services.find(name);
        return found != services.end() && found->second->starting > found->second->overdue &&
               found->second->available < std::max<std::uint64_t>(found->second->needs, 1);
    };
    if (const std::string& name = incident.shown.service;
        incident.is_resumed && is_starting(name)) {
        incident.present = {.id = incident.shown.id,
                            .kind = control::ProblemKind::service_short,
                            .severity = control::Severity::error,
                            .text = name + " has not recovered yet",
                            .cure = "see its checks: grapevine service show " + name,
                            .service = name};
        take_symptoms(incident);
    }
    if (!incident.is_listed) return;
    if (std::ranges::any_of(incident.lacking, is_starting)) {
        incident.shown.reason = "instances are starting, and do not pass their checks yet";
        return;
    }
    const std::int64_t calm_ms = *(incident.calm_ms = incident.calm_ms.value_or(now_ms_));
    incident.shown.reason = "it seems to be over, and ends if that lasts";
    incident.is_listed = incident.shown.is_due && !incident.is_of_minority &&
                         !has_come(calm_ms + (incident.has_relapsed ? kRelapseMs : kCalmMs));
}

// -- Alerts --

/// A service that several incidents have left short pages once: for the one that does already or
/// did before a restart, or else for the newest.
void Incidents::page(const Services& services) {
    std::vector<Incident*> order;
    for (Incident& incident : std::views::reverse(incidents_)) {
        if (incident.is_listed && !incident.calm_ms) order.push_back(&incident);
    }
    std::ranges::stable_partition(
        order, [](const Incident* each) { return each->critical || each->is_resumed_error; });
    std::set<std::string_view> claimed;
    for (Incident* incident : order) {
        std::optional<Alert> severe;
        for (const std::string& name : incident->lacking) {
            const auto tally = services.find(name);
            if (tally == services.end() || !claimed.insert(name).second) continue;
            const auto kind =
                tally->second->available == 0 ? AlertKind::service_down : AlertKind::service_short;
            if (!severe || kind < severe->kind) severe = {kind, name};
        }
        const control::ProblemKind kind = incident->shown.kind;
        if (kind == control::ProblemKind::isolated ||
            kind == control::ProblemKind::zone_unreachable)
            severe = {AlertKind::partition};
        page(*incident, severe);
    }
}

void Incidents::page(Incident& incident, const std::optional<Alert>& severe) {
    incident.is_resumed_error = false;
    if (severe) {
        incident.last_severe_ms = now_ms_;
        const std::int64_t since_ms = *(incident.severe_ms = incident.severe_ms.value_or(now_ms_));
        const std::int64_t patience_ms =
            severe->kind == AlertKind::service_short ? kShortMs : kDownMs;
        if (!incident.critical && has_come(since_ms + patience_ms)) incident.critical = severe;
    } else if (!incident.critical || has_come(incident.last_severe_ms + kRelapseMs)) {
        incident.severe_ms.reset();
        if (std::exchange(incident.critical, std::nullopt)) incident.mild_ms = now_ms_;
    }
    if (!incident.critical && !incident.warning && has_come(incident.mild_ms + kWarningMs))
        incident.warning = warning_for(incident.shown);
    std::vector<Alert>& alerts = incident.shown.alerts;
    alerts.clear();
    if (incident.critical) alerts.push_back(*incident.critical);
    if (incident.warning) alerts.push_back(*incident.warning);
    incident.shown.is_due = incident.shown.is_due || !alerts.empty();
}

void Incidents::follow(std::int64_t now_ms, control::StatusView& view) {
    now_ms_ = now_ms;
    deadline_ms_ = INT64_MAX;
    incidents_.remove_if(
        [&](const Incident& each) { return each.calm_ms && has_come(*each.calm_ms + kRelapseMs); });
    Services services;
    for (const control::ServiceTally& tally : view.services) services.emplace(tally.name, &tally);
    // An isolated host does not know that anything is over.
    const bool is_isolated = view.is_isolated();
    assign(std::exchange(view.problems, {}));
    for (Incident& incident : incidents_) {
        if (incident.present) {
            take_symptoms(incident);
            if (view.members_dead >= view.members) incident.is_of_minority = true;
        } else if (!is_isolated || !incident.shown.is_due || incident.calm_ms) {
            wait_for_end(incident, services);
        }
    }
    page(services);
    for (const Incident& incident : incidents_) {
        if (incident.is_listed) view.problems.push_back(incident.shown);
    }
    std::ranges::sort(view.problems, [](const auto& a, const auto& b) {
        return std::tie(b.severity, a.since_ms, a.id) < std::tie(a.severity, b.since_ms, b.id);
    });
}

}  // namespace grapevine::status
