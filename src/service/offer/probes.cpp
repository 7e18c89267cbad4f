#include "service/offer/probes.hpp"

#include <algorithm>
#include <cassert>
#include <ranges>
#include <tuple>
#include <utility>

namespace grapevine::service {

void Probes::plan(Schedule& schedule, Instant due) {
    schedule.due = due;
    schedule.running = 0;
    due_ = std::min(due_, due);
}

void Probes::want(Instant now, const std::string& service, const std::map<Key, Target>& targets) {
    if (targets.empty()) {
        services_.erase(service);
        return;
    }
    std::map<Key, Watched>& all = services_[service];
    std::erase_if(all, [&](const auto& known) {
        const auto wanted = targets.find(known.first);
        if (wanted == targets.end()) return true;
        const auto identity = [](const Target& one) {
            return std::tuple(std::string_view(one.address), one.port, one.pause == kNoMore,
                              one.check.has_value());
        };
        return identity(wanted->second) != identity(known.second.target);
    });
    for (const auto& [key, target] : targets) {
        const auto [place, is_new] = all.try_emplace(key);
        Watched& watched = place->second;
        watched.target = target;
        watched.findings.is_tcp = watched.findings.is_tcp || target.is_tcp;
        watched.findings.has_break = watched.findings.has_break || target.has_break;
        watched.findings.unheard_at = std::max(watched.findings.unheard_at, target.unheard_at);
        if (is_new) plan(watched.of_port, now);
    }
}

Probes::Watched* Probes::end_probe(const Ask& ask) {
    const auto service = services_.find(ask.service);
    if (service == services_.end()) return nullptr;
    const auto found = service->second.find(ask.key);
    if (found == service->second.end()) return nullptr;
    Watched& watched = found->second;
    Schedule& schedule = ask.check ? watched.of_check : watched.of_port;
    if (schedule.running != ask.number) return nullptr;
    plan(schedule, schedule.began + (ask.check ? watched.target.check_pause : kProbePause));
    return &watched;
}

void Probes::not_tried(const Ask& ask) {
    end_probe(ask);
}

void Probes::answered(const Ask& ask, CheckAnswer answer) {
    if (Watched* const watched = end_probe(ask)) watched->findings.check = answer;
}

void Probes::answered(Instant now, const Ask& ask, PortAnswer answer) {
    Watched* const watched = end_probe(ask);
    if (watched == nullptr) return;
    const Target& target = watched->target;
    Findings& found = watched->findings;
    const bool is_silent = answer == PortAnswer::silent;
    // A daemon that has been held up itself has not watched in that time.
    const Instant watched_from =
        std::max(now - 2 * kProbeTimeout,
                 found.silences > 0 ? watched->answered_at : watched->of_port.began);
    watched->silent_for =
        is_silent && !is_cut_off_ ? watched->silent_for + (now - watched_from) : Duration();
    watched->answered_at = now;
    found.silences = is_silent ? std::min(found.silences + 1, 2U) : 0;
    found.is_tcp = found.is_tcp || answer == PortAnswer::accepts;
    found.has_refused = found.has_refused || answer == PortAnswer::refuses;
    found.has_break = found.has_break || found.has_refused || found.silences == 2;
    if (!is_silent) {
        plan(watched->of_port,
             target.pause == kNoMore ? kNever : watched->of_port.began + target.pause);
    }
    if (std::exchange(found.port, answer) == answer) return;
    found.check.reset();
    const bool is_checked = answer == PortAnswer::accepts && target.check;
    plan(watched->of_check,
         is_checked ? std::max(now, target.check_from) + target.check_delay : kNever);
}

Instant Probes::deadline() const {
    if (recent_.size() < kPortProbesPerSecondMax) return due_;
    return std::max(due_, recent_.front() + std::chrono::seconds(1));
}

bool Probes::has_spare(Instant now) const {
    return now < due_ && (recent_.size() < kPortProbesPerSecondMax ||
                          now >= recent_.front() + std::chrono::seconds(1));
}

void Probes::spend(Instant now) {
    recent_.push_back(now);
    if (recent_.size() > kPortProbesPerSecondMax) recent_.pop_front();
}

std::vector<Probes::Ask> Probes::advance(Instant now) {
    std::vector<Ask> starting;
    if (now < deadline()) return starting;
    std::multimap<Instant, std::tuple<const std::string&, const Key&, Watched&, Schedule&>> waiting;
    for (auto& [service, all] : services_) {
        for (auto& [key, watched] : all) {
            waiting.emplace(watched.of_port.due, std::tie(service, key, watched, watched.of_port));
            waiting.emplace(watched.of_check.due,
                            std::tie(service, key, watched, watched.of_check));
        }
    }
    for (const auto& [due, entry] : waiting) {
        due_ = due;
        if (now < deadline()) return starting;
        const auto& [service, key, watched, schedule] = entry;
        schedule = {.began = now, .running = ++last_number_};
        watched.findings.is_asked = true;
        starting.push_back({service, key, last_number_, watched.target.address, watched.target.port,
                            &schedule == &watched.of_check ? watched.target.check : std::nullopt});
        spend(now);
    }
    due_ = kNever;
    return starting;
}

Probes::Findings Probes::findings(const std::string& service, const Key& key) const {
    const auto all = services_.find(service);
    if (all == services_.end()) return {};
    const auto found = all->second.find(key);
    return found == all->second.end() ? Findings() : found->second.findings;
}

Probes::Machine Probes::machine_of(MemberId host_id) const {
    Machine machine{.silent_for = Duration::max()};
    for (const auto& all : services_ | std::views::values) {
        for (auto each = all.lower_bound({host_id, ""});
             each != all.end() && each->first.first == host_id; ++each) {
            const Watched& watched = each->second;
            if (!watched.target.is_of_host) continue;
            if (watched.findings.silences < 2) return {};
            machine = {.is_silent = true,
                       .has_tcp = machine.has_tcp || watched.findings.is_tcp,
                       .silent_for = std::min(machine.silent_for, watched.silent_for)};
        }
    }
    return machine.is_silent ? machine : Machine();
}

std::set<MemberId> Probes::hosts_if_all_are_silent() const {
    std::set<MemberId> hosts;
    for (const auto& all : services_ | std::views::values) {
        for (const auto& [key, watched] : all) {
            if (!watched.findings.port || watched.target.pause == kNoMore) continue;
            if (watched.findings.port != PortAnswer::silent) return {};
            hosts.insert(key.first);
        }
    }
    return hosts;
}

void Probes::check_invariants() const {
    assert(recent_.size() <= kPortProbesPerSecondMax);
    for (const auto& all : services_ | std::views::values) {
        assert(!all.empty());
        for (const Watched& watched : all | std::views::values) {
            const Findings& found = watched.findings;
            const auto is_planned = [](const Schedule& schedule) {
                return schedule.running != 0 || schedule.due != kNever;
            };
            for (const Schedule* schedule : {&watched.of_port, &watched.of_check})
                assert(schedule->due >= due_ &&
                       (schedule->running == 0 || schedule->due == kNever));
            assert(is_planned(watched.of_port) || watched.target.pause == kNoMore);
            const bool is_checked = found.port == PortAnswer::accepts && watched.target.check;
            assert(is_planned(watched.of_check) == is_checked && (is_checked || !found.check));
            assert((found.silences > 0) == (found.port == PortAnswer::silent));
            assert(found.silences > 0 || watched.silent_for == Duration());
            assert(found.has_break || (!found.has_refused && found.silences < 2));
        }
    }
}

}  // namespace grapevine::service
