#include "status/problems.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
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
using Hosts = std::vector<const HostView*>;

// -- Services --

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

/// Takes count, time and severity from the details and the consequences.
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
}

/// "web-1", or "3 hosts".
std::string where_of(const std::vector<ProblemDetail>& details) {
    std::set<std::string_view> hosts;
    for (const ProblemDetail& detail : details) hosts.insert(detail.host_id);
    return hosts.size() == 1 ? details.front().host : fmt::format("{} hosts", hosts.size());
}

// -- Members and zones --

std::string_view silence_of(const HostView& host) {
    if (host.presence == service::Presence::stopped)
        return "its daemon was stopped, and has services or readers that were not drained";
    return host.presence == service::Presence::missing
               ? "it announced no stop, and this daemon has not found it since its own start"
               : "it does not answer, and announced no stop";
}

ProblemView with_silent(ProblemView problem, const Hosts& silent, const Tallies& tallies) {
    std::set<std::string> services;
    for (const HostView* host : silent) {
        if (!host->has_failed()) continue;
        problem.details.push_back({host->name, control::id_text(host->id), "",
                                   std::string(silence_of(*host)), host->since_ms});
        // An isolated host does not know who is dead, so its problem must not continue theirs.
        if (problem.kind != ProblemKind::isolated)
            problem.absorbed.push_back("member:" + host->name);
        for (const InstanceView& instance : host->instances) {
            if (instance.state == InstanceState::lost) services.insert(instance.service);
        }
    }
    for (const std::string& name : services)
        problem.consequences.push_back(consequence_for(tallies.at(name)));
    problem.is_dismissable = true;
    problem.cure +=
        "; if that is for good: grapevine " +
        (problem.details.size() == 1 ? "retire --host " + shell_word(problem.details.front().host)
                                     : "dismiss " + shell_word(problem.id));
    return problem;
}

/// Several members of which none answers and some are dead have one cause.
bool is_cut_off(const Hosts& hosts) {
    const auto is_alive = [](const HostView* host) {
        return host->presence == service::Presence::alive;
    };
    const auto is_silent = [](const HostView* host) {
        return host->has_failed() && host->presence != service::Presence::stopped;
    };
    return hosts.size() > 1 && std::ranges::none_of(hosts, is_alive) &&
           std::ranges::any_of(hosts, is_silent);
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

/// Hosts that have failed together are one problem, and so are those with one name.
void add_failed(Hosts failed, const Tallies& tallies, std::vector<ProblemView>& problems) {
    std::ranges::stable_sort(failed, {}, &HostView::since_ms);
    std::vector<Hosts> groups;
    std::map<std::string_view, std::size_t> group_of;
    for (const HostView* host : failed) {
        const bool is_apart =
            groups.empty() || host->since_ms > groups.back().back()->since_ms + kTogetherMs;
        if (is_apart && !group_of.contains(host->name)) groups.emplace_back();
        groups[group_of.try_emplace(host->name, groups.size() - 1).first->second].push_back(host);
    }
    for (const Hosts& group : groups) {
        const HostView& first = *std::ranges::min(group, {}, &HostView::name);
        const auto all_have = [&](const auto& value, auto field) {
            return std::ranges::count(group, value, field) == std::ssize(group);
        };
        const bool are_stopped = all_have(service::Presence::stopped, &HostView::presence);
        ProblemView problem{.id = "member:" + first.name,
                            .kind = ProblemKind::member_dead,
                            .text = first.name + (are_stopped ? " has not returned" : " is dead"),
                            .cure = "look at that machine and its daemon",
                            .zone = all_have(first.zone, &HostView::zone) ? first.zone : ""};
        if (!all_have(first.name, &HostView::name)) {
            problem.text =
                fmt::format("{} hosts {}: {}", group.size(),
                            are_stopped ? "have not returned" : "are dead", names_of(group));
            problem.cure =
                "look at what they share; give hosts that come and go the setting ephemeral";
        }
        problems.push_back(with_silent(std::move(problem), group, tallies));
    }
}

void add_member_problems(const Overview& overview, const Tallies& tallies,
                         std::vector<ProblemView>& problems) {
    Hosts others;
    std::map<std::string, Hosts> zones;
    std::string own_name = "this host";
    std::string own_cure = "look at the network of this host first, then at the others";
    for (const HostView& host : overview.hosts) {
        if (!host.is_present() && !host.has_failed()) continue;
        zones[host.zone].push_back(&host);
        if (host.id == overview.self) own_name = host.name;
        if (host.id != overview.self) others.push_back(&host);
        for (const control::Condition& each : host.bulletin.conditions) {
            if (host.id == overview.self && each.kind == control::ConditionKind::not_admitted)
                own_cure = each.cure;
        }
    }
    if (is_cut_off(others)) {
        problems.push_back(with_silent({.id = "isolated",
                                        .kind = ProblemKind::isolated,
                                        .severity = Severity::error,
                                        .text = own_name + " reaches no other member",
                                        .reason = names_of(others) + " do not answer",
                                        .cure = own_cure},
                                       others, tallies));
        return;
    }
    Hosts failed;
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
        std::ranges::copy_if(hosts, std::back_inserter(failed), &HostView::has_failed);
    }
    add_failed(std::move(failed), tallies, problems);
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
    } else if (state == InstanceState::warning) {
        problem.kind = ProblemKind::service_warning;
        problem.text = fmt::format("the checks of {} warn on {}", name, where);
        problem.consequences.clear();
    } else {
        problem.kind = ProblemKind::service_failing;
        problem.text = fmt::format("{} fails its checks on {}", name, where);
    }
    return problem;
}

