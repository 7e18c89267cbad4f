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

/// `all` is sorted by name. Null if it lacks this one.
template <typename Named>
const Named* find_named(const std::vector<Named>& all, const std::string& name) {
    const auto found = std::ranges::lower_bound(all, name, {}, &Named::name);
    return found != all.end() && found->name == name ? &*found : nullptr;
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

/// Only of the services that have an entry or may need one. Thousands of others have neither.
std::map<std::string, Clerk::Evidence> Clerk::collect(const Overview& overview,
                                                      const control::StatusView& view) {
    std::map<std::string, Evidence> all;
    for (const auto& [name, expected] : overview.expected) all.try_emplace(all.end(), name);
    for (const std::string& name : std::exchange(expired_, {})) all[name].is_lost = true;
    for (const Calm::Service& calm : overview.calm.services) {
        if (calm.needs > 0) all.try_emplace(calm.name);
    }
    for (const HostView& host : overview.hosts) {
        for (const InstanceView& instance : host.instances) {
            if (instance.needs > 0 || (host.is_dismissed && host.is_replaced))
                all.try_emplace(instance.service);
        }
    }
    for (auto& [name, evidence] : all) {
        if (const auto* const tally = find_named(view.services, name)) evidence.tally = *tally;
        if (const auto known = known_.find(name); known != known_.end())
            evidence.is_optional = known->second.is_optional;
        const Calm::Service* const calm = find_named(overview.calm.services, name);
        if (calm == nullptr) continue;
        evidence.needs = calm->needs;
        // The newest of all registrations counts only while no instance serves.
        evidence.needs_ms = evidence.registered_ms = calm->needs_ms;
        evidence.is_ours = calm->is_ours;
    }
    for (const HostView& host : overview.hosts) {
        if (host.is_retired) continue;
        for (const InstanceView& instance : host.instances) {
            const auto found = all.find(instance.service);
            if (found == all.end()) continue;
            Evidence& evidence = found->second;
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

void Clerk::note_services(std::int64_t now_ms, const control::StatusView& view) {
    for (const std::string& name : std::exchange(recalled_, {}))
        known_[name] = {.listed_ms = now_ms, .has_served = true};
    // Both are sorted by name, so one pass compares them.
    auto next = known_.begin();
    std::size_t vanished = 0;
    const auto pass_unlisted = [&] {
        next->second.is_absent = true;
        const bool is_forgotten =
            now_ms >= next->second.listed_ms + kReadLifeMs || ++vanished > kVanishedServicesMax;
        next = is_forgotten ? known_.erase(next) : std::next(next);
    };
    for (const control::ServiceTally& tally : view.services) {
        while (next != known_.end() && next->first < tally.name) pass_unlisted();
        const bool is_known = next != known_.end() && next->first == tally.name;
        Known& known = (is_known ? next++ : known_.try_emplace(next, tally.name))->second;
        known.listed_ms = now_ms;
        known.has_served = known.has_served || tally.total() > tally.starting ||
                           tally.verdict == control::ServiceVerdict::down;
        known.is_absent = tally.available == 0;
        if (tally.total() > 0 || tally.is_optional) known.is_optional = tally.is_optional;
    }
    while (next != known_.end()) pass_unlisted();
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
    if (serves && expected.lost_ms != 0) delay = of_instance;
    if (serves || now_ms >= expected.lost_ms + kLostLifeMs) expected.lost_ms = 0;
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
        // A retirement would end the maintenance of a host that is being installed again.
        const bool is_overdue = host.is_overdue(overview.now_ms);
        const bool is_given_up = (is_overdue && host.is_replaced) ||
                                 ((is_overdue || host.has_failed()) && absent_ms >= kPermanentMs);
        const bool has_lapsed = host.is_ephemeral ? absent_ms >= kEphemeralMs : is_given_up;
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
    note_services(overview.now_ms, view);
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
    const std::int64_t rank = static_cast<std::int64_t>(overview.calm.hosts_before_self) +
                              std::ranges::count_if(overview.hosts, [&](const HostView& host) {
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
