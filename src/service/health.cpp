#include "service/health.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/mutant.hpp"
#include "base/size.hpp"

namespace grapevine::service {
namespace {

bool is_active(const control::ServiceCheck& check) {
    return is_probe(check) || check.type == control::CheckType::script;
}

int badness(Status status) {
    switch (status) {
        case Status::passing:
            return 0;
        case Status::warning:
            return 1;
        case Status::starting:
            return 2;
        default:
            return 3;
    }
}

Instant removal_of(Instant now, const control::ServiceCheck& rule, Status status) {
    // For Consul a check without a result is critical.
    const bool is_bad = rule.consul ? !is_available(status) : status == Status::critical;
    if (!is_bad || rule.remove_after_ms == 0) return kNever;
    return now + std::chrono::milliseconds(rule.remove_after_ms);
}

Duration doubt_interval(const control::ServiceCheck& rule, Status status) {
    const Duration interval = std::chrono::milliseconds(rule.interval_ms);
    const Duration quarter = std::max(interval / 4, Health::kDoubtIntervalMin);
    return status == Status::starting ? std::min(quarter, Health::kStartingIntervalMax) : quarter;
}

std::int64_t age_ms(Instant now, Instant at) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - at).count();
}

}  // namespace

Status worse_of(Status one, Status other) {
    return badness(other) > badness(one) ? other : one;
}

Duration Health::jittered(std::uint64_t interval_ms) {
    const auto tenth = static_cast<std::int64_t>(interval_ms) * 100;  // In microseconds.
    const auto shift =
        static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(2 * tenth + 1))) - tenth;
    return std::chrono::milliseconds(interval_ms) + std::chrono::microseconds(shift);
}

// -- Services --

void Health::add(Instant now, const std::string& name, std::vector<control::ServiceCheck> checks,
                 const std::vector<Memory>& memories) {
    Service& service = services_[name];
    std::vector<Check> before = std::exchange(service.checks, {});
    // What is known of a process that has ended is not true of its successor.
    if (std::exchange(service.ended_at, std::nullopt)) before.clear();
    const bool is_program = std::ranges::any_of(checks, [](const control::ServiceCheck& check) {
        return check.type == control::CheckType::process ||
               check.type == control::CheckType::connection;
    });
    const auto has_no_result = [](const Memory& memory) {
        return memory.status == Status::starting;
    };
    const bool is_new = memories.empty() || std::ranges::any_of(memories, has_no_result);
    if (is_program && before.empty() && is_new) service.opening_until = now + kOpeningMax;
    for (control::ServiceCheck& rule : checks) {
        // To register again is harmless: a check that has not changed keeps what it knows.
        const auto same = std::ranges::find(before, rule, &Check::rule);
        if (same != before.end()) {
            service.checks.push_back(std::move(*same));
            continue;
        }
        const auto memory = std::ranges::find(memories, rule.name, &Memory::name);
        Check& check = service.checks.emplace_back(
            begin_check(now, std::move(rule), memory == memories.end() ? nullptr : &*memory));
        if (check.is_ended) service.ended_at = check.result_at;
        const auto namesake = std::ranges::find_if(before, [&](const Check& old) {
            return old.rule.name == check.rule.name && old.rule.type == check.rule.type;
        });
        if (!check.rule.consul || namesake == before.end() || namesake->status == Status::starting)
            continue;
        check.status = namesake->status;
        check.output = namesake->output;
        check.remove_at = removal_of(now, check.rule, check.status);
    }
    judge(now, name, service);
}

Health::Check Health::begin_check(Instant now, control::ServiceCheck rule, const Memory* memory) {
    Check check;
    check.rule = std::move(rule);
    if (is_active(check.rule)) {
        check.due = memory != nullptr ? now + jittered(check.rule.interval_ms) / 2 : now;
    } else if (check.rule.type == control::CheckType::ttl) {
        check.due = now + std::chrono::milliseconds(check.rule.ttl_ms);
    } else if (check.rule.type == control::CheckType::connection) {
        check.due = now + (memory != nullptr ? kReconnectMax : kConnectMax);
    } else {
        check.status = Status::passing;
    }
    if (memory == nullptr && check.rule.consul) {
        check.status =
            control::check_result_of(check.rule.consul->first_status).value_or(Status::starting);
        check.remove_at = removal_of(now, check.rule, check.status);
    }
    if (memory == nullptr) return check;
    check.status = memory->status;
    if (is_active(check.rule) && !check.rule.consul && !is_available(check.status)) {
        // The server may have worked for hours since this was stored, and others may be using it.
        check.pending = Status::passing;
        check.count = check.rule.rise;
    }
    check.output = memory->output;
    check.is_ended = memory->is_ended;
    check.has_stopped = memory->has_stopped;
    check.has_timed_out = memory->has_timed_out;
    if (memory->result_at != kNever) check.result_at = memory->result_at;
    check.remove_at = std::min(memory->remove_at, removal_of(now, check.rule, check.status));
    if (check.is_ended && !is_active(check.rule)) check.due = kNever;
    if (check.rule.type != control::CheckType::ttl || GV_MUTANT(restart_ttl)) return check;
    check.due = std::min(check.due, memory->expires_at);
    if (check.due <= now) expire(check.due, check);
    return check;
}

