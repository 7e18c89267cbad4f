#include "status/tallies.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "status/port_trouble.hpp"

namespace grapevine::status {
namespace {

void count_instance(Tally& tally, const HostView& host, const InstanceView& instance,
                    std::int64_t now_ms) {
    if (host.presence != service::Presence::forgotten)
        tally.needs = std::max<std::uint64_t>(tally.needs, instance.needs);
    using enum control::InstanceState;
    const control::InstanceState state = instance.state;
    const bool is_out = state == drained || state == stopping;
    // One instance that does not say so is enough, because a missed page is the worse mistake.
    if (state != stopped)
        tally.is_optional = instance.is_optional && (tally.is_optional || tally.total() == 0);
    tally.available += state == passing || state == warning ? 1 : 0;
    tally.warning += state == warning ? 1 : 0;
    tally.starting += state == starting ? 1 : 0;
    tally.drained += is_out ? 1 : 0;
    tally.failing += state == failing ? 1 : 0;
    tally.crashed += state == crashed ? 1 : 0;
    tally.flapping += state == flapping ? 1 : 0;
    tally.damped += state == flapping && instance.is_only_damped ? 1 : 0;
    tally.lost += state == lost ? 1 : 0;
    tally.proven += state == lost && instance.is_proven ? 1 : 0;
    tally.standby += state == standby ? 1 : 0;
    // The bulletin with the end of a drain arrives a moment before the status of its instance.
    const std::int64_t until_ms = is_out || state == stopped ? instance.maintenance_until_ms : 0;
    if (now_ms < until_ms) return (void)++tally.in_maintenance;
    if (until_ms != 0) {
        tally.overrun = host.bulletin.drain && !instance.has_note ? host.bulletin.drain->reason
                                                                  : instance.reason;
        tally.has_overdue_instance = true;
    }
    tally.on_duty += state == stopped ? 0 : 1;
    const bool is_recent = now_ms < instance.since_ms + kDeployMs && until_ms == 0;
    tally.coming += is_recent && (is_out || state == starting) ? 1 : 0;
    tally.opening += is_recent && state == starting ? 1 : 0;
}

void count_bulletin(Tallies& tallies, const HostView& host, std::int64_t now_ms) {
    for (const service::MaintenanceWindow& window : host.bulletin.windows) {
        if (window.number != 0) continue;
        Tally& tally = tallies[window.service];
        if (now_ms < window.until_ms) {
            ++tally.in_maintenance;
        } else {
            tally.overrun = window.reason;
        }
    }
    if (!host.is_up) return;
    for (const service::Testimony& each : host.bulletin.testimonies)
        tallies[each.service].witnesses.push_back({host.name, host.id, each});
    for (const control::Condition& each : host.bulletin.conditions) {
        if (each.kind == control::ConditionKind::reserve_in_use)
            tallies[each.subject].is_reserve_in_use = true;
    }
}

void apply_expectation(Tally& tally, const service::ExpectedService& expected) {
    tally.is_retired = expected.retired_ms != 0;
    tally.needs = tally.is_retired ? 0 : std::max<std::uint64_t>(tally.needs, expected.needs);
    tally.is_lost = expected.lost_ms != 0;
    if (tally.total() == 0) tally.is_optional = expected.is_optional;
}

control::ServiceVerdict verdict_of(const Tally& tally, const std::set<std::string>& unreachable) {
    using enum control::ServiceVerdict;
    if (tally.has_outage() || (tally.serving() == 0 && !tally.witnesses.empty())) return down;
    if (tally.is_short()) return too_few;
    if (tally.broken() > 0 || !tally.witnesses.empty()) return degraded;
    if (tally.available == 0) return idle;
    return unreachable.contains(tally.name) ? degraded : ok;
}

}  // namespace

bool Tally::has_outage() const {
    if (serving() > 0 || is_excused()) return false;
    const bool is_expected = needs > 0 || (has_overdue_instance && !is_retired);
    return broken() > 0 || is_lost || (is_expected && opening == 0);
}

control::ProblemDetail detail_of(const HostView& host, const InstanceView& instance) {
    return {host.name, control::id_text(host.id), instance.id, instance.reason, instance.since_ms};
}

bool is_still_usable(const HostView& host, const InstanceView& instance, const Tallies& tallies) {
    using enum control::InstanceState;
    if (instance.state != lost) return instance.state == passing || instance.state == warning;
    return instance.is_proven || instance.is_port_open ||
           (!host.is_off && tallies.at(instance.service).is_reserve_in_use);
}

Tallies tally_services(const Overview& overview) {
    Tallies tallies;
    for (const Calm::Service& calm : overview.calm.services) {
        Tally& tally = tallies.try_emplace(tallies.end(), calm.name)->second;
        tally.available = tally.on_duty = calm.instances;
        tally.is_optional = calm.is_optional;
        tally.needs = calm.needs;
    }
    for (const auto& [name, expected] : overview.expected) tallies.try_emplace(name);
    std::set<std::string> unreachable;
    for (const HostView& host : overview.hosts) {
        if (host.is_retired) continue;
        for (const InstanceView& instance : host.instances)
            count_instance(tallies[instance.service], host, instance, overview.now_ms);
        count_bulletin(tallies, host, overview.now_ms);
        if (!host.is_present()) continue;
        for (const control::Condition& each : host.bulletin.conditions)
            unreachable.insert(unreachable_service(host, each));
    }
    for (auto& [name, tally] : tallies) {
        tally.name = name;
        if (const auto found = overview.expected.find(name); found != overview.expected.end())
            apply_expectation(tally, found->second);
        if (tally.is_retired) tally.witnesses.clear();
        std::ranges::stable_partition(
            tally.witnesses, [](const Witness& each) { return each.testimony.is_insistent; });
        tally.verdict = verdict_of(tally, unreachable);
    }
    return tallies;
}

control::ServiceDiagnosis diagnose(const Overview& overview, const std::string& service) {
    Tallies tallies = tally_services(overview);
    tallies[service].name = service;
    control::ServiceDiagnosis found{.tally = tallies[service]};
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& instance : host.instances) {
            if (instance.service != service || host.is_retired) continue;
            found.instances.push_back({detail_of(host, instance), host.zone, instance.state});
        }
    }
    std::ranges::stable_sort(found.instances, {},
                             [](const auto& each) { return std::string_view(each.detail.host); });
    return found;
}