std::string id_of(const control::Condition& condition) {
    return "condition:" + condition.name +
           (condition.subject.empty() ? "" : ":" + condition.subject);
}

/// If a condition of the host explains why this instance is broken, returns the id of that
/// condition. Otherwise returns an empty string.
std::string cause_on_host(const HostView& host, const InstanceView& instance) {
    if (!host.is_present() || instance.state == InstanceState::warning) return {};
    for (const control::Condition& each : host.bulletin.conditions) {
        const bool can_break = each.kind == control::ConditionKind::disk_failing ||
                               (each.kind == control::ConditionKind::host_check_failing &&
                                instance.state == InstanceState::failing);
        if (can_break && instance.since_ms >= each.since_ms - kTogetherMs) return id_of(each);
    }
    return {};
}

/// Their loss is no problem of its own, but it explains a shortage.
std::string ephemeral_losses(const std::string& service, const Overview& overview) {
    Hosts gone;
    for (const HostView& host : overview.hosts) {
        if (host.is_ephemeral && !host.is_present() &&
            std::ranges::count(host.instances, service, &InstanceView::service) > 0)
            gone.push_back(&host);
    }
    return gone.empty() ? "" : "; it ran on ephemeral hosts that are gone: " + names_of(gone);
}

ProblemView shortage_of(const ServiceTally& tally, const Overview& overview) {
    const auto expected = overview.expected.find(tally.name);
    const bool is_lost = expected != overview.expected.end() && expected->second.lost_ms != 0;
    const std::string demand = tally.needs > 0 ? fmt::format("it needs {}", tally.needs)
                               : is_lost       ? "nobody has ended it"
                                               : "programs ask for it";
    const std::string supply = tally.drained > 0
                                   ? fmt::format("{} of its instances {} drained", tally.drained,
                                                 tally.drained == 1 ? "is" : "are")
                               : is_lost ? "its last instance expired, or went with its host"
                               : tally.available > 0 ? "the others were stopped or never started"
                                                     : "no instance runs";
    return {.id = "short:" + tally.name,
            .kind = ProblemKind::service_short,
            .severity = Severity::error,
            .text = consequence_for(tally).text,
            .reason =
                fmt::format("{}, and {}{}", demand, supply, ephemeral_losses(tally.name, overview)),
            .cure = fmt::format(
                "{}; {}", tally.drained > 0 ? "restore or start instances" : "start more instances",
                tally.available > 0
                    ? "or register it with lower needs"
                    : "if it is not needed: grapevine retire --service " + shell_word(tally.name)),
            .service = tally.name};
}