void Health::expire(Instant now, Check& check) {
    check.due = kNever;
    check.is_ended = check.rule.type == control::CheckType::connection;
    set(now, check, Status::critical,
        check.is_ended
            ? "its application has not connected"
            : fmt::format("its application has not reported for {} ms", check.rule.ttl_ms));
}

void Health::remove(const std::string& service) {
    services_.erase(service);
}

Health::Check* Health::find(const std::string& service, control::CheckType type,
                            const std::string& name) {
    const auto found = services_.find(service);
    if (found == services_.end()) return nullptr;
    const auto check = std::ranges::find_if(found->second.checks, [&](const Check& each) {
        return each.rule.type == type && (name.empty() || each.rule.name == name);
    });
    return check == found->second.checks.end() ? nullptr : &*check;
}

// -- Evidence --

/// The check that this was the run of; null if it is not awaited any more.
Health::Check* Health::end_run(const Run& run) {
    const auto found = services_.find(run.service);
    if (found == services_.end()) return nullptr;
    // Not by its place, which changes when a check before it is removed.
    const auto check = std::ranges::find(found->second.checks, run.number, &Check::running);
    if (check == found->second.checks.end()) return nullptr;
    check->running = 0;
    return &*check;
}

void Health::not_ran(const Run& run) {
    Check* const check = end_run(run);
    if (check != nullptr && std::exchange(check->is_distrusted, false))
        outbox_.push(Changed{.service = run.service, .is_only_check = true});
}

void Health::ran(Instant now, const Run& run, Result result) {
    Check* const ended = end_run(run);
    if (ended == nullptr) return;
    Check& check = *ended;
    if (result.status == Status::critical && !result.is_port_closed && !result.is_unready)
        end_opening(run.service);
    const bool was_distrusted = std::exchange(check.is_distrusted, false);
    const auto before = std::pair(check.is_port_closed, check.has_timed_out);
    // A server that has opened a closed port and does not know the path is another program.
    constexpr std::uint16_t kNotFound = 404;
    check.is_port_closed =
        result.is_port_closed || (check.is_port_closed && result.http_status == kNotFound);
    if (result.status == Status::critical) {
        check.has_timed_out = result.has_timed_out && !check.rule.consul &&
                              (check.has_timed_out || is_available(check.status));
    }
    const bool has_turned = before != std::pair(check.is_port_closed, check.has_timed_out);
    if (was_distrusted || (has_turned && check.status == Status::critical))
        outbox_.push(Changed{.service = run.service, .is_only_check = true});
    if (was_distrusted && result.status == Status::critical) {
        // It is the successor, which has not come up yet, so this is no sign of flapping.
        set(now, check, Status::starting, result.output);
        services_.at(run.service).changes.clear();
    }
    if (check.rule.consul) {
        take_by_consul(now, check, std::move(result));
    } else {
        take(now, check, std::move(result));
    }
    // The time of the next run was set when this one began.
    if (check.count > 0) {
        const bool has_closed = check.is_port_closed && is_available(check.status);
        const Duration pause =
            has_closed ? kDoubtIntervalMin : doubt_interval(check.rule, check.status);
        check.due = std::min(check.due, check.run_at + pause);
    }
    judge(now, run.service, services_.at(run.service));
}

void Health::take(Instant now, Check& check, Result result) {
    assert(badness(result.status) != badness(Status::starting));
    check.result_at = now;
    if (result.status == check.status) {
        check.count = 0;
        check.output = std::move(result.output);
        return;
    }
    check.count = result.status == check.pending ? check.count + 1 : 1;
    check.pending = result.status;
    const std::uint64_t needed =
        result.status == Status::critical ? check.rule.fall : check.rule.rise;
    if (check.count >= needed) return set(now, check, result.status, std::move(result.output));
    check.output = std::move(result.output);
}

