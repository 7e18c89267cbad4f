#include "overlay/join_watch.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
#include <utility>

#include "control/clients.hpp"
#include "overlay/admin/decisions.hpp"
#include "overlay/admission/reports.hpp"
#include "overlay/map_conditions.hpp"
#include "overlay/services.hpp"
#include "overlay/twins/conditions.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {
namespace {

using control::SeedReport;
using discovery::Seeds;

SeedReport seed_report(const Seeds::Report& seed, std::string result, std::string_view text,
                       std::string cure) {
    return {seed.name, std::move(result), fmt::format("{} {}", seed.name, text), std::move(cure)};
}

SeedReport explain_seed(const Seeds::Report& seed, Seeds::Reaction reaction) {
    using enum Seeds::Reaction;
    switch (reaction) {
        case answered:
            return seed_report(seed, "answered", "has answered", "");
        case resolving:
            return seed_report(seed, "resolving",
                               "has a host name for which the name server gives no answer yet",
                               "check the name server in /etc/resolv.conf, or give an address");
        case unknown_name:
            return seed_report(seed, "unknown_name", "has a host name that was not found",
                               "check the spelling and the name server, or give an address");
        case other_version:
            return seed_report(seed, "other_version", "speaks another version of the protocol",
                               "upgrade the older daemon");
        case silent:
            break;
    }
    return seed_report(seed, "silent",
                       "does not answer: it has another key or overlay name, a firewall drops UDP, "
                       "or the host is down",
                       "run `grapevine info` on that host: it reports join_refused if key or name "
                       "differ; if not, allow UDP on this port in both directions");
}

SeedReport explain_seed(const Seeds::Report& seed, Obstacle obstacle) {
    constexpr std::uint16_t kApiPort = 9470;
    switch (obstacle) {
        case Obstacle::host_unreachable:
            return seed_report(seed, "unreachable",
                               "is unreachable: no host answers at this address",
                               "check the address, and that the host is up");
        case Obstacle::prohibited:
            return seed_report(seed, "prohibited",
                               "is blocked by a firewall on the way or on that host",
                               "allow UDP on this port");
        case Obstacle::blocked_here:
            return seed_report(seed, "prohibited", "is blocked by the firewall of this host",
                               "allow outgoing UDP to this port");
        case Obstacle::no_route:
            return seed_report(seed, "unreachable", "is unreachable: this host has no route to it",
                               "check the address, and `ip route` on this host");
        case Obstacle::other_family:
            return seed_report(seed, "unreachable",
                               "is an IPv6 address, and this overlay is bound to IPv4",
                               "bind to [::], which takes both families");
        case Obstacle::port_closed:
            break;
    }
    if (seed.endpoints.front().port == kApiPort) {
        return seed_report(seed, "port_closed",
                           "names the port of the HTTP API, where no overlay listens",
                           "use the port of the overlay, by default 9471");
    }
    return seed_report(
        seed, "port_closed", "is closed: nothing listens on this UDP port",
        "start the daemon there; `grapevine overlay list` on that host shows its address");
}

std::optional<control::Condition> find_alone(Instant now, const Overlay& overlay,
                                             const Endpoint& bound) {
    constexpr std::size_t kNamedMax = 4;  // The view of the overlay lists all seeds.
    std::vector<std::string> texts;
    std::vector<std::string> cures;
    std::vector<SeedReport> reports = seed_reports(now, overlay, bound);
    // All hosts may have the same list, so this daemon is in it by mistake only if no other is.
    const auto is_self = [](const SeedReport& report) { return report.result == "self"; };
    // For an ephemeral host it is no mistake: its group has one replica.
    if (overlay.settings().jobs.is_ephemeral || !std::ranges::all_of(reports, is_self))
        std::erase_if(reports, is_self);
    for (const SeedReport& report : reports) {
        if (texts.size() == kNamedMax) break;
        texts.push_back(report.text);
        if (!report.cure.empty() && !contains(cures, report.cure)) cures.push_back(report.cure);
    }
    if (!overlay.settings().groups.empty()) {
        const bool has_others = overlay.counters().announcements_foreign > 0;
        texts.emplace_back(
            has_others ? "the hosts that announce themselves have another key or overlay name"
                       : "no other host announces itself by multicast");
        cures.emplace_back(
            "start another host with the same key and overlay name, on a network that passes "
            "multicast");
    }
    if (texts.empty()) return std::nullopt;  // An overlay's first daemon has no seeds.
    if (cures.empty()) cures.emplace_back("check that the network passes datagrams of 1,200 bytes");
    return control::Condition{
        control::ConditionKind::alone,
        {overlay.settings().name},
        fmt::format("no other member is in reach: {}", fmt::join(texts, "; ")),
        fmt::format("{}", fmt::join(cures, "; "))};
}

control::Condition join_refused(const std::string& name, const Overlay::RefusedHello& hello) {
    const std::string reason = hello.unknown_key
                                   ? fmt::format("key {}, which this daemon does not have",
                                                 unsigned{hello.unknown_key->value()})
                                   : "another key, overlay name or cipher";
    return {control::ConditionKind::join_refused,
            {name},
            fmt::format("{} tries to join with {}", to_string(hello.from), reason),
            "if that host belongs here, give it a new invitation: grapevine invite"};
}

/// Without it, a member that runs again would be shown as one that does not answer.
void add_flapping(Instant now, const Overlay& overlay, std::vector<control::Condition>& present) {
    const protocol::Membership& membership = overlay.node().membership();
    membership.for_each([&](const protocol::Member& member) {
        if (member.status != wire::Status::dead ||
            !membership.is_held_dead(now, member.record->member))
            return;
        const std::string& name = member.record->name;
        present.push_back({control::ConditionKind::member_flapping,
                           {overlay.settings().name, name},
                           fmt::format("'{}' has died several times within five minutes, so its "
                                       "return is believed only up to a minute after its death",
                                       name),
                           "check its link and its load; a restart of its daemon ends the wait"});
    });
}

void add_flood(Instant now, const Overlay& overlay, std::vector<control::Condition>& present) {
    auto flood = overlay.node().bus().events().flood(now);
    if (!flood) flood = overlay.node().bus().channels().flood(now);
    if (!flood) return;
    const MemberId publisher = flood->stream.publisher;
    const protocol::Member* const member = overlay.node().membership().find(publisher);
    present.push_back(
        {control::ConditionKind::events_flooding,
         {overlay.settings().name},
         fmt::format("'{}' publishes so much that its events are kept for seconds only",
                     member != nullptr ? member->record->name : control::id_text(publisher)),
         "publish less on that host, or raise retention_bytes"});
}

void add_hold_up(Instant now, const Overlay& overlay, std::vector<control::Condition>& present) {
    const protocol::Member* const member =
        overlay.node().membership().find(overlay.node().bus().events().held_up_by(now));
    if (member == nullptr) return;
    present.push_back(
        {control::ConditionKind::events_held_up,
         {overlay.settings().name},
         fmt::format("publishers on this host wait for '{}', which gets events more slowly",
                     member->record->name),
         "check its link and its load; if it needs no such events, name their topics in "
         "subscriber_topics, which gives up their replay"});
}

bool is_this_host(const Settings& settings, const Endpoint& endpoint) {
    return endpoint.is_loopback() || endpoint.is_unspecified() ||
           std::ranges::any_of(settings.subnets,
                               [&](const Subnet& own) { return own.address.ip == endpoint.ip; });
}

bool is_this_member(const Settings& settings, const Endpoint& bound, const Endpoint& endpoint) {
    return endpoint == bound || contains(settings.addresses, endpoint) ||
           (bound.is_unspecified() && endpoint.port == bound.port &&
            is_this_host(settings, endpoint));
}

bool may_be_other_host(const Settings& settings, const Endpoint& bound, const Seeds::Report& seed) {
    const auto is_own = [&](const Endpoint& endpoint) {
        return is_this_member(settings, bound, endpoint);
    };
    if (std::ranges::none_of(seed.endpoints, is_own)) return true;
    // A name can list several hosts. But a host's own name may also have addresses that its daemon
    // does not use.
    return std::ranges::any_of(seed.endpoints, [&](const Endpoint& each) {
        return !is_own(each) && !each.is_loopback() && (each.is_v4() || !bound.is_v4());
    });
}

}  // namespace