/// After the problems of hosts, which explain some of these. The others are one for each service.
void add_service_problems(const Overview& overview, const Tallies& tallies,
                          std::vector<ProblemView>& problems) {
    using enum InstanceState;
    constexpr std::array kWorstFirst = {crashed, flapping, failing, warning};
    std::map<std::tuple<std::size_t, std::string, std::string>, std::vector<ProblemDetail>> broken;
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& instance : host.instances) {
            const auto rank = static_cast<std::size_t>(
                std::ranges::find(kWorstFirst, instance.state) - kWorstFirst.begin());
            if (rank == kWorstFirst.size()) continue;
            ProblemDetail& detail =
                broken[{rank, instance.service, cause_on_host(host, instance)}].emplace_back(
                    detail_of(host, instance));
            if (detail.reason.empty()) detail.reason = "its host has not said why";
        }
    }
    std::map<std::string, std::size_t> place_of;
    const auto add = [&](ProblemView problem) {
        const auto [place, is_first] = place_of.try_emplace(problem.service, problems.size());
        if (is_first) return problems.push_back(std::move(problem));
        absorb(problems[place->second], std::move(problem));
    };
    for (const auto& [name, tally] : tallies) {
        const bool lacks =
            tally.verdict == ServiceVerdict::too_few || tally.verdict == ServiceVerdict::down;
        if (lacks && tally.broken() == 0) add(shortage_of(tally, overview));
    }
    for (auto& [key, details] : broken) {
        const auto& [rank, name, cause_id] = key;
        ProblemView problem =
            instance_problem(kWorstFirst.at(rank), tallies.at(name), std::move(details));
        const auto cause = cause_id.empty()
                               ? problems.end()
                               : std::ranges::find(problems, cause_id, &ProblemView::id);
        if (cause == problems.end()) {
            add(std::move(problem));
        } else {
            absorb(*cause, std::move(problem));
        }
    }
}

// -- Conditions and drains --

bool concerns(const ProblemView& problem, const std::string& service) {
    return problem.service == service ||
           std::ranges::count(problem.consequences, service, &Consequence::service) > 0;
}

std::int64_t beginning_of(const ProblemView& problem, const LastChange& last_change) {
    return problem.since_ms == 0 && last_change ? last_change(problem.service) : problem.since_ms;
}

/// Whether this condition is only a result of that problem.
bool follows_from(const control::Condition& condition, const ProblemView& problem,
                  const LastChange& last_change) {
    using enum control::ConditionKind;
    const bool is_of_hosts = problem.kind <= ProblemKind::isolated;
    const bool is_outage =
        problem.severity == Severity::error && problem.kind != ProblemKind::condition;
    switch (condition.kind) {
        case reserve_in_use:
            return concerns(problem, condition.subject) && (is_of_hosts || is_outage);
        case member_flapping:
            return is_of_hosts &&
                   std::ranges::count(problem.details, condition.subject, &ProblemDetail::host) > 0;
        case alone:
        case members_missing:
            return is_of_hosts;
        case eviction_unconfirmed:
            return problem.condition == rule_of(template_failing).name;
        case template_held:
        case handler_held:
        case xds_name_unresolved:
            // They do not name the service whose list is too short.
            return is_outage &&
                   condition.since_ms >= beginning_of(problem, last_change) - kTogetherMs;
        default:
            return false;
    }
}

void absorb_results(const Overview& overview, const LastChange& last_change,
                    std::vector<ProblemView>& problems) {
    std::map<std::string, const control::Condition*> conditions;
    for (const HostView& host : overview.hosts) {
        if (!host.is_present()) continue;
        for (const control::Condition& each : host.bulletin.conditions)
            conditions.emplace(id_of(each), &each);
    }
    for (const auto& [id, condition] : conditions) {
        const auto result = std::ranges::find(problems, id, &ProblemView::id);
        if (result == problems.end()) continue;
        // Of several causes, the one that began nearest to it is the most likely.
        const auto cause = std::ranges::min_element(problems, {}, [&](const ProblemView& each) {
            return follows_from(*condition, each, last_change)
                       ? std::abs(condition->since_ms - beginning_of(each, last_change))
                       : INT64_MAX;
        });
        if (!follows_from(*condition, *cause, last_change)) continue;
        if (condition->kind == control::ConditionKind::reserve_in_use) {
            result->text = fmt::format("{} is still used on {}, although its daemon is silent",
                                       condition->subject, where_of(result->details));
        }
        cause->results.push_back(id);
        absorb(*cause, std::move(*result));
        problems.erase(result);
    }
}

