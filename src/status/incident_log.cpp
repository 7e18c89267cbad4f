#include "status/incident_log.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>

namespace grapevine::status {
namespace {

std::string length_text(std::int64_t length_ms) {
    const std::int64_t seconds = std::max<std::int64_t>(length_ms, 0) / 1000;
    if (seconds < 120) return fmt::format("after {} s", seconds);
    if (seconds < 7200) return fmt::format("after {} min", seconds / 60);
    return fmt::format("after {} h", seconds / 3600);
}

control::HistoryEntry beginning_of_outage(const std::string& service, const Tally& tally,
                                          std::int64_t seen_ms) {
    control::HistoryEntry entry{.at_ms = seen_ms,
                                .event = control::HistoryEvent::down,
                                .severity = control::Severity::error,
                                .service = service,
                                .text = service + " is down"};
    if (tally.has_outage() || !tally.is_insisted_on()) return entry;
    // Callers insist only after they have failed for a minute.
    entry.at_ms = std::min(seen_ms, tally.witnesses.front().testimony.since_ms);
    entry.reason = witness_text(tally.witnesses.front());
    return entry;
}

}  // namespace

IncidentLog::IncidentLog(History& history) : history_(history) {
    history.visit([&](History::Number /*number*/, const HistoryRecord& record) {
        using enum control::HistoryEvent;
        const control::HistoryEntry& entry = record.entry;
        if (entry.event == down) outages_[entry.service] = {entry.at_ms, true};
        if (entry.event == up) outages_.erase(entry.service);
        if (entry.event == opened) incidents_[entry.name] = entry;
        if (entry.event == closed) incidents_.erase(entry.name);
    });
}

std::vector<StoredAlert> IncidentLog::open_outages() const {
    std::vector<StoredAlert> all;
    for (const auto& [name, outage] : outages_) {
        if (outage.is_recorded)
            all.push_back({control::AlertKind::service_down, name, outage.since_ms, true});
    }
    return all;
}

void IncidentLog::follow_outages(std::int64_t now_ms, const Tallies& tallies,
                                 std::vector<control::HistoryEntry>& entries) {
    const auto has_reserve = [](const Tally& tally) {
        if (tally.is_insisted_on()) return false;
        return tally.proven > 0 ||
               (tally.is_reserve_in_use && tally.lost > 0 && tally.witnesses.empty());
    };
    // One lookup of a service that has ended on purpose is no outage.
    const auto is_down = [](const Tally& tally) {
        return tally.has_outage() || tally.is_insisted_on();
    };
    for (const auto& [name, tally] : tallies) {
        if (is_down(tally) && !has_reserve(tally)) outages_.try_emplace(name, Outage{now_ms});
    }
    const Tally none;
    for (auto each = outages_.begin(); each != outages_.end();) {
        auto& [name, outage] = *each;
        const Tally& tally = tallies.contains(name) ? tallies.at(name) : none;
        const bool serves = has_reserve(tally) || (tally.serving() > 0 && !tally.is_insisted_on());
        // The failures of a flapping instance are one outage, so that they cannot fill the history.
        const bool may_relapse =
            outage.is_recorded && tally.damped > 0 && tally.available + tally.proven == 0;
        const bool goes_on = may_relapse || (!serves && (is_down(tally) || tally.starting > 0));
        const bool may_have_served = has_reserve(tally) || (goes_on && tally.lost > 0);
        if (!outage.is_recorded &&
            now_ms >= outage.since_ms + (may_have_served ? kReserveNewsMs : kOutageMinMs)) {
            outage.is_recorded = true;
            entries.push_back(beginning_of_outage(name, tally, outage.since_ms));
            outage.since_ms = entries.back().at_ms;
        }
        if (goes_on) {
            ++each;
            continue;
        }
        if (outage.is_recorded) {
            entries.push_back({.at_ms = now_ms,
                               .event = control::HistoryEvent::up,
                               .service = name,
                               .text = name + (serves ? " is up again" : " is no longer expected"),
                               .reason = length_text(now_ms - outage.since_ms)});
        }
        each = outages_.erase(each);
    }
}

std::vector<control::HistoryEntry> IncidentLog::follow(std::int64_t now_ms, const Tallies& tallies,
                                                       const control::StatusView& view,
                                                       Lists lists) {
    std::vector<control::HistoryEntry> entries;
    // Such a host does not know which services work.
    if (view.is_isolated() || lists == Lists::partial) {
        std::erase_if(outages_, [](const auto& each) { return !each.second.is_recorded; });
    } else {
        follow_outages(now_ms, tallies, entries);
    }
    std::set<std::string_view> present;
    for (const control::ProblemView& problem : view.problems) {
        present.insert(problem.id);
        if (!problem.is_due || incidents_.contains(problem.id)) continue;
        entries.push_back({.at_ms = problem.since_ms,
                           .event = control::HistoryEvent::opened,
                           .severity = problem.severity,
                           .zone = problem.zone,
                           .service = problem.service,
                           .name = problem.id,
                           .text = fmt::format("incident {} began: {}", problem.id, problem.text),
                           .reason = problem.reason});
        incidents_.emplace(problem.id, entries.back());
    }
    first_look_ms_ = std::min(first_look_ms_, now_ms);
    std::erase_if(incidents_, [&](const auto& open) {
        const auto& [id, began] = open;
        if (present.contains(id) || now_ms < first_look_ms_ + kRediscoveryMs) return false;
        entries.push_back({.at_ms = now_ms,
                           .event = control::HistoryEvent::closed,
                           .zone = began.zone,
                           .service = began.service,
                           .name = id,
                           .text = fmt::format("incident {} is over", id),
                           .reason = length_text(now_ms - began.at_ms)});
        return true;
    });
    for (control::HistoryEntry& entry : entries) {
        entry.last_at_ms = entry.at_ms;
        history_.add({kNobody, "", entry});
    }
    return entries;
}

}  // namespace grapevine::status