void Health::take_by_consul(Instant now, Check& check, Result result) {
    const control::ServiceCheck& rule = check.rule;
    check.due =
        now + std::max<Duration>(std::chrono::milliseconds(rule.interval_ms), kConsulIntervalMin);
    const bool is_good = is_available(result.status);
    const std::uint64_t needed = is_good ? rule.rise : rule.fall;
    const std::int64_t sign = is_good ? 1 : -1;
    const std::uint64_t before =
        static_cast<std::uint64_t>(std::max<std::int64_t>(check.streak * sign, 0));
    const std::uint64_t in_a_row = check.result_at ? before + 1 : needed;
    check.streak = sign * static_cast<std::int64_t>(in_a_row);
    check.result_at = now;
    if (in_a_row >= needed) return set(now, check, result.status, std::move(result.output));
    const std::uint64_t warns_at = rule.consul->failures_before_warning;
    if (!is_good && warns_at != 0 && in_a_row >= warns_at)
        set(now, check, Status::warning, std::move(result.output));
}

void Health::set(Instant now, Check& check, Status status, std::string output) {
    check.count = 0;
    check.pending = status;
    check.result_at = now;
    const std::uint64_t wanted_max = check.rule.consul ? check.rule.consul->output_bytes_max : 0;
    if (wanted_max != 0 && output.size() > wanted_max) output.resize(to_size(wanted_max));
    if (output.size() > kCheckOutputBytesMax) output.resize(kCheckOutputBytesMax);
    check.output = output;
    if (std::exchange(check.status, status) == status) return;
    const Instant removal = removal_of(now, check.rule, status);
    check.remove_at = removal == kNever ? kNever : std::min(check.remove_at, removal);
    check.history.push_front({status, std::move(output), now});
    if (check.history.size() > kCheckHistoryMax) check.history.pop_back();
}

void Health::end(Instant now, const std::string& service, control::CheckType type,
                 std::optional<std::string> crash) {
    Check* const check = find(service, type);
    if (check == nullptr || (check->is_ended && type == control::CheckType::process)) return;
    check->is_ended = true;
    check->has_stopped = !crash;
    check->due = kNever;
    set(now, *check, Status::critical, std::move(crash).value_or(std::string(kStoppedOutput)));
    judge(now, service, services_.at(service));
}

void Health::stopped(Instant now, const std::string& service, control::CheckType type) {
    end(now, service, type, std::nullopt);
    services_.at(service).changes.clear();
}

void Health::process_ended(Instant now, const std::string& service, std::string output) {
    end(now, service, control::CheckType::process, std::move(output));
}

void Health::connected(Instant now, const std::string& service) {
    Check* const check = find(service, control::CheckType::connection);
    if (check == nullptr) return;
    check->is_ended = check->has_stopped = false;
    check->due = kNever;
    set(now, *check, Status::passing, "its application is connected");
    judge(now, service, services_.at(service));
}

void Health::disconnected(Instant now, const std::string& service, std::string output) {
    end(now, service, control::CheckType::connection, std::move(output));
}

bool Health::reported(Instant now, const std::string& service, const std::string& name,
                      Result result) {
    Check* const check = find(service, control::CheckType::ttl, name);
    if (check == nullptr) return false;
    check->due = now + std::chrono::milliseconds(check->rule.ttl_ms);
    set(now, *check, result.status, std::move(result.output));
    judge(now, service, services_.at(service));
    return true;
}

void Health::withdraw(Instant now, const std::string& service, const std::string& name) {
    Check* const check = find(service, control::CheckType::ttl, name);
    if (check == nullptr) return;
    set(now, *check, Status::starting, "the application that reported has ended");
    judge(now, service, services_.at(service));
}

void Health::distrust(Instant now, const std::string& service) {
    for (Check& check : services_.at(service).checks) {
        if (!is_probe(check.rule) || check.rule.consul || !is_available(check.status)) continue;
        check.is_distrusted = true;
        check.running = 0;
        check.due = now;
    }
}

void Health::await_connection(Instant now, const std::string& service) {
    if (Check* const check = find(service, control::CheckType::connection))
        check->due = now + kReconnectMax;
}