bool may_miss_seeds(Instant now, const Overlay& overlay, const Endpoint& bound) {
    return std::ranges::any_of(overlay.seeds().reports(now), [&](const Seeds::Report& seed) {
        return may_be_other_host(overlay.settings(), bound, seed);
    });
}

bool may_be_first(Instant now, const Overlay& overlay, const Endpoint& bound) {
    const std::vector<Seeds::Report> seeds = overlay.seeds().reports(now);
    if (seeds.empty()) return true;
    if (overlay.node().membership().peer_count() > 0 || overlay.settings().ticket) return false;
    return std::ranges::any_of(seeds, [&](const Seeds::Report& seed) {
        return std::ranges::any_of(seed.endpoints, [&](const Endpoint& endpoint) {
            return is_this_member(overlay.settings(), bound, endpoint);
        });
    });
}

std::vector<SeedReport> seed_reports(Instant now, const Overlay& overlay, const Endpoint& bound) {
    const Settings& settings = overlay.settings();
    const auto is_here = [&](const Endpoint& endpoint) { return is_this_host(settings, endpoint); };
    const auto is_self = [&](const Endpoint& endpoint) {
        return is_this_member(settings, bound, endpoint);
    };
    std::vector<SeedReport> reports;
    for (const Seeds::Report& seed : overlay.seeds().reports(now)) {
        reports.push_back(
            std::visit([&](auto finding) { return explain_seed(seed, finding); }, seed.finding));
        if (seed.endpoints.empty()) continue;
        if (std::ranges::all_of(seed.endpoints, is_self)) {
            reports.back() =
                seed_report(seed, "self", "is this daemon itself",
                            "give the address of another host; if this is from an invitation, the "
                            "inviting daemon must not be bound to loopback");
        } else if (bound.is_loopback() && std::ranges::none_of(seed.endpoints, is_here)) {
            reports.back() = seed_report(
                seed, "unreachable", "is on another host, and this overlay is bound to loopback",
                "bind to 0.0.0.0");
        }
    }
    return reports;
}

