#include "status/retirement.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <set>

#include "base/nearest.hpp"
#include "control/member_filter.hpp"

namespace grapevine::status {
namespace {

/// A host or a service that a pattern can mean.
struct Candidate {
    std::string name;
    MemberId host = kNobody;
    std::optional<Refusal> obstacle{};
    bool needs_its_name = false;  ///< A pattern with * does not mean it.
};

Refusal still_runs(std::string what, std::string cure) {
    return {Refusal::Code::conflict, std::move(what), std::move(cure), "names"};
}

std::vector<Candidate> candidates_of(const Overview& overview, control::RetireRequest::Kind kind) {
    using enum control::RetireRequest::Kind;
    std::vector<Candidate> all;
    std::set<std::string> with_needs;
    for (const Calm::Service& calm : overview.calm.services) {
        if (calm.needs > 0) with_needs.insert(calm.name);
    }
    for (const HostView& each : overview.hosts) {
        for (const InstanceView& instance : each.instances) {
            if (instance.needs > 0 && each.is_present()) with_needs.insert(instance.service);
        }
        if (kind == service || each.name.empty()) continue;
        Candidate& added = all.emplace_back(Candidate{each.name, each.id});
        added.needs_its_name = each.is_retired;
        if (each.is_present()) {
            added.obstacle =
                still_runs(fmt::format("the host '{}' is alive", each.name),
                           "run 'grapevine retire --self' there, or switch it off first");
        }
    }
    if (kind == host) return all;
    for (const auto& [name, tally] : tally_services(overview)) {
        Candidate& added = all.emplace_back(Candidate{name});
        const bool has_old_needs = tally.needs > 0 && !with_needs.contains(name);
        const bool runs =
            tally.available + tally.starting + tally.failing + tally.flapping + tally.standby > 0;
        added.needs_its_name = runs && has_old_needs;
        if (runs && !has_old_needs) {
            added.obstacle =
                still_runs(fmt::format("the service '{}' still has instances", name),
                           "stop or deregister them first; see: grapevine service show " + name);
        } else if (tally.lost > 0) {
            added.obstacle = still_runs(
                fmt::format("the service '{}' has instances on hosts that are missed", name),
                "retire those hosts first; see: grapevine service show " + name);
        }
    }
    return all;
}

Outcome<std::vector<const Candidate*>> meant_by(const std::string& pattern,
                                                const std::vector<Candidate>& all) {
    std::vector<const Candidate*> fitting;
    std::vector<std::string_view> possible;
    std::set<bool> kinds;
    for (const Candidate& each : all) {
        if (each.needs_its_name && pattern.contains('*')) continue;
        const bool is_host = each.host != kNobody;
        if (!each.obstacle) possible.emplace_back(each.name);
        if (!control::fits_pattern(each.name, pattern) &&
            !(is_host && control::id_text(each.host) == pattern))
            continue;
        fitting.push_back(&each);
        if (!each.obstacle) kinds.insert(is_host);
    }
    if (fitting.empty()) {
        return refuse(Refusal::Code::not_found,
                      fmt::format("no host or service fits '{}'", pattern),
                      possible.empty() ? "nothing can be retired now; see 'grapevine status'"
                                       : nearest_cure(pattern, possible),
                      "names");
    }
    if (kinds.empty()) return std::unexpected(fitting.front()->obstacle.value_or(Refusal()));
    if (kinds.size() == 1) return fitting;
    return refuse(Refusal::Code::conflict,
                  fmt::format("'{}' fits both a host and a service", pattern),
                  "say which with --host or --service", "kind");
}

}  // namespace

Outcome<RetirementPlan> plan_retirement(const Overview& overview,
                                        const control::RetireRequest& request) {
    const std::vector<Candidate> all = candidates_of(overview, request.kind);
    std::set<const Candidate*> meant;
    for (const std::string& pattern : request.patterns) {
        for (const Candidate* each : GV_TRY(meant_by(pattern, all))) meant.insert(each);
    }
    RetirementPlan plan;
    std::set<MemberId> retired;
    for (const Candidate* each : meant) {
        if (each->obstacle) {
            plan.view.skipped.push_back(each->obstacle->message);
        } else if (each->host != kNobody) {
            retired.insert(each->host);
            plan.view.hosts.push_back(each->name);
            plan.writes.emplace_back(service::EntryName{each->host, service::EntryKind::retirement},
                                     encode(service::Retirement{overview.now_ms}));
        } else {
            plan.view.services.push_back(each->name);
            plan.writes.emplace_back(
                service::EntryName{kNobody, service::EntryKind::expectation, each->name},
                encode(service::ExpectedService{.retired_ms = overview.now_ms}));
        }
    }
    const Tallies tallies = tally_services(overview);
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& each : host.instances) {
            if (retired.contains(host.id) && is_still_usable(host, each, tallies))
                plan.view.in_use.push_back(fmt::format("{} on {}", each.id, host.name));
            if (each.state == control::InstanceState::crashed &&
                std::ranges::binary_search(plan.view.services, each.service))
                plan.dismissals.push_back({host.id, each.id, each.since_ms});
        }
    }
    // A host that was installed again has had several identities under one name.
    std::ranges::sort(plan.view.hosts);
    plan.view.hosts.erase(std::ranges::unique(plan.view.hosts).begin(), plan.view.hosts.end());
    std::ranges::sort(plan.view.skipped);
    std::ranges::sort(plan.view.in_use);
    return plan;
}

}  // namespace grapevine::status