void Health::holder_ended(Instant now, const std::string& service) {
    Check* const check = find(service, control::CheckType::connection);
    if (check == nullptr || check->due == kNever) return;
    // No crash yet: a program that has forked connects again from another process.
    set(now, *check, Status::starting, "the process that registered it has ended");
    judge(now, service, services_.at(service));
}

void Health::run_now(Instant now, const std::string& service) {
    const auto found = services_.find(service);
    if (found == services_.end()) return;
    for (Check& check : found->second.checks) {
        if (is_active(check.rule)) check.due = now;
    }
}

// -- Judging --

void Health::judge(Instant now, const std::string& name, Service& service) {
    Status worst = Status::passing;
    bool is_ended = false;
    bool has_changed_check = false;
    bool can_flap = service.checks.empty();
    for (Check& check : service.checks) {
        worst = worse_of(worst, check.status);
        is_ended |= check.is_ended;
        can_flap |= !check.rule.consul;
        if (std::exchange(check.judged, check.status) == check.status) continue;
        if (check.rule.consul) has_changed_check = true;
        if (service.held_until) service.has_damped_change = true;
    }
    if (!is_ended) {
        service.ended_at.reset();
    } else if (!service.ended_at) {
        service.ended_at = now;
    }
    const bool is_good = is_available(worst);
    const bool has_bad_report = std::ranges::any_of(service.checks, [](const Check& check) {
        return !is_active(check.rule) && check.status == Status::critical;
    });
    if (is_good || has_bad_report) end_opening(name);
    if (!can_flap) service.held_until.reset();
    const Status status = can_flap && is_held(now, service, is_good) ? Status::flapping : worst;
    if (status == service.status) {
        if (has_changed_check) outbox_.push(Changed{.service = name, .is_only_check = true});
        return;
    }
    if (can_flap && is_available(status) != is_available(service.status))
        service.changes.push_back(now);
    service.status = status;
    outbox_.push(Changed{name});
}

void Health::end_opening(const std::string& name) {
    Service& service = services_.at(name);
    const bool was_opening = std::exchange(service.opening_until, kNever) != kNever;
    if (was_opening && service.status == Status::critical) outbox_.push(Changed{name});
}

bool Health::is_held(Instant now, Service& service, bool is_good) {
    if (service.held_until) {
        if (!is_good) service.held_until = now + service.hold;
        if (now < *service.held_until) return true;
        service.held_until.reset();
        service.released_at = now;
        service.changes.clear();
        return false;
    }
    std::erase_if(service.changes, [now](Instant at) { return at + kFlapWindow <= now; });
    const bool has_returned = is_good && !is_available(service.status);
    if (!has_returned || service.changes.size() < kFlapsMax) return false;
    const bool is_again = service.released_at && now < *service.released_at + kFlapHoldMax;
    service.hold = is_again ? std::min(2 * service.hold, kFlapHoldMax) : kFlapHoldMin;
    service.held_until = now + service.hold;
    return true;
}

bool Health::take_damped_change() {
    bool has_any = false;
    for (auto& [name, service] : services_)
        has_any |= std::exchange(service.has_damped_change, false);
    return has_any;
}

// -- Time --

bool Health::has_stopped(const Service& service) {
    return std::ranges::any_of(service.checks,
                               [](const Check& check) { return check.has_stopped; });
}

Instant Health::forget_at(const Service& service) {
    if (!service.ended_at) return kNever;
    return *service.ended_at + (has_stopped(service) ? kStoppedMax : kEndedMax);
}

void Health::advance(Instant now) {
    for (auto& [name, service] : services_) advance(now, name, service);
}

void Health::advance(Instant now, const std::string& name, Service& service) {
    if (now >= forget_at(service)) {
        service.ended_at = now;  // Once.
        outbox_.push(Forgotten{name});
        return;
    }
    for (Check& check : service.checks) {
        if (now < check.remove_at) continue;
        check.remove_at = kNever;
        return outbox_.push(Forgotten{name});
    }
    if (now >= service.opening_until) end_opening(name);
    bool is_changed = service.held_until && now >= *service.held_until;
    for (std::size_t index = 0; index < service.checks.size(); ++index) {
        Check& check = service.checks[index];
        if (check.due > now || check.running != 0) continue;
        if (is_active(check.rule)) {
            check.running = next_run_++;
            check.run_at = now;
            check.due = now + jittered(check.rule.interval_ms);
            outbox_.push(Run{name, index, check.running});
            continue;
        }
        // Its status stays, but it no longer seems to run.
        if (check.status == Status::critical)
            outbox_.push(Changed{.service = name, .is_only_check = true});
        expire(now, check);
        is_changed = true;
    }
    if (is_changed) judge(now, name, service);
}

