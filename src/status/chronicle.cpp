#include "status/chronicle.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <utility>

#include "control/limits.hpp"
#include "control/reported_conditions.hpp"
#include "status/problems.hpp"

namespace grapevine::status {
namespace {

using control::HistoryEntry;
using Event = control::HistoryEvent;

// The first letters of subjects. They are stored.
constexpr char kMemberSubject = 'm';
constexpr char kInstanceSubject = 'i';
constexpr char kDrainSubject = 'd';  ///< Without an id: of the host.
constexpr char kConditionSubject = 'c';
constexpr char kTemplateSubject = 't';
constexpr char kFailoverSubject = 'f';

std::string condition_key(const control::Condition& condition) {
    return fmt::format("{}{} {}", kConditionSubject, condition.name, condition.subject);
}

control::Severity severity_of(Event event) {
    using enum control::HistoryEvent;
    if (event == died || event == crashed) return control::Severity::error;
    const bool is_bad = event == warning || event == failing || event == flapping ||
                        event == lost || event == vanished || event == failed_over;
    return is_bad ? control::Severity::warning : control::Severity::info;
}

/// "web on a"; with the id if it says more than the name.
std::string instance_text(const std::string& service, const std::string& id,
                          const std::string& host) {
    if (id.starts_with(service)) return fmt::format("{} on {}", id, host);
    return fmt::format("{} ({}) on {}", service, id, host);
}

/// Nothing for a state that passes by itself, and for a drain, which is a subject of its own.
std::optional<std::pair<Event, std::string_view>> news_of(control::InstanceState state) {
    using enum control::InstanceState;
    switch (state) {
        case passing:
            return {{Event::passing, "is available"}};
        case warning:
            return {{Event::warning, "is available, with a warning"}};
        case failing:
            return {{Event::failing, "fails its checks"}};
        case crashed:
            return {{Event::crashed, "crashed"}};
        case flapping:
            return {{Event::flapping, "is flapping"}};
        case lost:
            return {{Event::lost, "is lost"}};
        case stopped:
            return {{Event::removed, "has stopped"}};
        case standby:
            return {{Event::removed, "is a standby"}};
        case starting:
        case drained:
        case stopping:
            break;
    }
    return std::nullopt;
}

}  // namespace

Chronicle::Chronicle(History& history) : history_(history) {
    history.visit([&](History::Number /*number*/, const HistoryRecord& record) {
        if (record.subject.empty()) return;
        const HistoryEntry& entry = record.entry;
        hosts_[record.host][record.subject] = {.event = entry.event,
                                               .at_ms = entry.last_at_ms,
                                               .recorded_ms = entry.last_at_ms,
                                               .service = entry.service};
    });
}

const Chronicle::Subject* Chronicle::Turn::find(const std::string& key) const {
    const auto found = subjects.find(key);
    return found == subjects.end() ? nullptr : &found->second;
}

bool Chronicle::Turn::is(const std::string& key, Event event) const {
    const Subject* const subject = find(key);
    return subject != nullptr && subject->event == event;
}

// -- Comparing --

void Chronicle::compare(std::int64_t now_ms, const HostView& host, Look look,
                        const service::InstanceScope& scope) {
    if (host.presence == service::Presence::forgotten) return;
    const Turn turn{now_ms, host, look, hosts_[host.id]};
    compare_member(turn);
    if (is_catching_up(now_ms, host.id)) return;
    for (const InstanceView& instance : host.instances) {
        if (host.is_present()) compare_drain(turn, instance);
        compare_instance(turn, instance);
    }
    // What a host that has gone said last is not known to be true or over.
    if (host.is_present()) {
        compare_bulletin(turn);
        end_conditions(turn);
    }
    end_absent(turn, scope);
}

bool Chronicle::is_catching_up(std::int64_t now_ms, MemberId host) const {
    const auto known = hosts_.find(host);
    if (known == hosts_.end()) return false;
    const auto member = known->second.find(std::string(1, kMemberSubject));
    if (member == known->second.end() || member->second.event != Event::returned) return false;
    const std::int64_t back_ms = now_ms - member->second.recorded_ms;
    const auto is_lost = [](const auto& subject) { return subject.second.event == Event::lost; };
    return back_ms >= 0 && back_ms < kCatchUpMs && std::ranges::any_of(known->second, is_lost);
}

void Chronicle::compare_member(const Turn& turn) {
    const std::string key(1, kMemberSubject);
    const HostView& host = turn.host;
    const bool was_gone = turn.is(key, Event::died) || turn.is(key, Event::left);
    const bool is_known = turn.find(key) != nullptr;
    if (host.has_failed() && host.presence != service::Presence::stopped) {
        if (turn.is(key, Event::died)) return;
        const bool is_seen = host.presence == service::Presence::dead;
        record(turn, key,
               {.at_ms = host.since_ms,
                .event = Event::died,
                .text = host.name + " died",
                .reason = is_seen ? "" : "at an unknown time, while this daemon was away"});
    } else if (!host.is_present()) {
        if (is_known && !was_gone)
            record(turn, key, {.event = Event::left, .text = host.name + " left"});
    } else if (was_gone) {
        record(turn, key, {.event = Event::returned, .text = host.name + " returned"});
    } else if (!is_known && turn.look == Look::later) {
        record(turn, key, {.event = Event::joined, .text = host.name + " joined"});
    } else if (!is_known) {
        turn.subjects[key].event = Event::joined;
    }
}

void Chronicle::compare_instance(const Turn& turn, const InstanceView& instance) {
    const auto news = news_of(instance.state);
    if (!news) return;
    const auto [event, verb] = *news;
    const std::string key = kInstanceSubject + instance.id;
    const Subject* const before = turn.find(key);
    if (before == nullptr) {
        if (event == Event::removed) return;
        if (event == Event::passing && turn.look == Look::first) {
            turn.subjects[key] = {.event = event, .service = instance.service};
            return;
        }
    } else {
        const bool is_again = event == Event::crashed && instance.since_ms > before->at_ms;
        if (before->event == event && !is_again) return;
        const bool was_broken = before->event == Event::failing ||
                                before->event == Event::crashed || before->event == Event::flapping;
        // The note of a new status arrives a moment before that status does.
        const bool is_guess =
            !instance.has_note && (event == Event::failing || event == Event::flapping);
        // What was broken before its host went would be recorded again when the host returns.
        if (was_broken && (is_guess || !turn.host.is_present())) return;
        if (is_guess && before->event == Event::removed) return;
    }
    std::int64_t at_ms = instance.has_note || event == Event::lost ? instance.since_ms : 0;
    if (before != nullptr && before->event == Event::lost && !instance.has_note)
        at_ms = turn.host.since_ms;
    record(turn, key,
           {.at_ms = at_ms,
            .event = event,
            .service = instance.service,
            .name = instance.id,
            .text = fmt::format("{} {}",
                                instance_text(instance.service, instance.id, turn.host.name), verb),
            .reason = instance.has_note && event == Event::removed ? "" : instance.reason});
}

void Chronicle::compare_drain(const Turn& turn, const InstanceView& instance) {
    const std::string key = kDrainSubject + instance.id;
    const bool is_drained = instance.state == control::InstanceState::drained && instance.has_note;
    if (is_drained == turn.is(key, Event::drained)) return;
    record(turn, key,
           {.at_ms = is_drained ? instance.since_ms : 0,
            .event = is_drained ? Event::drained : Event::restored,
            .service = instance.service,
            .name = instance.id,
            .text = fmt::format("{} was {}",
                                instance_text(instance.service, instance.id, turn.host.name),
                                is_drained ? "drained" : "restored"),
            .reason = is_drained ? instance.reason : ""});
}

void Chronicle::compare_bulletin(const Turn& turn) {
    const HostView& host = turn.host;
    const std::string drain_key(1, kDrainSubject);
    const auto& drain = host.bulletin.drain;
    if (drain.has_value() != turn.is(drain_key, Event::drained)) {
        record(turn, drain_key,
               {.at_ms = drain ? drain->since_ms : 0,
                .event = drain ? Event::drained : Event::restored,
                .text = fmt::format("all services of {} were {}", host.name,
                                    drain ? "drained" : "restored"),
                .reason = drain ? drain->reason : ""});
    }
    for (const control::Condition& condition : host.bulletin.conditions) {
        const std::string key = condition_key(condition);
        if (turn.is(key, Event::began)) continue;
        record(turn, key,
               {.at_ms = std::max(condition.since_ms, turn.subjects[key].at_ms),
                .event = Event::began,
                .severity = condition.severity,
                .name = condition.name,
                .text = headline_of(condition, host.name),
                .reason = condition.text});
    }
}

void Chronicle::end_conditions(const Turn& turn) {
    const HostView& host = turn.host;
    std::set<std::string> conditions;
    for (const control::Condition& each : host.bulletin.conditions)
        conditions.insert(condition_key(each));
    for (auto each = turn.subjects.lower_bound(std::string(1, kConditionSubject));
         each != turn.subjects.end() && each->first.front() == kConditionSubject; ++each) {
        const auto& [key, subject] = *each;
        if (subject.event != Event::began || conditions.contains(key)) continue;
        const std::string name = key.substr(1);
        const std::size_t blank = name.find(' ');
        control::Condition ended;
        ended.name = name.substr(0, blank);
        ended.subject = name.substr(blank + 1);
        record(turn, key,
               {.event = Event::ended,
                .name = ended.name,
                .text = headline_of(ended, host.name) + " is over"});
    }
}

void Chronicle::end_absent(const Turn& turn, const service::InstanceScope& scope) {
    const HostView& host = turn.host;
    bool has_absent = false;
    const auto look_for = [&](const std::string& key, Subject& subject) {
        const std::string id = key.substr(1);
        subject.is_absent = !std::ranges::binary_search(host.instances, id, {}, &InstanceView::id);
        if (!subject.is_absent) return;
        has_absent = true;
        if (subject.event == Event::removed) return;
        record(turn, key,
               {.event = Event::removed,
                .service = subject.service,
                .name = id,
                .text = instance_text(subject.service, id, host.name) + " was deregistered"});
        subject.is_absent = true;  // `record` may have replaced the subject.
    };
    if (scope) {
        for (const std::string& id : *scope) {
            const auto found = turn.subjects.find(kInstanceSubject + id);
            if (found != turn.subjects.end()) look_for(found->first, found->second);
        }
    } else {
        for (auto& [key, subject] : turn.subjects) {
            if (key.front() == kInstanceSubject) look_for(key, subject);
        }
    }
    const auto is_removed = [](const auto& entry) { return entry.second.is_absent; };
    if (has_absent && std::ranges::count_if(turn.subjects, is_removed) > kRemovedKept)
        std::erase_if(turn.subjects, is_removed);
}

// -- Recording --

void Chronicle::add(std::int64_t now_ms, const HostView& host,
                    const Reconfiguration& reconfiguration) {
    const Turn turn{now_ms, host, Look::later, hosts_[host.id]};
    const std::string name = service::one_line(reconfiguration.name, kServiceTextBytesMax);
    const std::string key = kTemplateSubject + name;
    const Subject* const before = turn.find(key);
    if (before != nullptr && reconfiguration.at_ms <= before->at_ms) return;
    const auto line = [](const std::string& text) {
        return service::one_line(text, control::kConditionTextBytesMax);
    };
    record(turn, key,
           {.at_ms = reconfiguration.at_ms,
            .event = Event::reconfigured,
            .name = name,
            .text = fmt::format("{} reconfigured {}: {}", host.name, name,
                                line(reconfiguration.action)),
            .reason = line(reconfiguration.cause)});
}

void Chronicle::add(std::int64_t now_ms, const HostView& self,
                    const service::Selector::Shift& shift) {
    record({now_ms, self, Look::later, hosts_[self.id]}, kFailoverSubject + shift.service,
           {.event = shift.is_failover ? Event::failed_over : Event::failed_back,
            .service = shift.service,
            .text = fmt::format("{} {} for {}", self.name,
                                shift.is_failover ? "failed over" : "ended its failover",
                                shift.service),
            .reason = shift.reason});
}

void Chronicle::add(std::int64_t now_ms, const control::Eviction& eviction) {
    const std::int64_t at_ms = std::min(now_ms, eviction.at_ms);
    const HistoryEntry entry{.at_ms = at_ms,
                             .event = Event::left,
                             .host = eviction.name,
                             .text = eviction.name + " was evicted",
                             .last_at_ms = at_ms};
    history_.add({eviction.host, "", entry});
    changes_.push_back({entry});
}

void Chronicle::end_failovers(std::int64_t now_ms, const HostView& self) {
    for (const auto& [key, subject] : hosts_[self.id]) {
        if (subject.event == Event::failed_over)
            add(now_ms, self,
                service::Selector::Shift{subject.service, false, "this daemon has restarted"});
    }
}

void Chronicle::add_absence(const HostView& self, Event event, std::int64_t from_ms,
                            std::int64_t until_ms) {
    const bool is_known = event == Event::stopped;
    const HistoryEntry entry{
        .at_ms = std::min(from_ms, until_ms),
        .event = event,
        .severity = severity_of(event),
        .host = self.name,
        .zone = self.zone,
        .text = is_known ? "this daemon was away" : "this daemon ended without a stop",
        .reason = is_known ? "" : "when is not known, because it writes only what changes",
        .last_at_ms = until_ms};
    history_.add({self.id, "", entry});
    changes_.push_back({entry});
}

void Chronicle::record(const Turn& turn, const std::string& key, HistoryEntry entry) {
    Subject& subject = turn.subjects[key];
    if (const std::int64_t counted_ms = repetitions_.counted_until_ms(entry); counted_ms != 0) {
        // The daemon before this one has dated the change up to a second differently.
        const bool was_counted = entry.at_ms != 0 && entry.event != Event::passing
                                     ? entry.at_ms <= counted_ms + service::OverlayTime::kSlackMs
                                     : turn.look == Look::first && subject.at_ms <= counted_ms;
        if (was_counted) {
            subject = {.event = entry.event, .at_ms = entry.at_ms, .service = entry.service};
            return;
        }
    }
    if (entry.at_ms == 0) entry.at_ms = turn.now_ms;
    entry.last_at_ms = entry.at_ms;
    entry.severity = std::max(entry.severity, severity_of(entry.event));
    entry.host = turn.host.name;
    entry.zone = turn.host.zone;
    if (turn.now_ms - subject.recorded_ms > kCalmMs) {
        subject.streak = 0;
        subject.worst = control::Severity::info;
    }
    // The first fault after a series of deploys must not be folded into these.
    if (entry.severity > subject.worst) subject.streak = std::min(subject.streak, kStreakMax - 2);
    subject.worst = std::max(subject.worst, entry.severity);
    const std::uint32_t streak_max =
        key.front() == kTemplateSubject ? kReconfigurationStreakMax : kStreakMax;
    const bool is_folding = subject.streak >= streak_max;
    const auto fold = is_folding ? history_.find(subject.fold) : std::nullopt;
    bool is_folded = fold && turn.now_ms - fold->entry.at_ms < History::kFoldMs;
    if (is_folded) {
        HistoryEntry folded = entry;
        folded.at_ms = std::min(fold->entry.at_ms, entry.at_ms);
        folded.count = fold->entry.count + 1;
        // The entry has the time of the first change, and must not claim the last one for that.
        folded.text = "changes began; the last one: " + entry.text;
        folded.severity = std::max(folded.severity, fold->entry.severity);
        if (folded.reason.empty()) folded.reason = fold->entry.reason;
        history_.replace(subject.fold, {turn.host.id, key, std::move(folded)});
    } else if (is_folding) {
        subject.fold = history_.add({turn.host.id, key, entry});
    } else {
        subject.fold = 0;
        is_folded = !repetitions_.add(turn.now_ms, {turn.host.id, key, entry});
    }
    subject.event = entry.event;
    subject.streak = std::min(subject.streak + 1, streak_max);
    subject.at_ms = entry.at_ms;
    subject.recorded_ms = turn.now_ms;
    subject.service = entry.service;
    changes_.push_back({std::move(entry), is_folded});
}

void Chronicle::sweep(std::int64_t now_ms) {
    repetitions_.sweep(now_ms);
    for (auto& [id, subjects] : hosts_) {
        std::erase_if(subjects, [&](const auto& entry) {
            const auto& [key, subject] = entry;
            const Event event = subject.event;
            const std::int64_t calm_ms = now_ms - subject.recorded_ms;
            // Events can be retained for long, and must not be recorded again.
            if (event == Event::reconfigured) return calm_ms > History::kAgeMax.count();
            const bool is_drain_of_gone = event == Event::drained && key.size() > 1 &&
                                          calm_ms > History::kAgeMax.count() &&
                                          !subjects.contains(kInstanceSubject + key.substr(1));
            const bool is_over = event == Event::removed || event == Event::ended ||
                                 event == Event::restored || key.front() == kFailoverSubject ||
                                 is_drain_of_gone;
            return is_over && calm_ms > kCalmMs;
        });
    }
    std::erase_if(hosts_, [](const auto& entry) { return entry.second.empty(); });
}

}  // namespace grapevine::status