std::string supply_text(const Tally& tally) {
    if (tally.serving() == 0) {
        return tally.name + (tally.is_reserve_in_use && tally.lost > 0
                                 ? " has no instance that this host knows to work"
                                 : " has no available instance");
    }
    if (tally.is_short()) {
        return fmt::format("{} has {} of the {} instances that it needs", tally.name,
                           tally.serving(), tally.needs);
    }
    if (tally.available + tally.proven == 0)
        return tally.name + " is served only by flapping instances, which pass their checks now";
    if (tally.available == 0) return tally.name + " is served by instances whose daemon is silent";
    return fmt::format("{} has {} of {} instances", tally.name, tally.available, tally.total());
}

std::string witness_text(const Witness& witness) {
    using enum service::Testimony::Cause;
    const service::Testimony& said = witness.testimony;
    if (said.cause == outdated_file) {
        return fmt::format("the files of the renderer '{}' on {} name no present instance of {}",
                           said.renderer, witness.host, said.service);
    }
    const std::vector<std::string>& tags = said.wish.tags;
    return fmt::format(
        "callers on {} {} no instance of {}{}", witness.host,
        said.cause == unreachable ? "reach" : "get", said.service,
        tags.empty() ? "" : fmt::format(" with the tag {}", fmt::join(tags, " and ")));
}

}  // namespace grapevine::status
