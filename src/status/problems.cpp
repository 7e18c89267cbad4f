#include "status/problems.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/nearest.hpp"
#include "base/text/shell.hpp"
#include "control/limits.hpp"

namespace grapevine::status {
namespace {

using control::Consequence;
using control::InstanceState;
using control::ProblemDetail;
using control::ProblemKind;
using control::ProblemView;
using control::ServiceTally;
using control::ServiceVerdict;
using control::Severity;
using Tallies = std::map<std::string, ServiceTally>;
using Hosts = std::vector<const HostView*>;

// -- Services --

void count(ServiceTally& tally, const HostView& host, const InstanceView& instance) {
    if (host.presence != service::Presence::forgotten)
        tally.needs = std::max<std::uint64_t>(tally.needs, instance.needs);
    using enum InstanceState;
    const InstanceState state = instance.state;
    tally.available += state == passing || state == warning ? 1 : 0;
    tally.starting += state == starting ? 1 : 0;
    tally.drained += state == drained || state == stopping ? 1 : 0;
    tally.failing += state == failing ? 1 : 0;
    tally.crashed += state == crashed ? 1 : 0;
    tally.flapping += state == flapping ? 1 : 0;
    tally.lost += state == lost ? 1 : 0;
}

ServiceVerdict verdict_of(const ServiceTally& tally) {
    if (tally.available == 0 && tally.broken() > 0) return ServiceVerdict::down;
    if (tally.total() - tally.broken() < tally.needs) return ServiceVerdict::too_few;
    if (tally.broken() > 0) return ServiceVerdict::degraded;
    return tally.available == 0 ? ServiceVerdict::idle : ServiceVerdict::ok;
}

Tallies tally_services(const std::vector<HostView>& hosts) {
    Tallies tallies;
    for (const HostView& host : hosts) {
        for (const InstanceView& instance : host.instances)
            count(tallies[instance.service], host, instance);
    }
    for (auto& [name, tally] : tallies) {
        tally.name = name;
        tally.verdict = verdict_of(tally);
    }
    return tallies;
}

Consequence consequence_for(const ServiceTally& tally) {
    if (tally.available == 0)
        return {tally.name + " has no available instance", Severity::error, tally.name};
    if (tally.verdict == ServiceVerdict::too_few) {
        return {fmt::format("{} has {} of the {} instances that it needs", tally.name,
                            tally.available, tally.needs),
                Severity::error, tally.name};
    }
    return {fmt::format("{} has {} of {} instances", tally.name, tally.available, tally.total()),
            Severity::warning, tally.name};
}

// -- What all problems have --

ProblemDetail detail_of(const HostView& host, const InstanceView& instance) {
    return {host.name, control::id_text(host.id), instance.id, instance.reason, instance.since_ms};
}

/// Takes count, time and severity from the details and the consequences, and limits these.
void complete(ProblemView& problem) {
    std::ranges::sort(problem.details, {}, [](const ProblemDetail& detail) {
        return std::tie(detail.since_ms, detail.host, detail.instance);
    });
    std::ranges::stable_sort(problem.consequences, std::greater(), &Consequence::severity);
    problem.count = problem.details.size();
    if (!problem.details.empty()) {
        problem.since_ms = problem.details.front().since_ms;
        if (problem.reason.empty()) problem.reason = problem.details.front().reason;
    }
    if (!problem.consequences.empty())
        problem.severity = std::max(problem.severity, problem.consequences.front().severity);
    if (problem.details.size() > kProblemDetailsMax) problem.details.resize(kProblemDetailsMax);
    if (problem.consequences.size() <= kProblemDetailsMax) return;
    const std::size_t more = problem.consequences.size() - kProblemDetailsMax + 1;
    problem.consequences.resize(kProblemDetailsMax - 1);
    problem.consequences.push_back({fmt::format("{} more services are affected", more)});
}

/// "web-1", or "3 hosts".
std::string where_of(const std::vector<ProblemDetail>& details) {
    std::set<std::string_view> hosts;
    for (const ProblemDetail& detail : details) hosts.insert(detail.host_id);
    return hosts.size() == 1 ? details.front().host : fmt::format("{} hosts", hosts.size());
}

// -- Members and zones --

std::string_view silence_of(const HostView& host) {
    return host.presence == service::Presence::missing
               ? "it has services and announced no stop, and this daemon has not found it since "
                 "its own start"
               : "it does not answer, and announced no stop";
}

ProblemView with_silent(ProblemView problem, const Hosts& silent, const Tallies& tallies) {
    std::set<std::string> services;
    for (const HostView* host : silent) {
        if (!host->has_failed()) continue;
        problem.details.push_back({host->name, control::id_text(host->id), "",
                                   std::string(silence_of(*host)), host->since_ms});
        for (const InstanceView& instance : host->instances) {
            if (instance.state == InstanceState::lost) services.insert(instance.service);
        }
    }
    for (const std::string& name : services)
        problem.consequences.push_back(consequence_for(tallies.at(name)));
    problem.is_dismissable = true;
    problem.cure += "; if that is for good: grapevine dismiss " + shell_word(problem.id);
    return problem;
}

/// Several members of which none answers and some are dead have one cause.
bool is_cut_off(const Hosts& hosts) {
    const auto is_alive = [](const HostView* host) {
        return host->presence == service::Presence::alive;
    };
    return hosts.size() > 1 && std::ranges::none_of(hosts, is_alive) &&
           std::ranges::any_of(hosts, &HostView::has_failed);
}

std::string names_of(const Hosts& hosts) {
    constexpr std::size_t kNamed = 5;
    std::multiset<std::string_view> sorted;
    for (const HostView* host : hosts) sorted.insert(host->name);
    std::vector<std::string_view> names(sorted.begin(), sorted.end());
    names.resize(std::min(names.size(), kNamed));
    const std::string more =
        hosts.size() > kNamed ? fmt::format(" and {} more", hosts.size() - kNamed) : "";
    return fmt::format("{}{}", fmt::join(names, ", "), more);
}

void add_member_problems(const Overview& overview, const Tallies& tallies,
                         std::vector<ProblemView>& problems) {
    Hosts others;
    std::map<std::string, Hosts> zones;
    std::string own_name = "this host";
    for (const HostView& host : overview.hosts) {
        if (!host.is_present() && !host.has_failed()) continue;
        zones[host.zone].push_back(&host);
        if (host.id == overview.self) own_name = host.name;
        if (host.id != overview.self) others.push_back(&host);
    }
    if (is_cut_off(others)) {
        problems.push_back(
            with_silent({.id = "isolated",
                         .kind = ProblemKind::isolated,
                         .severity = Severity::error,
                         .text = own_name + " reaches no other member",
                         .reason = names_of(others) + " do not answer",
                         .cure = "look at the network of this host first, then at the others"},
                        others, tallies));
        return;
    }
    for (const auto& [zone, hosts] : zones) {
        if (!zone.empty() && is_cut_off(hosts)) {
            problems.push_back(
                with_silent({.id = "zone:" + zone,
                             .kind = ProblemKind::zone_unreachable,
                             .severity = Severity::error,
                             .text = fmt::format("zone {} is unreachable", zone),
                             .reason = "none of its members answers: " + names_of(hosts),
                             .cure = "look at the link to that zone, and whether its hosts run",
                             .zone = zone},
                            hosts, tallies));
            continue;
        }
        // A host that was installed again and has died again is listed once.
        std::map<std::string, Hosts> dead;
        for (const HostView* host : hosts) {
            if (host->has_failed()) dead[host->name].push_back(host);
        }
        for (const auto& [name, namesakes] : dead) {
            problems.push_back(with_silent({.id = "member:" + name,
                                            .kind = ProblemKind::member_dead,
                                            .text = name + " is dead",
                                            .cure = "look at that machine and its daemon",
                                            .zone = zone},
                                           namesakes, tallies));
        }
    }
}

// -- Instances --

ProblemView instance_problem(InstanceState state, const ServiceTally& tally,
                             std::vector<ProblemDetail> details) {
    const std::string& name = tally.name;
    const std::string where = where_of(details);
    ProblemView problem{.id = fmt::format("{}:{}", to_string(state), name),
                        .cure = "see all output of its checks: grapevine service show " + name,
                        .service = name,
                        .details = std::move(details),
                        .consequences = {consequence_for(tally)}};
    if (state == InstanceState::crashed) {
        problem.kind = ProblemKind::service_crashed;
        problem.text = fmt::format("{} crashed on {}", name, where);
        problem.cure = "read its log and start it again; if it is not needed: grapevine dismiss " +
                       shell_word(problem.id);
        problem.is_dismissable = true;
    } else if (state == InstanceState::flapping) {
        problem.kind = ProblemKind::service_flapping;
        problem.text = fmt::format("{} is flapping on {}", name, where);
        problem.cure =
            "it is listed again when it has worked for a while; see why it fails: "
            "grapevine history " +
            name;
    } else {
        problem.kind = ProblemKind::service_failing;
        problem.text = fmt::format("{} fails its checks on {}", name, where);
    }
    return problem;
}

void add_service_problems(const Overview& overview, const Tallies& tallies,
                          std::vector<ProblemView>& problems) {
    std::map<std::pair<std::string, InstanceState>, std::vector<ProblemDetail>> broken;
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& instance : host.instances) {
            using enum InstanceState;
            const InstanceState state = instance.state;
            if (state != failing && state != crashed && state != flapping) continue;
            ProblemDetail& detail =
                broken[{instance.service, state}].emplace_back(detail_of(host, instance));
            if (detail.reason.empty()) detail.reason = "its host has not said why";
        }
    }
    for (auto& [key, details] : broken)
        problems.push_back(instance_problem(key.second, tallies.at(key.first), std::move(details)));
    for (const auto& [name, tally] : tallies) {
        if (tally.verdict != ServiceVerdict::too_few || tally.broken() > 0) continue;
        problems.push_back(
            {.id = "short:" + name,
             .kind = ProblemKind::service_short,
             .severity = Severity::error,
             .text = consequence_for(tally).text,
             .reason = fmt::format("it needs {}, and the others were stopped or never started",
                                   tally.needs),
             .cure = "start more instances, or register it with lower needs",
             .since_ms = overview.short_since_ms(name),
             .service = name});
    }
}

