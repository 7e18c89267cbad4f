#include "status/clerk.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "control/limits.hpp"

namespace grapevine::status {

namespace {

bool is_dismissed_here(const Overview& overview, const HostView& gone) {
    const auto own = std::ranges::find(overview.hosts, overview.self, &HostView::id);
    return gone.is_dismissed && !gone.is_replaced && own != overview.hosts.end() &&
           std::ranges::count(own->bulletin.dismissals, gone.id, &service::Dismissal::host) > 0;
}

}  // namespace

std::vector<std::string> Clerk::absent() const {
    std::vector<std::string> names;
    for (const auto& [name, known] : known_) {
        if (known.is_absent && known.has_served && !known.is_optional) names.push_back(name);
    }
    return names;
}

// -- Services --

std::map<std::string, Clerk::Evidence> Clerk::collect(const Overview& overview,
                                                      const control::StatusView& view) {
    const std::int64_t now_ms = overview.now_ms;
    std::map<std::string, Evidence> all;
    for (const std::string& name : std::exchange(recalled_, {}))
        known_[name] = {.listed_ms = now_ms, .has_served = true};
    for (const control::ServiceTally& tally : view.services) {
        all[tally.name].tally = tally;
        Known& known = known_[tally.name];
        known.listed_ms = now_ms;
        known.has_served = known.has_served || tally.total() > tally.starting ||
                           tally.verdict == control::ServiceVerdict::down;
        if (tally.total() > 0 || tally.is_optional) known.is_optional = tally.is_optional;
    }
    std::size_t vanished = 0;
    std::erase_if(known_, [&](const auto& each) {
        return !all.contains(each.first) &&
               (now_ms >= each.second.listed_ms + kReadLifeMs || ++vanished > kVanishedServicesMax);
    });
    for (auto& [name, known] : known_) {
        known.is_absent = all[name].tally.available == 0;
        all[name].is_optional = known.is_optional;
    }
    for (const auto& [name, expected] : overview.expected) all.try_emplace(name);
    for (const std::string& name : std::exchange(expired_, {})) all[name].is_lost = true;
    for (const HostView& host : overview.hosts) {
        if (host.is_retired) continue;
        for (const InstanceView& instance : host.instances) {
            Evidence& evidence = all[instance.service];
            evidence.registered_ms = std::max(evidence.registered_ms, instance.registered_ms);
            evidence.is_lost = evidence.is_lost || (host.is_dismissed && host.is_replaced);
            const bool is_higher = std::pair(instance.needs, instance.registered_ms) >
                                   std::pair(evidence.needs, evidence.needs_ms);
            if (!host.is_present() || !is_higher) continue;
            evidence.needs = instance.needs;
            evidence.needs_ms = instance.registered_ms;
            evidence.is_ours = host.id == overview.self;
        }
    }
    return all;
}

Clerk::WriteDelay Clerk::correct(service::ExpectedService& expected, const Evidence& evidence,
                                 std::int64_t now_ms) {
    const bool serves = evidence.tally.available > 0;
    const WriteDelay of_instance = evidence.is_ours ? WriteDelay::none : WriteDelay::turn;
    WriteDelay delay = WriteDelay::late_turn;
    if (expected.retired_ms != 0) {
        const bool is_back = serves || evidence.registered_ms > expected.retired_ms;
        // By then no reader remembers its name.
        const bool is_done =
            evidence.registered_ms == 0 && now_ms >= expected.retired_ms + 2 * kReadLifeMs;
        if (is_back || is_done) expected = {};
        if (!is_back) return delay;
        delay = of_instance;
    }
    if (serves && (expected.lost_ms != 0 || expected.read_ms != 0)) delay = of_instance;
    if (serves || now_ms >= expected.lost_ms + kLostLifeMs) expected.lost_ms = 0;
    if (serves || now_ms >= expected.read_ms + kReadLifeMs) expected.read_ms = 0;
    // Only a new registration lowers the number, and never the loss of an instance.
    const bool is_lowered = evidence.needs > 0 && evidence.needs < expected.needs &&
                            evidence.needs_ms > expected.needs_ms;
    if (evidence.needs > expected.needs || is_lowered) {
        expected.needs = evidence.needs;
        expected.needs_ms = evidence.needs_ms;
        delay = std::min(delay, of_instance);
    }
    if (evidence.is_lost && !serves && expected.lost_ms == 0) {
        expected.lost_ms = now_ms;
        delay = WriteDelay::none;
    }
    // It must be there before the last instance goes, and is no reason to keep the entry.
    const bool is_optional = evidence.is_optional && (expected.needs > 0 || expected.lost_ms != 0);
    if (std::exchange(expected.is_optional, is_optional) != is_optional)
        delay = std::min(delay, of_instance);
    return delay;
}

// -- Hosts --

void Clerk::wish_for_hosts(const Overview& overview, bool has_company, Wishes& wishes) {
    for (const HostView& host : overview.hosts) {
        const service::EntryName name{host.id, service::EntryKind::retirement};
        const std::int64_t absent_ms = overview.now_ms - host.since_ms;
        const bool has_lapsed = host.is_ephemeral ? absent_ms >= kEphemeralMs
                                                  : host.has_failed() && absent_ms >= kPermanentMs;
        if (host.is_retired) continue;
        if (!host.is_present() && (host.is_dismissed || (has_lapsed && has_company))) {
            // Lookups and drains go by the retirement, so a person's dismissal must not wait.
            wishes[name] = {
                encode(service::Retirement{overview.now_ms, !host.is_dismissed}),
                is_dismissed_here(overview, host) ? WriteDelay::none : WriteDelay::turn};
        } else if (host.has_retirement && host.presence != service::Presence::suspect) {
            wishes[name] = {std::nullopt,
                            host.id == overview.self ? WriteDelay::none : WriteDelay::late_turn};
        }
    }
}

// -- Writing --

service::EntryWrites Clerk::follow(const Overview& overview, const control::StatusView& view) {
    const bool is_isolated = view.is_isolated();
    Wishes wishes;
    wish_for_hosts(overview, view.members > 1 && !is_isolated, wishes);
    for (const auto& [name, evidence] : collect(overview, view)) {
        const auto stored = overview.expected.find(name);
        const auto before =
            stored == overview.expected.end() ? service::ExpectedService() : stored->second;
        service::ExpectedService after = before;
        const WriteDelay delay = correct(after, evidence, overview.now_ms);
        // What an isolated host writes would later replace what the others have decided.
        if (after == before || (is_isolated && delay != WriteDelay::none)) continue;
        Wish& wish =
            wishes[{kNobody, service::EntryKind::expectation, name}] = {std::nullopt, delay};
        if (after != service::ExpectedService()) wish.content = encode(after);
    }
    return take_due(overview, std::move(wishes));
}

service::EntryWrites Clerk::take_due(const Overview& overview, Wishes wishes) {
    constexpr std::int64_t kRetryMs = 1000;
    constexpr std::int64_t kWaitMaxMs = 30'000;
    const std::int64_t rank = std::ranges::count_if(overview.hosts, [&](const HostView& host) {
        return host.is_present() && host.id < overview.self;
    });
    // Those beyond the longest wait share as many seconds again.
    const std::int64_t turn_ms = std::min(rank * 1000, kWaitMaxMs + (rank * 1000 % kWaitMaxMs));
    const std::array<std::int64_t, 3> waits_ms = {0, turn_ms, kDoubtMs + turn_ms};
    std::erase_if(waiting_, [&](const auto& each) { return !wishes.contains(each.first); });
    service::EntryWrites writes;
    for (auto& [name, wish] : wishes) {
        std::int64_t& since_ms = waiting_.try_emplace(name, overview.now_ms).first->second;
        if (overview.now_ms < since_ms + waits_ms.at(static_cast<std::size_t>(wish.delay)))
            continue;
        writes.emplace_back(name, std::move(wish.content));
        since_ms = overview.now_ms + kRetryMs;
    }
    return writes;
}

}  // namespace grapevine::status
