#include "status/alerts.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "control/limits.hpp"

namespace grapevine::status {

using control::AlertKind;

namespace {

Duration waiting_time_of(AlertKind kind) {
    // The conditions of a group begin only after a wait of their own.
    if (kind == AlertKind::group_at_risk) return Duration::zero();
    return kind == AlertKind::service_short ? kShortTime : kDownTime;
}

}  // namespace

std::map<Alerts::Key, Alerts::Finding> Alerts::findings_of(const Tallies& tallies,
                                                           const control::StatusView& view) {
    std::map<Key, Finding> found;
    const bool is_isolated = view.is_isolated();
    for (const auto& [name, tally] : tallies) {
        if (tally.is_optional || (tally.is_excused() && tally.witnesses.empty())) continue;
        const bool is_known = !is_isolated || tally.lost == 0;
        const Key down{AlertKind::service_down, name};
        if (is_known && tally.has_outage()) {
            found[down] = {State::bad, supply_text(tally), tally.is_insisted_on()};
        } else if (tally.is_insisted_on()) {
            found[down] = {State::bad, witness_text(tally.witnesses.front()), true};
        } else if (tally.serving() == 0 && tally.opening > 0) {
            found[down].state = State::unrecovered;
        }
        if (!tally.witnesses.empty()) found[down].has_witness = true;
        const Key too_few{AlertKind::service_short, name};
        if (is_known && tally.is_short()) {
            found[too_few] = {State::bad, supply_text(tally)};
        } else if (tally.serving() + tally.in_maintenance < tally.needs) {
            found[too_few].state = State::unrecovered;
        }
    }
    for (const control::ProblemView& problem : view.problems) {
        if (problem.kind == control::ProblemKind::isolated ||
            problem.kind == control::ProblemKind::zone_unreachable)
            found[{AlertKind::partition, problem.id}] = {State::bad, problem.text};
        if (const std::string& group = problem.group_at_risk; !group.empty() && !is_isolated) {
            found[{AlertKind::group_at_risk, group}] = {
                State::bad, fmt::format("the jobs of group {} are at risk", group)};
        }
    }
    return found;
}

void Alerts::start(Instant now, const std::vector<StoredAlert>& stored) {
    started_at_ = now;
    subjects_.clear();
    for (const StoredAlert& each : stored) {
        subjects_[{each.kind, each.name}] = {
            .bad_since = std::min(now, time_.instant_of(each.bad_since_ms)),
            .calm_since = now,
            .last = {.text = each.name + " has not recovered yet"},
            .is_resumed = each.is_firing};
    }
}

bool Alerts::has_come(Instant at) {
    if (now_ < at) deadline_ = std::min(deadline_, at);
    return now_ >= at;
}

/// A service that is down is short too, and that needs no second page.
bool Alerts::is_covered(const Key& key) const {
    if (key.kind != AlertKind::service_short) return false;
    const auto down = subjects_.find({AlertKind::service_down, key.name});
    return down != subjects_.end() &&
           (down->second.is_firing || down->second.last.state == State::bad);
}

void Alerts::follow_bad(const Key& key, Subject& subject, bool is_catching_up) {
    if (const Instant since = std::exchange(subject.calm_since, kNever); since != kNever) {
        subject.bad_since += now_ - since;
        if (now_ >= since + kCalmTime && !subject.is_resumed) subject.has_relapsed = true;
    }
    if (subject.is_firing) return;
    if (std::exchange(subject.is_resumed, false)) {
        subject.is_firing = true;
    } else if (subject.last.state == State::bad && started_at_ != kNever && !is_catching_up &&
               !is_covered(key)) {
        const Duration wait = waiting_time_of(key.kind);
        subject.is_firing = has_come(std::max(subject.bad_since + wait, started_at_ + kDownTime));
    }
}

void Alerts::follow_calm(Subject& subject, bool is_catching_up) {
    subject.calm_since = std::min(subject.calm_since, now_);
    // The alert is over like any other, so a new outage must last before it pages. In its first
    // minute, a daemon may not have found the old outage again.
    if (subject.is_resumed && !is_catching_up &&
        has_come(std::max(subject.calm_since + kCalmTime, started_at_ + kDownTime)))
        subject.is_resumed = false;
    if (!subject.is_firing) return;
    const Duration calm = subject.has_relapsed ? kRelapseTime : kCalmTime;
    if (!is_catching_up && !has_come(subject.calm_since + calm)) return;
    subject.is_firing = false;
    subject.is_resumed = is_catching_up;
    subject.bad_since = subject.calm_since;
}

void Alerts::follow(Instant now, const Tallies& tallies, bool is_catching_up,
                    control::StatusView& view) {
    now_ = now;
    deadline_ = kNever;
    const bool is_isolated = view.is_isolated();
    const std::map<Key, Finding> findings = findings_of(tallies, view);
    // The calm minute can end while this daemon stalls. Outages that are hours apart would then add
    // up to a page. An alert that has fired stays until the findings show whether it still holds.
    std::erase_if(subjects_, [&](const auto& each) {
        const Subject& subject = each.second;
        return !subject.is_firing && !subject.is_resumed &&
               subject.calm_since <= now - kRelapseTime;
    });
    for (const auto& [key, finding] : findings) {
        if (finding.state == State::bad || finding.has_witness)
            subjects_.try_emplace(key, Subject{.bad_since = now});
    }
    view.alerts.clear();
    for (auto& [key, subject] : subjects_) {
        const auto found = findings.find(key);
        const Finding finding = found == findings.end() ? Finding() : found->second;
        const State state = finding.state;
        if (state == State::bad) subject.last = finding;
        subject.last.state = state;
        const bool has_fired = subject.is_firing || subject.is_resumed;
        const bool goes_on = has_fired
                                 ? state == State::unrecovered || (is_isolated && subject.is_firing)
                                 : finding.has_witness;
        if (state == State::bad || goes_on) {
            follow_bad(key, subject, is_catching_up);
        } else {
            follow_calm(subject, is_catching_up);
        }
        if (!subject.is_firing && state != State::bad) continue;
        const bool is_partition = key.kind == AlertKind::partition;
        const bool is_group = key.kind == AlertKind::group_at_risk;
        view.alerts.push_back(
            {.id = is_partition ? key.name : fmt::format("{}:{}", to_string(key.kind), key.name),
             .kind = key.kind,
             .service = is_partition || is_group ? "" : key.name,
             .group = is_group ? key.name : "",
             .text = subject.last.text,
             .since_ms = time_.ms_of(subject.bad_since),
             .is_due = subject.is_firing,
             .is_testified = subject.last.is_testified});
    }
    std::erase_if(subjects_, [&](const auto& each) {
        const Instant since = each.second.calm_since;
        return since != kNever && has_come(since + kRelapseTime);
    });
    std::ranges::sort(view.alerts, [](const auto& a, const auto& b) {
        return std::tie(b.is_due, a.since_ms, a.id) < std::tie(a.is_due, b.since_ms, b.id);
    });
    view.alerts.resize(std::min(view.alerts.size(), kAlertsMax));
}

void Alerts::drop_calm(Instant now) {
    std::erase_if(subjects_, [&](const auto& each) { return each.second.calm_since == now; });
}

std::vector<StoredAlert> Alerts::stored() const {
    std::vector<StoredAlert> all;
    for (const auto& [key, subject] : subjects_) {
        if (!is_storable(key.kind)) continue;
        const bool has_fired = subject.is_firing || subject.is_resumed;
        if ((has_fired || subject.last.state == State::bad) && all.size() < kAlertsMax)
            all.push_back({key.kind, key.name, time_.ms_of(subject.bad_since), has_fired});
    }
    return all;
}

void Alerts::check_invariants() const {
    for (const auto& [key, subject] : subjects_) {
        assert(is_critical(key.kind));
        assert(!subject.is_firing || !subject.is_resumed);
        assert(subject.bad_since <= subject.calm_since);
        assert(subject.last.state != State::bad || subject.calm_since == kNever);
    }
}

}  // namespace grapevine::status