// -- Conditions and drains --

/// Names the use of a reserve in the problem that reports the loss of its instances, if there is one.
bool add_to_cause(std::vector<ProblemView>& problems, const std::string& service,
                  const std::string& readers) {
    const auto cause = std::ranges::find_if(problems, [&](const ProblemView& problem) {
        return (problem.kind == ProblemKind::service_short && problem.service == service) ||
               (problem.service.empty() &&
                std::ranges::count(problem.consequences, service, &Consequence::service) > 0);
    });
    if (cause == problems.end()) return false;
    cause->consequences.push_back(
        {fmt::format("{} is still used on {}, although nobody checks it", service, readers)});
    return true;
}

void add_conditions(const Overview& overview, std::vector<ProblemView>& problems) {
    struct Group {
        const control::Condition* oldest = nullptr;
        std::vector<ProblemDetail> details;
    };
    std::map<std::pair<std::string, std::string>, Group> groups;
    for (const HostView& host : overview.hosts) {
        if (!host.is_present()) continue;
        for (const control::Condition& condition : host.bulletin.conditions) {
            Group& group = groups[{condition.name, condition.subject}];
            if (group.oldest == nullptr || condition.since_ms < group.oldest->since_ms)
                group.oldest = &condition;
            group.details.push_back(
                {host.name, control::id_text(host.id), "", condition.text, condition.since_ms});
        }
    }
    const auto key_for = [](control::ConditionKind kind) {
        return std::pair(std::string(rule_of(kind).name), std::string());
    };
    if (std::ranges::count(problems, ProblemKind::isolated, &ProblemView::kind) > 0)
        groups.erase(key_for(control::ConditionKind::alone));
    std::vector<Consequence> of_wrong_clock;
    if (const auto others = groups.find(key_for(control::ConditionKind::clock_differs));
        others != groups.end() && groups.contains(key_for(control::ConditionKind::clock_wrong))) {
        of_wrong_clock.push_back(
            {headline_of(*others->second.oldest, where_of(others->second.details))});
        groups.erase(others);
    }
    for (auto& [key, group] : groups) {
        const control::Condition& condition = *group.oldest;
        if (condition.kind == control::ConditionKind::reserve_in_use &&
            add_to_cause(problems, condition.subject, where_of(group.details)))
            continue;
        const std::string subject = condition.subject.empty() ? "" : ":" + condition.subject;
        std::string text = headline_of(condition, where_of(group.details));
        problems.push_back({.id = "condition:" + condition.name + subject,
                            .kind = ProblemKind::condition,
                            .severity = condition.severity,
                            .text = std::move(text),
                            .cure = condition.cure,
                            .condition = condition.name,
                            .details = std::move(group.details)});
        if (condition.kind == control::ConditionKind::clock_wrong)
            problems.back().consequences = of_wrong_clock;
    }
}