Instant Health::deadline() const {
    Instant earliest = kNever;
    for (const auto& [name, service] : services_) {
        if (service.held_until) earliest = std::min(earliest, *service.held_until);
        earliest = std::min({earliest, forget_at(service), service.opening_until});
        for (const Check& check : service.checks) {
            earliest = std::min(earliest, check.remove_at);
            if (check.running == 0) earliest = std::min(earliest, check.due);
        }
    }
    return earliest;
}

// -- Reading --

std::set<std::string_view> Health::not_passing() const {
    const auto passes = [](const Check& check) {
        return check.status == Status::passing && !check.is_distrusted;
    };
    std::set<std::string_view> names;
    for (const auto& [name, service] : services_) {
        if (service.status != Status::passing || !std::ranges::all_of(service.checks, passes))
            names.emplace_hint(names.end(), name);
    }
    return names;
}

Status Health::status_of(const std::string& service) const {
    return services_.at(service).status;
}

bool Health::is_distrusted(const std::string& service) const {
    return std::ranges::any_of(services_.at(service).checks, &Check::is_distrusted);
}

bool Health::suggests_absence(const Check& check) {
    const bool has_expired = check.rule.type == control::CheckType::ttl && check.due == kNever;
    const bool is_closed = check.is_port_closed && check.status == Status::critical;
    return check.is_ended || has_expired || is_closed || check.status == Status::starting;
}

bool Health::passes_now(const std::string& service) const {
    return std::ranges::all_of(services_.at(service).checks, control::is_available, &Check::status);
}

bool Health::seems_to_run(const std::string& service) const {
    return !is_opening(service) &&
           std::ranges::none_of(services_.at(service).checks, suggests_absence);
}

bool Health::fails_only(const std::string& service, std::string_view check) const {
    return std::ranges::all_of(services_.at(service).checks, [&](const Check& each) {
        if (each.rule.name != check) return is_available(each.status);
        return each.status == Status::critical && !each.has_timed_out && !suggests_absence(each);
    });
}

bool Health::has_only_timed_out(const std::string& service) const {
    const std::vector<Check>& checks = services_.at(service).checks;
    return std::ranges::any_of(checks, &Check::has_timed_out) &&
           std::ranges::all_of(checks, [](const Check& check) {
               return check.has_timed_out || is_available(check.status);
           });
}

std::optional<Instant> Health::ended_at(const std::string& service) const {
    return services_.at(service).ended_at;
}

std::vector<Health::Memory> Health::memories_of(const std::string& service) const {
    std::vector<Memory> memories;
    for (const Check& check : services_.at(service).checks) {
        memories.push_back(
            {.name = check.rule.name,
             .status = check.status,
             .output = check.output,
             .is_ended = check.is_ended,
             .result_at = check.result_at.value_or(kNever),
             .expires_at = check.rule.type == control::CheckType::ttl ? check.due : kNever,
             .remove_at = check.remove_at,
             .has_stopped = check.has_stopped,
             .has_timed_out = check.has_timed_out && !is_available(check.status)});
    }
    return memories;
}

std::vector<Status> Health::statuses_of(const std::string& service) const {
    std::vector<Status> statuses;
    for (const Check& check : services_.at(service).checks) statuses.push_back(check.status);
    return statuses;
}

bool Health::has_run_since(const std::string& service, Instant since) const {
    const auto found = services_.find(service);
    if (found == services_.end()) return true;
    return std::ranges::all_of(found->second.checks, [since](const Check& check) {
        return !is_active(check.rule) || (check.result_at && *check.result_at >= since);
    });
}

std::vector<control::CheckView> Health::checks_of(Instant now, const std::string& name) const {
    std::vector<control::CheckView> views;
    for (const Check& check : services_.at(name).checks) {
        control::CheckView view{check.rule, check.status, check.output, {}, {}};
        if (check.result_at) view.age_ms = age_ms(now, *check.result_at);
        for (const Change& change : check.history) {
            view.history.push_back({change.status, change.output, age_ms(now, change.at)});
        }
        views.push_back(std::move(view));
    }
    return views;
}

}  // namespace grapevine::service
