#include "status/incidents.hpp"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <fmt/core.h>
#include <map>
#include <tuple>
#include <utility>

#include "control/limits.hpp"
#include "status/problems.hpp"
#include "status/times.hpp"

namespace grapevine::status {
namespace {

using control::Alert;
using control::AlertKind;

constexpr std::int64_t kWarningMs = kWarningTime / std::chrono::milliseconds(1);
constexpr std::int64_t kCalmMs = kCalmTime / std::chrono::milliseconds(1);
constexpr std::int64_t kRelapseMs = kRelapseTime / std::chrono::milliseconds(1);

std::set<std::string> ids_in(const control::ProblemView& problem) {
    std::set<std::string> ids(problem.absorbed.begin(), problem.absorbed.end());
    ids.insert(problem.id);
    return ids;
}

std::set<std::string> left_short_by(const control::ProblemView& problem) {
    std::set<std::string> names;
    if (problem.kind == control::ProblemKind::service_short ||
        problem.kind == control::ProblemKind::service_unserved)
        names.insert(problem.service);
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
                       std::int64_t since_ms) {
    // It may have paged as critical, and be too young for a warning.
    incidents_.push_front(
        {.shown = {.id = id, .since_ms = since_ms, .service = service, .is_due = true},
         .ids = {id},
         .seen_ms = now_ms - kWarningMs,
         .mild_ms = std::min(since_ms, now_ms),
         .calm_ms = now_ms,
         .is_resumed = true});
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
        // A warning that fires must go on.
        const std::size_t kept = std::ranges::max(places, {}, [&](std::size_t place) {
            return std::pair(known[place]->warning.has_value(), known[place]->shown.is_due);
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
    if (incident.shown.rests_on_testimony || !incident.shown.group_at_risk.empty())
        incident.mild_ms = now_ms_;
    const bool was_resumed = std::exchange(incident.is_resumed, false);
    if (std::exchange(incident.calm_ms, std::nullopt) && !was_resumed) incident.has_relapsed = true;
    incident.is_listed = true;
}

void Incidents::wait_for_end(Incident& incident, const Tallies& tallies, bool is_catching_up) {
    const auto is_starting = [&](const std::string& name) {
        const auto found = tallies.find(name);
        return found != tallies.end() && found->second.opening > 0 &&
               found->second.serving() < std::max<std::uint64_t>(found->second.needs, 1);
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
    incident.is_listed = incident.shown.is_due && !is_catching_up &&
                         !has_come(calm_ms + (incident.has_relapsed ? kRelapseMs : kCalmMs));
}

// -- Alerts --

/// Each alert stays with the incident that has it. A new one goes to the newest of those that have
/// left its service short, because that has caused the outage.
void Incidents::explain(std::vector<control::CriticalAlert>& alerts) {
    std::map<Incident*, std::set<std::string>> explained;
    for (Incident& incident : incidents_) incident.shown.alerts.clear();
    for (control::CriticalAlert& alert : alerts) {
        Incident* best = nullptr;
        std::tuple<bool, bool, bool> best_claim;
        for (Incident& each : incidents_) {
            const bool fits = each.ids.contains(alert.id) || each.lacking.contains(alert.service) ||
                              (!alert.group.empty() && each.shown.group_at_risk == alert.group);
            const std::tuple claim(fits && !each.calm_ms, each.explained.contains(alert.id), fits);
            if (each.is_resumed || (!fits && !std::get<1>(claim)) || claim < best_claim) continue;
            best = &each;
            best_claim = claim;
        }
        if (best == nullptr) continue;
        explained[best].insert(alert.id);
        alert.incident = best->shown.id;
        if (!alert.is_due) continue;
        best->shown.alerts.push_back({alert.kind, alert.service, alert.group});
        best->is_listed = best->shown.is_due = true;
        best->mild_ms = now_ms_;
    }
    for (Incident& incident : incidents_) incident.explained = std::move(explained[&incident]);
}

void Incidents::warn(Incident& incident) {
    const bool may_begin = !incident.calm_ms && incident.explained.empty();
    if (!incident.warning && may_begin && has_come(incident.mild_ms + kWarningMs))
        incident.warning = warning_for(incident.shown);
    if (!incident.warning) return;
    incident.shown.alerts.push_back(*incident.warning);
    incident.shown.is_due = true;
}

void Incidents::check_invariants() const {
    for (const Incident& incident : incidents_) {
        assert(!incident.present && incident.ids.contains(incident.shown.id));
        assert(incident.is_listed || incident.calm_ms);
        assert(incident.shown.alerts.empty() || incident.shown.is_due);
    }
}

void Incidents::follow(std::int64_t now_ms, const Tallies& tallies, bool is_catching_up,
                       control::StatusView& view) {
    now_ms_ = now_ms;
    deadline_ms_ = INT64_MAX;
    incidents_.remove_if([&](const Incident& each) {
        return each.calm_ms && each.explained.empty() && has_come(*each.calm_ms + kRelapseMs);
    });
    // An isolated host does not know that anything is over.
    const bool is_isolated = view.is_isolated();
    assign(std::exchange(view.problems, {}));
    for (Incident& incident : incidents_) {
        if (incident.present) {
            take_symptoms(incident);
        } else if (!is_isolated || !incident.shown.is_due || incident.calm_ms) {
            wait_for_end(incident, tallies, is_catching_up);
        }
    }
    explain(view.alerts);
    for (Incident& incident : incidents_) {
        if (!incident.is_listed) continue;
        warn(incident);
        view.problems.push_back(incident.shown);
    }
    std::ranges::sort(view.problems, [](const auto& a, const auto& b) {
        return std::tie(b.severity, a.since_ms, a.id) < std::tie(a.severity, b.since_ms, b.id);
    });
}

}  // namespace grapevine::status