std::vector<control::DrainView> drains_of(const std::vector<HostView>& hosts) {
    std::vector<control::DrainView> drains;
    for (const HostView& host : hosts) {
        if (!host.is_present()) continue;
        const std::string id = control::id_text(host.id);
        if (const auto& drain = host.bulletin.drain)
            drains.push_back({host.name, id, "", "", drain->reason, drain->since_ms});
        for (const InstanceView& each : host.instances) {
            if (each.state == InstanceState::drained && each.has_note)
                drains.push_back(
                    {host.name, id, each.service, each.id, each.reason, each.since_ms});
        }
    }
    std::ranges::stable_sort(drains, {}, &control::DrainView::since_ms);
    return drains;
}

/// What `wanted` dismisses of one host.
void add_dismissals(const HostView& host, bool is_isolated, const std::string& wanted,
                    std::int64_t now_ms, Dismissed& dismissed) {
    const auto is_named = [&](std::string_view kind, const std::string& name) {
        if (name.empty() || (wanted != name && wanted != fmt::format("{}:{}", kind, name)))
            return false;
        dismissed.ids.push_back(fmt::format("{}:{}", kind, name));
        return true;
    };
    if (host.has_failed()) {
        if (is_isolated) dismissed.ids.push_back(wanted);
        if (is_isolated || is_named("member", host.name) || is_named("zone", host.zone))
            dismissed.dismissals.push_back({host.id, "", now_ms});
    }
    for (const InstanceView& instance : host.instances) {
        if (instance.state == InstanceState::crashed && is_named("crashed", instance.service))
            dismissed.dismissals.push_back({host.id, instance.id, instance.since_ms});
    }
}

}  // namespace