/// The requests of a service in reserve work, so only its daemons need somebody. Its instances can
/// be part of several problems.
void allow_for_reserves(const Tallies& tallies, ProblemView& problem) {
    bool is_milder = false;
    for (Consequence& each : problem.consequences) {
        const auto tally = tallies.find(each.service);
        if (tally == tallies.end() || !tally->second.has_reserve ||
            each.severity != Severity::error)
            continue;
        each.text = each.service + " is served by instances whose daemon is silent";
        each.severity = Severity::warning;
        is_milder = true;
    }
    if (!is_milder) return;
    std::ranges::stable_sort(problem.consequences, std::greater(), &Consequence::severity);
    if (problem.kind == ProblemKind::member_dead)
        problem.severity = problem.consequences.front().severity;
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
        std::string text = headline_of(condition, where_of(group.details));
        problems.push_back({.id = id_of(condition),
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
void add_dismissals(const HostView& host, bool is_isolated, const std::set<std::string>& wanted,
                    std::int64_t now_ms, Dismissed& dismissed) {
    const auto is_named = [&](std::string_view kind, const std::string& name) {
        if (name.empty() ||
            (!wanted.contains(name) && !wanted.contains(fmt::format("{}:{}", kind, name))))
            return false;
        dismissed.ids.push_back(fmt::format("{}:{}", kind, name));
        return true;
    };
    if (host.has_failed()) {
        if (is_isolated) dismissed.ids.emplace_back("isolated");
        if (is_isolated || is_named("zone", host.zone) || is_named("member", host.name))
            dismissed.dismissals.push_back({host.id, "", now_ms});
    }
    for (const InstanceView& instance : host.instances) {
        if (instance.state == InstanceState::crashed && is_named("crashed", instance.service))
            dismissed.dismissals.push_back({host.id, instance.id, instance.since_ms});
    }
}

}  // namespace

void absorb(ProblemView& cause, ProblemView other) {
    cause.absorbed.push_back(other.id);
    std::ranges::move(other.absorbed, std::back_inserter(cause.absorbed));
    const bool is_alike = cause.kind != ProblemKind::condition &&
                          other.kind != ProblemKind::condition && cause.service == other.service;
    if (is_alike) {
        cause.count += other.count;
        std::ranges::move(other.details, std::back_inserter(cause.details));
    }
    if (is_alike || other.consequences.empty())
        other.consequences.push_back(
            {std::move(other.text),
             other.kind == ProblemKind::service_short ? Severity::error : Severity::warning,
             other.service});
    for (Consequence& each : other.consequences) {
        cause.severity = std::max(cause.severity, each.severity);
        if (std::ranges::count(cause.consequences, each) == 0)
            cause.consequences.push_back(std::move(each));
    }
}

std::string headline_of(const control::Condition& condition, std::string_view where) {
    return fmt::format("{} on {}{}{}", condition.name, where, condition.subject.empty() ? "" : ": ",
                       condition.subject);
}

control::StatusView find_problems(const Overview& overview, const LastChange& last_change) {
    control::StatusView view;
    std::set<std::string_view> zones;
    for (const HostView& host : overview.hosts) {
        view.members += host.is_present() ? 1 : 0;
        view.members_dead += host.has_failed() ? 1 : 0;
        if (!host.zone.empty() && (host.is_present() || host.has_failed())) zones.insert(host.zone);
    }
    view.zones = zones.size();
    const Tallies tallies = tally_services(overview);
    add_member_problems(overview, tallies, view.problems);
    add_conditions(overview, view.problems);
    add_service_problems(overview, tallies, view.problems);
    for (ProblemView& problem : view.problems) complete(problem);
    absorb_results(overview, last_change, view.problems);
    for (ProblemView& problem : view.problems) allow_for_reserves(tallies, problem);
    view.drains = drains_of(overview.hosts);
    for (const auto& [name, tally] : tallies) {
        if (tally.total() > 0 || tally.needs > 0 || tally.is_wanted) view.services.push_back(tally);
    }
    return view;
}

Outcome<Dismissed> dismiss(const Overview& overview, const control::StatusView& view,
                           const std::string& wanted, std::int64_t now_ms) {
    const auto listed = std::ranges::find_if(view.problems, [&](const ProblemView& problem) {
        return problem.id == wanted || problem.service == wanted || problem.condition == wanted;
    });
    const bool is_listed = listed != view.problems.end() && !wanted.empty();
    std::set<std::string> meant{wanted};
    if (is_listed && listed->id == wanted)
        meant.insert(listed->absorbed.begin(), listed->absorbed.end());
    Dismissed dismissed;
    for (const HostView& host : overview.hosts)
        add_dismissals(host, is_listed && listed->kind == ProblemKind::isolated, meant, now_ms,
                       dismissed);
    std::ranges::sort(dismissed.ids);
    dismissed.ids.erase(std::ranges::unique(dismissed.ids).begin(), dismissed.ids.end());
    if (dismissed.dismissals.size() > kDismissalsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("it has {} members or instances, and one host can dismiss {}",
                                  dismissed.dismissals.size(), kDismissalsMax),
                      "use 'grapevine retire' with a pattern", "problem");
    }
    if (!dismissed.dismissals.empty()) return dismissed;
    if (is_listed) {
        return refuse(
            Refusal::Code::conflict,
            fmt::format("'{}' cannot be dismissed, and ends by itself after its cause does",
                        listed->id),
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