// The first member stays joined. Otherwise it would fail its probe whenever the name of its seeds
// lists a second host whose daemon has not started yet.
void OverlayWatch::add_never_joined(Instant now, const Overlay& overlay, const Endpoint& bound,
                                    std::vector<control::Condition>& present) {
    has_joined_ =
        has_joined_ || overlay.seeds().has_cache() || overlay.node().membership().peer_count() > 0;
    if (has_joined_ || overlay.seeds().names().empty()) return;
    has_joined_ = !may_miss_seeds(now, overlay, bound);
    // A headless Service has no name until it has a pod, so an unknown name lists no other host.
    // The name may appear later with other hosts, so this member does not count as joined.
    const auto is_other = [&](const Seeds::Report& seed) {
        return !seed.is_unresolved && may_be_other_host(overlay.settings(), bound, seed);
    };
    if (std::ranges::none_of(overlay.seeds().reports(now), is_other)) return;
    present.push_back(
        {control::ConditionKind::never_joined,
         {overlay.settings().name},
         "this daemon has never met another member, so its programs hear nobody else",
         "compare its key with that of the others, which a rotation may have changed"});
}

void OverlayWatch::add_loss(Instant now, const Overlay& overlay,
                            std::vector<control::Condition>& present) const {
    const auto& loss = overlay.last_loss();
    if (!loss || loss->at < started_at_ + kRefillTime ||
        now >= loss->at + control::kLossWarningTime)
        return;
    const protocol::Member* const member = overlay.node().membership().find(loss->publisher);
    present.push_back(
        {control::ConditionKind::events_lost,
         {overlay.settings().name},
         fmt::format("this host has lost events of '{}', which no member could send any more",
                     member != nullptr ? member->record->name : control::id_text(loss->publisher)),
         "check the link and the load of that host, or raise retention_bytes and retention_age. "
         "This ends seven minutes after the last loss"});
}

std::optional<std::vector<control::Condition>> OverlayWatch::look(Instant now,
                                                                  const Overlay& overlay,
                                                                  const Endpoint& bound) {
    if (now < next_look_) return std::nullopt;
    next_look_ = now + std::chrono::seconds(1);
    if (overlay.node().membership().peer_count() > 0) had_company_at_ = now;
    std::vector<control::Condition> present = clock_conditions(overlay, now);
    const std::uint64_t dropped = overlay.node().state().counters().dropped_full;
    if (std::exchange(dropped_cells_, dropped) != dropped) map_full_until_ = now + kRefusalLife;
    if (now < map_full_until_) {
        present.push_back({control::ConditionKind::map_full,
                           {overlay.settings().name},
                           "the key-value store is full, so changes of other hosts are dropped",
                           "delete keys, or wipe a prefix: grapevine wipe"});
    }
    std::ranges::move(map_conditions(overlay.settings().name, overlay.node().state()),
                      std::back_inserter(present));
    if (overlay.node().state().repairs().is_stuck(now)) {
        present.push_back(
            {control::ConditionKind::map_behind,
             {overlay.settings().name},
             "services or keys are missing or out of date here, because the answers "
             "that carry them do not arrive",
             "a tunnel or firewall probably drops large datagrams; try: ping -s 1200 HOST"});
    }
    add_flapping(now, overlay, present);
    std::ranges::move(decision_conditions(overlay), std::back_inserter(present));
    if (auto refusal = refusal_condition(now, overlay)) present.push_back(*std::move(refusal));
    auto difference = settings_condition(overlay);
    if (!difference) had_equal_settings_at_ = now;
    if (difference && now - had_equal_settings_at_ >= kDifferencePatience)
        present.push_back(*std::move(difference));
    add_flood(now, overlay, present);
    add_hold_up(now, overlay, present);
    add_loss(now, overlay, present);
    groups_.add_conditions(now, overlay, present);
    std::ranges::move(twin_conditions(now, overlay.settings().name, overlay.twins()),
                      std::back_inserter(present));
    std::ranges::move(admission_conditions(overlay, now), std::back_inserter(present));
    if (now - had_company_at_ >= kAlonePatience && !overlay.gates().introductions().refusal() &&
        overlay.gates().own_refusal() != admission::Reason::evicted) {
        if (auto alone = find_alone(now, overlay, bound)) present.push_back(*std::move(alone));
    }
    add_never_joined(now, overlay, bound, present);
    if (const auto& hello = overlay.refused_hello(); hello && now - hello->at < kRefusalLife) {
        present.push_back(join_refused(overlay.settings().name, *hello));
    }
    if (!std::exchange(had_any_, !present.empty()) && present.empty()) return std::nullopt;
    return present;
}

}  // namespace grapevine::overlay
