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
#include "status/port_trouble.hpp"

namespace grapevine::status {
namespace {

using control::Consequence;
using control::InstanceState;
using control::ProblemDetail;
using control::ProblemKind;
using control::ProblemView;
using control::ServiceVerdict;
using control::Severity;
using Hosts = std::vector<const HostView*>;

// -- Services --

Severity severity_of_lack(const Tally& tally) {
    return tally.is_optional ? Severity::warning : Severity::error;
}

bool lacks_instances(const Tally& tally) {
    return tally.verdict == ServiceVerdict::too_few || tally.verdict == ServiceVerdict::down;
}

Consequence consequence_for(const Tally& tally) {
    return {supply_text(tally),
            lacks_instances(tally) ? severity_of_lack(tally) : Severity::warning, tally.name};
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
        if (problem.kind != ProblemKind::isolated)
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
    if (host.is_expected_back && !host.bulletin.windows.empty())
        return "it was stopped for a maintenance, whose announced end has passed";
    if (host.is_expected_back) {
        return host.is_off ? "its machine was shut down, and had services, readers, workers or "
                             "adapters in its last day"
                           : "its daemon was stopped, and had services, readers, workers or "
                             "adapters in its last day";
    }
    if (std::ranges::any_of(host.instances, &InstanceView::is_port_open)) {
        return host.presence == service::Presence::stopped
                   ? "its daemon was stopped, but ports of its services still answer"
                   : "its daemon is silent, but ports of its services still answer";
    }
    if (host.presence == service::Presence::stopped)
        return "its daemon was stopped, and has services or readers that were not drained";
    return host.presence == service::Presence::missing
               ? "it announced no stop, and this daemon has not found it since its own start"
               : "it does not answer, and announced no stop";
}

ProblemView with_silent(ProblemView problem, const Hosts& silent, const Tallies& tallies) {
    std::set<std::string> services;
    std::set<std::string> usable;
    for (const HostView* host : silent) {
        if (host->is_present()) continue;
        problem.details.push_back({host->name, control::id_text(host->id), "",
                                   std::string(silence_of(*host)), host->since_ms});
        // An isolated host does not know who is dead, so its problem must not continue theirs.
        if (problem.kind != ProblemKind::isolated)
            problem.absorbed.push_back("member:" + host->name);
        for (const InstanceView& instance : host->instances) {
            if (instance.state != InstanceState::lost) continue;
            services.insert(instance.service);
            if (is_still_usable(*host, instance, tallies)) usable.insert(instance.service);
        }
    }
    for (const std::string& name : services)
        problem.consequences.push_back(consequence_for(tallies.at(name)));
    // A host that is cut off from a large overlay has no member that it could dismiss.
    if (problem.details.empty()) return problem;
    problem.is_dismissable = true;
    // People paste the commands of a page, and a retirement would fail these requests.
    const bool is_one = problem.details.size() == 1;
    if (!usable.empty()) {
        problem.cure = fmt::format(
            "{} instances can still get requests, so do not retire {}; look for a stopped or hung "
            "daemon, or a firewall that drops the overlay's UDP port; see what still works: "
            "grapevine service show {}",
            is_one ? "its" : "the silent hosts'", is_one ? "it" : "them",
            shell_word(*usable.begin()));
    } else if (is_one) {
        problem.cure += "; if it is gone for good: grapevine retire --host " +
                        shell_word(problem.details.front().host);
    } else {
        problem.cure += fmt::format(
            "; if all {} hosts are gone for good, this retires them: grapevine dismiss {}",
            problem.details.size(), shell_word(problem.id));
    }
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

/// With the calm hosts, if these are given.
std::string names_of(const Hosts& hosts, const Calm& calm = {}) {
    const std::uint64_t count = hosts.size() + calm.hosts;
    std::multiset<std::string_view> sorted(calm.first_names.begin(), calm.first_names.end());
    for (const HostView* host : hosts) sorted.insert(host->name);
    std::vector<std::string_view> names(sorted.begin(), sorted.end());
    names.resize(std::min(names.size(), kNamedHosts));
    const std::string more =
        count > kNamedHosts ? fmt::format(" and {} more", count - kNamedHosts) : "";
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
        const bool are_stopped = std::ranges::all_of(group, [](const HostView* host) {
            return host->presence == service::Presence::stopped || host->is_expected_back;
        });
        ProblemView problem{
            .id = "member:" + first.name,
            .kind = ProblemKind::member_dead,
            .text = first.name + (are_stopped ? " has not returned" : " is dead"),
            .cure = "look at that machine and its daemon; see what happened: grapevine history " +
                    shell_word(first.name),
            .zone = all_have(first.zone, &HostView::zone) ? first.zone : ""};
        if (!all_have(first.name, &HostView::name)) {
            problem.text =
                fmt::format("{} hosts {}: {}", group.size(),
                            are_stopped ? "have not returned" : "are dead", names_of(group));
            problem.cure =
                "look at what they share; give hosts that come and go the setting ephemeral; see "
                "what happened: grapevine history --kind member";
        }
        problems.push_back(with_silent(std::move(problem), group, tallies));
    }
}

/// `refusal`: why the members refuse this host; or null.
ProblemView isolation_of(const std::string& own_name, const Hosts& others, const Calm& calm,
                         const control::Condition* refusal, const Tallies& tallies) {
    ProblemView problem =
        with_silent({.id = "isolated",
                     .kind = ProblemKind::isolated,
                     .severity = Severity::error,
                     .text = own_name + " reaches no other member",
                     .reason = names_of(others, calm) + " do not answer",
                     .cure = "look at the network of this host first, then at the others; test the "
                             "links: grapevine reachability"},
                    others, tallies);
    // It began with the last death. While members are left, Incidents dates it.
    if (calm.hosts == 0 && std::ranges::all_of(others, &HostView::has_failed)) {
        for (const HostView* host : others)
            problem.since_ms = std::max(problem.since_ms, host->since_ms);
    }
    if (refusal == nullptr) return problem;
    problem.text = own_name + " is refused by the members";
    problem.reason = "they do not answer this host, so it cannot tell which of them run";
    problem.cure = refusal->cure;
    problem.is_dismissable = false;
    return problem;
}

void add_member_problems(const Overview& overview, const Tallies& tallies,
                         std::vector<ProblemView>& problems) {
    Hosts others;
    std::map<std::string, Hosts> zones;
    std::string own_name = "this host";
    const control::Condition* refusal = nullptr;
    for (const HostView& host : overview.hosts) {
        if (!host.is_present() && !host.has_failed()) continue;
        zones[host.zone].push_back(&host);
        if (host.id == overview.self) own_name = host.name;
        if (host.id != overview.self) others.push_back(&host);
        for (const control::Condition& each : host.bulletin.conditions) {
            if (host.id == overview.self && each.kind == control::ConditionKind::not_admitted)
                refusal = &each;
        }
    }
    // In a large or overloaded group, a host that is cut off still has the others as members.
    const bool is_unanswered =
        overview.is_cut_off &&
        (overview.calm.hosts > 0 || std::ranges::any_of(others, &HostView::is_present));
    // Members do not answer a host that they refuse, so their silence says nothing about them.
    if (is_unanswered || (overview.calm.hosts == 0 && is_cut_off(others)) ||
        (refusal != nullptr && std::ranges::any_of(others, &HostView::has_failed))) {
        problems.push_back(isolation_of(own_name, others, overview.calm, refusal, tallies));
        return;
    }
    Hosts failed;
    for (const auto& [zone, hosts] : zones) {
        if (!zone.empty() && !overview.calm.zones.contains(zone) && is_cut_off(hosts)) {
            problems.push_back(
                with_silent({.id = "zone:" + zone,
                             .kind = ProblemKind::zone_unreachable,
                             .severity = Severity::error,
                             .text = fmt::format("zone {} is unreachable", zone),
                             .reason = "none of its members answers: " + names_of(hosts),
                             .cure = "look at the link to that zone, and whether its hosts run; "
                                     "test the links: grapevine reachability",
                             .zone = zone},
                            hosts, tallies));
            continue;
        }
        std::ranges::copy_if(hosts, std::back_inserter(failed), &HostView::has_failed);
    }
    // These take no part in the above, because a planned stop is no sign of a partition.
    for (const HostView& host : overview.hosts) {
        if (host.is_overdue(overview.now_ms) && !host.is_replaced) failed.push_back(&host);
    }
    add_failed(std::move(failed), tallies, problems);
}

// -- Instances --

ProblemView instance_problem(InstanceState state, const Tally& tally,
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
        problem.cure = fmt::format(
            "read its log and start it again; see how it ended: grapevine service show {}; if it "
            "is not needed: grapevine dismiss {}",
            shell_word(name), shell_word(problem.id));
        // An expected service would still be down after the dismissal.
        if (tally.serving() == 0 && (tally.needs > 0 || tally.is_lost))
            problem.cure += " && grapevine retire --service " + shell_word(name);
        problem.is_dismissable = true;
    } else if (state == InstanceState::flapping) {
        problem.kind = ProblemKind::service_flapping;
        problem.text = fmt::format("{} is flapping on {}", name, where);
        problem.cure =
            "it is only a last resort until it has worked for a while; see why it fails: "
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

std::string overdue_hosts(const std::string& name, const Overview& overview) {
    Hosts off;
    for (const HostView& host : overview.hosts) {
        if (host.is_overdue(overview.now_ms) &&
            (std::ranges::count(host.instances, name, &InstanceView::service) > 0 ||
             std::ranges::count(host.bulletin.windows, name, &service::MaintenanceWindow::service) >
                 0))
            off.push_back(&host);
    }
    return off.empty() ? "" : "; it ran on hosts that have not returned: " + names_of(off);
}

std::string why_missing(const Tally& tally) {
    if (tally.overrun) {
        return "its maintenance should be over" +
               (tally.overrun->empty() ? "" : ": " + *tally.overrun);
    }
    if (tally.drained > 0) {
        return fmt::format("{} of its instances {} drained", tally.drained,
                           tally.drained == 1 ? "is" : "are");
    }
    if (tally.standby > 0) return "the others are standbys, because their role check fails";
    if (tally.is_lost) return "its last instance expired, or went with its host";
    if (tally.available > 0) return "the others were stopped or never started";
    return tally.starting > 0 ? "its instances are still starting" : "no instance runs";
}

ProblemView shortage_of(const Tally& tally, const Overview& overview) {
    const bool is_only_asked_for = !tally.has_outage() && !tally.is_short();
    const std::string demand = is_only_asked_for ? "programs ask for it"
                               : tally.needs > 0 ? fmt::format("it needs {}", tally.needs)
                                                 : "nobody has ended it";
    return {.id = "short:" + tally.name,
            .kind = ProblemKind::service_short,
            .severity = severity_of_lack(tally),
            .text = supply_text(tally),
            .reason = fmt::format("{}, and {}{}{}", demand, why_missing(tally),
                                  ephemeral_losses(tally.name, overview),
                                  overdue_hosts(tally.name, overview)),
            .cure = fmt::format(
                "see what happened: grapevine history {}; {}; {}", shell_word(tally.name),
                tally.drained > 0 || tally.overrun ? "restore or start instances"
                : tally.standby > 0                ? "promote a standby"
                                                   : "start more instances",
                tally.available > 0
                    ? "or register it with lower needs"
                    : "if it is not needed: grapevine retire --service " + shell_word(tally.name)),
            .service = tally.name,
            .rests_on_testimony = is_only_asked_for};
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
        if (lacks_instances(tally) && tally.broken() == 0) add(shortage_of(tally, overview));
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

// -- Callers --

bool concerns(const ProblemView& problem, const std::string& service) {
    return problem.service == service ||
           std::ranges::count(problem.consequences, service, &Consequence::service) > 0;
}

ProblemView unserved_problem(const Tally& tally) {
    using Cause = service::Testimony::Cause;
    const Witness& first = tally.witnesses.front();
    const std::string show = "grapevine service show " + shell_word(tally.name);
    ProblemView problem{.id = "unserved:" + tally.name,
                        .kind = ProblemKind::service_unserved,
                        .severity = severity_of_lack(tally),
                        .text = witness_text(first),
                        .service = tally.name,
                        .rests_on_testimony = true};
    const std::string if_gone = fmt::format(
        "see its instances: {}; if it is no longer used, run on {}: grapevine dismiss {}", show,
        first.host, shell_word(problem.id));
    if (first.testimony.cause == Cause::outdated_file) {
        problem.reason = "the renderer has ended, keeps an old list, or cannot reload its program";
        problem.cure = "start or repair the renderer; " + if_gone;
    } else if (first.testimony.cause == Cause::unreachable) {
        problem.reason = "other hosts hear its instances, and that host gets no answer from them";
        problem.cure = fmt::format("look at firewalls and routes; run on {}: {}", first.host, show);
    } else {
        problem.reason = "it has instances, and none of those that fit the lookup is available";
        problem.cure = "give a working instance that tag or zone; " + if_gone;
    }
    for (const Witness& each : tally.witnesses) {
        problem.details.push_back({each.host, control::id_text(each.host_id), "", problem.reason,
                                   each.testimony.since_ms});
    }
    return problem;
}

/// Of the services that have instances that serve. A broken one explains a lookup that gets none.
void add_testimony(const Tallies& tallies, std::vector<ProblemView>& problems) {
    for (const auto& [name, tally] : tallies) {
        if (tally.witnesses.empty() || tally.serving() == 0) continue;
        ProblemView problem = unserved_problem(tally);
        const auto cause = std::ranges::find_if(
            problems, [&tally](const ProblemView& each) { return concerns(each, tally.name); });
        if (cause == problems.end() ||
            tally.witnesses.front().testimony.cause != service::Testimony::Cause::no_instance) {
            problems.push_back(std::move(problem));
            continue;
        }
        cause->consequences.push_back({problem.text, problem.severity, name});
        cause->absorbed.push_back(problem.id);
        cause->results.push_back(problem.id);
    }
}

// -- Conditions and drains --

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
            result->text = fmt::format(
                "{} is still used on {}: callers there get instances that run on a silent host",
                condition->subject, where_of(result->details));
        }
        cause->results.push_back(id);
        absorb(*cause, std::move(*result));
        problems.erase(result);
    }
}

/// A port that callers cannot reach probably explains why they testify, or why a check of it fails.
/// So their page names it, and it gets no warning of its own.
void absorb_port_troubles(const Overview& overview, std::vector<ProblemView>& problems) {
    std::map<std::string, std::pair<std::string, const control::Condition*>> troubles;
    for (const HostView& host : overview.hosts) {
        if (!host.is_present()) continue;
        for (const control::Condition& each : host.bulletin.conditions) {
            if (std::string name = unreachable_service(host, each); !name.empty())
                troubles.try_emplace(id_of(each), std::move(name), &each);
        }
    }
    std::set<std::string> explained;
    for (const auto& [id, about] : troubles) {
        const auto outage = std::ranges::find_if(problems, [&about](const ProblemView& each) {
            const auto& [name, condition] = about;
            if (each.service != name) return false;
            if (each.kind == ProblemKind::service_unserved) return true;
            return each.kind == ProblemKind::service_failing &&
                   condition->kind == control::ConditionKind::service_on_loopback &&
                   std::ranges::count(each.details, condition->subject, &ProblemDetail::instance) >
                       0;
        });
        const auto trouble = std::ranges::find(problems, id, &ProblemView::id);
        if (outage == problems.end() || trouble == problems.end()) continue;
        if (explained.insert(outage->id).second) {
            outage->reason += "; " + trouble->reason;
            if (about.second->kind == control::ConditionKind::service_on_loopback)
                outage->cure = trouble->cure + "; " + outage->cure;
        }
        absorb(*outage, std::move(*trouble));
        problems.erase(trouble);
    }
}

/// The conditions that put the jobs of a group at risk become one problem, if any host reports one
/// of them as an error. Hosts can differ on whether the group's first hour is over.
void merge_group_risks(const Overview& overview, std::vector<ProblemView>& problems) {
    using enum control::ConditionKind;
    constexpr std::array kCauseFirst = {group_without_workers, group_job_failing, group_dropping,
                                        group_backlog};
    std::map<std::string, std::set<control::ConditionKind>> groups;
    for (const HostView& host : overview.hosts) {
        if (!host.is_present()) continue;
        for (const control::Condition& each : host.bulletin.conditions) {
            if (each.severity == Severity::error && std::ranges::count(kCauseFirst, each.kind) > 0)
                groups[each.subject].insert(each.kind);
        }
    }
    for (const auto& [group, errors] : groups) {
        ProblemView risk;
        for (const control::ConditionKind kind : kCauseFirst) {
            // A few parked jobs are no symptom of the others.
            if (kind == group_job_failing && !errors.contains(kind)) continue;
            const std::string id = id_of({kind, {.item = group}, "", ""});
            const auto symptom = std::ranges::find(problems, id, &ProblemView::id);
            if (symptom == problems.end()) continue;
            if (risk.id.empty()) {
                risk = std::move(*symptom);
            } else {
                absorb(risk, std::move(*symptom));
            }
            problems.erase(symptom);
        }
        risk.severity = Severity::error;
        risk.group_at_risk = group;
        problems.push_back(std::move(risk));
    }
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

std::vector<control::DrainView> drains_of(const Overview& overview) {
    std::vector<control::DrainView> drains;
    for (const HostView& host : overview.hosts) {
        const bool is_off_for_maintenance =
            host.is_expected_back && !host.is_overdue(overview.now_ms);
        if (!host.is_present() && !is_off_for_maintenance) continue;
        const std::string id = control::id_text(host.id);
        if (const auto& drain = host.bulletin.drain) {
            const auto& windows = host.bulletin.windows;
            // An instance can also have an end of its own, and then has a note.
            const auto covered = std::ranges::find(host.instances, false, &InstanceView::has_note);
            const std::int64_t until_ms = covered != host.instances.end()
                                              ? covered->maintenance_until_ms
                                              : (windows.empty() ? 0 : windows.back().until_ms);
            drains.push_back({host.name, id, "", "", drain->reason, drain->since_ms, until_ms});
        }
        for (const InstanceView& each : host.instances) {
            if (each.state == InstanceState::drained && each.has_note)
                drains.push_back({host.name, id, each.service, each.id, each.reason, each.since_ms,
                                  each.maintenance_until_ms});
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
    if (host.has_failed() || host.is_overdue(now_ms)) {
        if (is_isolated && host.has_failed()) dismissed.ids.emplace_back("isolated");
        const bool is_in_partition =
            host.has_failed() && (is_isolated || is_named("zone", host.zone));
        if (is_in_partition || is_named("member", host.name)) {
            dismissed.dismissals.push_back({host.id, "", now_ms});
            dismissed.has_hosts = true;
        }
    }
    for (const InstanceView& instance : host.instances) {
        if (instance.state != InstanceState::crashed || !is_named("crashed", instance.service))
            continue;
        dismissed.dismissals.push_back({host.id, instance.id, instance.since_ms});
        dismissed.services.push_back(instance.service);
    }
}

}  // namespace

void absorb(ProblemView& cause, ProblemView other) {
    cause.rests_on_testimony = cause.rests_on_testimony && other.rests_on_testimony;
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
             other.kind == ProblemKind::service_short || other.kind == ProblemKind::service_unserved
                 ? other.severity
                 : Severity::warning,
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

control::StatusView find_problems(const Overview& overview, const Tallies& tallies,
                                  const LastChange& last_change) {
    control::StatusView view;
    view.members = overview.calm.hosts;
    std::set<std::string_view> zones(overview.calm.zones.begin(), overview.calm.zones.end());
    zones.erase("");
    for (const HostView& host : overview.hosts) {
        view.members += host.is_present() ? 1 : 0;
        view.members_dead += host.has_failed() ? 1 : 0;
        if (!host.zone.empty() && (host.is_present() || host.has_failed())) zones.insert(host.zone);
    }
    view.zones = zones.size();
    add_member_problems(overview, tallies, view.problems);
    add_conditions(overview, view.problems);
    add_service_problems(overview, tallies, view.problems);
    add_testimony(tallies, view.problems);
    for (ProblemView& problem : view.problems) complete(problem);
    absorb_results(overview, last_change, view.problems);
    absorb_port_troubles(overview, view.problems);
    merge_group_risks(overview, view.problems);
    view.drains = drains_of(overview);
    view.services.reserve(tallies.size());
    for (const auto& [name, tally] : tallies) {
        if (tally.total() > 0 || tally.needs > 0 || tally.verdict == ServiceVerdict::down)
            view.services.push_back(tally);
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
    for (const HostView& host : overview.hosts) {
        if (host.id != overview.self) continue;
        const auto withdraw = [&](const std::string& service) {
            dismissed.ids.push_back(wanted);
            dismissed.unserved.push_back(service);
            dismissed.services.push_back(service);
        };
        for (const service::Testimony& each : host.bulletin.testimonies) {
            if (wanted == "unserved:" + each.service) withdraw(each.service);
        }
        for (const control::Condition& each : host.bulletin.conditions) {
            if (each.kind == control::ConditionKind::renderer_behind && wanted == id_of(each))
                withdraw(each.subject);
        }
    }
    std::ranges::sort(dismissed.ids);
    dismissed.ids.erase(std::ranges::unique(dismissed.ids).begin(), dismissed.ids.end());
    if (dismissed.dismissals.size() > kDismissalsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("it has {} members or instances, and one host can dismiss {}",
                                  dismissed.dismissals.size(), kDismissalsMax),
                      "use 'grapevine retire' with a pattern", "problem");
    }
    if (!dismissed.ids.empty()) return dismissed;
    if (is_listed && (listed->kind == ProblemKind::service_unserved ||
                      listed->condition == rule_of(control::ConditionKind::renderer_behind).name)) {
        return refuse(
            Refusal::Code::conflict,
            fmt::format("'{}' is dismissed by its id, on the host that reports it", listed->id),
            fmt::format("run on {}: grapevine dismiss {}", listed->details.front().host,
                        shell_word(listed->id)),
            "problem");
    }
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