std::string headline_of(const control::Condition& condition, std::string_view where) {
    return fmt::format("{} on {}{}{}", condition.name, where, condition.subject.empty() ? "" : ": ",
                       condition.subject);
}

control::StatusView find_problems(const Overview& overview) {
    control::StatusView view;
    std::set<std::string_view> zones;
    for (const HostView& host : overview.hosts) {
        view.members += host.is_present() ? 1 : 0;
        view.members_dead += host.has_failed() ? 1 : 0;
        if (!host.zone.empty() && (host.is_present() || host.has_failed())) zones.insert(host.zone);
    }
    view.zones = zones.size();
    const Tallies tallies = tally_services(overview.hosts);
    add_member_problems(overview, tallies, view.problems);
    add_service_problems(overview, tallies, view.problems);
    add_conditions(overview, view.problems);
    for (ProblemView& problem : view.problems) complete(problem);
    std::ranges::sort(view.problems, [](const ProblemView& a, const ProblemView& b) {
        return std::tie(b.severity, a.since_ms, a.id) < std::tie(a.severity, b.since_ms, b.id);
    });
    view.drains = drains_of(overview.hosts);
    for (const auto& [name, tally] : tallies) {
        if (tally.total() > 0 || tally.needs > 0) view.services.push_back(tally);
    }
    return view;
}

control::ServiceDiagnosis diagnose(const std::vector<HostView>& hosts, const std::string& service) {
    control::ServiceDiagnosis found{.tally = {.name = service}};
    for (const HostView& host : hosts) {
        for (const InstanceView& instance : host.instances) {
            if (instance.service != service) continue;
            count(found.tally, host, instance);
            found.instances.push_back({detail_of(host, instance), host.zone, instance.state});
        }
    }
    found.tally.verdict = verdict_of(found.tally);
    std::ranges::stable_sort(found.instances, {},
                             [](const auto& each) { return std::string_view(each.detail.host); });
    return found;
}

Outcome<Dismissed> dismiss(const Overview& overview, const control::StatusView& view,
                           const std::string& wanted, std::int64_t now_ms) {
    const auto listed = std::ranges::find_if(view.problems, [&](const ProblemView& problem) {
        return problem.id == wanted || problem.service == wanted || problem.condition == wanted;
    });
    const bool is_listed = listed != view.problems.end() && !wanted.empty();
    Dismissed dismissed;
    for (const HostView& host : overview.hosts)
        add_dismissals(host, is_listed && listed->kind == ProblemKind::isolated, wanted, now_ms,
                       dismissed);
    std::ranges::sort(dismissed.ids);
    dismissed.ids.erase(std::ranges::unique(dismissed.ids).begin(), dismissed.ids.end());
    if (dismissed.dismissals.size() > kDismissalsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("it has {} members or instances, and one host can dismiss {}",
                                  dismissed.dismissals.size(), kDismissalsMax),
                      "wait until it expires, or use 'grapevine forget' on each host", "problem");
    }
    if (!dismissed.dismissals.empty()) return dismissed;
    if (is_listed) {
        return refuse(Refusal::Code::conflict,
                      fmt::format("'{}' goes on, and ends when its cause does", listed->id),
                      listed->cure, "problem");
    }
    std::vector<std::string_view> ids;
    for (const ProblemView& problem : view.problems) {
        if (problem.is_dismissable) ids.emplace_back(problem.id);
    }
    return refuse(Refusal::Code::not_found, fmt::format("there is no problem '{}'", wanted),
                  ids.empty() ? "nothing can be dismissed now; see 'grapevine status'"
                              : nearest_cure(wanted, ids),
                  "problem");
}

}  // namespace grapevine::status
