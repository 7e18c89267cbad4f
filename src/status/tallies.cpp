#include "status/tallies.hpp"

#include <algorithm>

namespace grapevine::status {
namespace {

void count_instance(control::ServiceTally& tally, const HostView& host,
                    const InstanceView& instance, std::int64_t now_ms) {
    if (host.presence != service::Presence::forgotten)
        tally.needs = std::max<std::uint64_t>(tally.needs, instance.needs);
    using enum control::InstanceState;
    const control::InstanceState state = instance.state;
    const bool is_out = state == drained || state == stopping;
    tally.available += state == passing || state == warning ? 1 : 0;
    tally.warning += state == warning ? 1 : 0;
    tally.starting += state == starting ? 1 : 0;
    tally.drained += is_out ? 1 : 0;
    tally.overdue +=
        (is_out || state == starting) && now_ms >= instance.since_ms + kDeployMs ? 1 : 0;
    tally.failing += state == failing ? 1 : 0;
    tally.crashed += state == crashed ? 1 : 0;
    tally.flapping += state == flapping ? 1 : 0;
    tally.lost += state == lost ? 1 : 0;
}

control::ServiceVerdict verdict_of(const control::ServiceTally& tally, bool is_lost) {
    using enum control::ServiceVerdict;
    const std::uint64_t coming = tally.starting + tally.drained - tally.overdue;
    if (tally.available == 0) {
        const bool is_starting = tally.starting > 0 && coming > 0;
        if (tally.broken() > 0 || is_lost || (!is_starting && (tally.is_wanted || tally.needs > 0)))
            return down;
    }
    if (tally.available + coming < tally.needs) return too_few;
    if (tally.broken() > 0) return degraded;
    return tally.available == 0 ? idle : ok;
}

void judge_service(control::ServiceTally& tally, const service::ExpectedServices& expected) {
    bool is_lost = false;
    if (const auto found = expected.find(tally.name); found != expected.end()) {
        const service::ExpectedService& wanted = found->second;
        tally.needs =
            wanted.retired_ms != 0 ? 0 : std::max<std::uint64_t>(tally.needs, wanted.needs);
        is_lost = wanted.lost_ms != 0;
        tally.is_wanted = is_lost || wanted.read_ms != 0;
    }
    tally.verdict = verdict_of(tally, is_lost);
}

}  // namespace

control::ProblemDetail detail_of(const HostView& host, const InstanceView& instance) {
    return {host.name, control::id_text(host.id), instance.id, instance.reason, instance.since_ms};
}

Tallies tally_services(const Overview& overview) {
    Tallies tallies;
    for (const auto& [name, expected] : overview.expected) tallies.try_emplace(name);
    for (const HostView& host : overview.hosts) {
        if (host.is_retired) continue;
        for (const InstanceView& instance : host.instances)
            count_instance(tallies[instance.service], host, instance, overview.now_ms);
    }
    for (const HostView& host : overview.hosts) {
        for (const control::Condition& each : host.bulletin.conditions) {
            if (each.kind == control::ConditionKind::reserve_in_use && host.is_present() &&
                tallies.contains(each.subject))
                tallies.at(each.subject).has_reserve = true;
        }
    }
    for (auto& [name, tally] : tallies) {
        tally.name = name;
        judge_service(tally, overview.expected);
    }
    return tallies;
}

control::ServiceDiagnosis diagnose(const Overview& overview, const std::string& service) {
    control::ServiceDiagnosis found{.tally = {.name = service}};
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& instance : host.instances) {
            if (instance.service != service || host.is_retired) continue;
            count_instance(found.tally, host, instance, overview.now_ms);
            found.instances.push_back({detail_of(host, instance), host.zone, instance.state});
        }
    }
    judge_service(found.tally, overview.expected);
    std::ranges::stable_sort(found.instances, {},
                             [](const auto& each) { return std::string_view(each.detail.host); });
    return found;
}

}  // namespace grapevine::status
