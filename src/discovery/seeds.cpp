#include "discovery/seeds.hpp"

#include <algorithm>

#include "base/limits.hpp"

namespace grapevine::discovery {
Seeds::Seeds(std::vector<std::string> seeds, std::vector<Endpoint> cached, IsMember is_member,
             std::uint64_t random_seed, IsMember is_self)
    : cached_(std::move(cached)),
      is_member_(std::move(is_member)),
      is_self_(std::move(is_self)),
      random_(random_seed) {
    for (std::string& seed : seeds) append(std::move(seed));
}

void Seeds::append(std::string name) {
    const bool is_known =
        std::ranges::any_of(seeds_, [&](const Seed& seed) { return seed.name == name; });
    if (is_known || seeds_.size() == kSeedsMax) return;
    Seed seed;
    if (const auto endpoint = Endpoint::parse(name)) {
        seed.is_numeric = true;
        seed.endpoints = {*endpoint};
        seed.next_lookup = kNever;
        seed.finding = Reaction::silent;
    }
    seed.name = std::move(name);
    seeds_.push_back(std::move(seed));
}

void Seeds::add(Instant now, const std::vector<std::string>& seeds) {
    for (const std::string& seed : seeds) append(seed);
    for (Seed& seed : seeds_) {
        if (std::ranges::find(seeds, seed.name) == seeds.end()) continue;
        seed.is_listed = false;
        seed.urgent_until = now + kUrgentFor;
        seed.next_lookup = now;
        seed.finding = seed.endpoints.empty() ? Reaction::resolving : Reaction::silent;
        for (const Endpoint& endpoint : seed.endpoints) outbox_.push(Contact{endpoint});
    }
    pause_ = kRetryFirst;
    next_turn_ = now;
}

void Seeds::replace_listed(Instant now, const std::vector<std::string>& seeds) {
    std::erase_if(seeds_, [&](const Seed& seed) {
        return seed.is_listed && std::ranges::find(seeds, seed.name) == seeds.end();
    });
    const std::size_t kept = seeds_.size();
    for (const std::string& seed : seeds) append(seed);
    if (seeds_.size() == kept) return;
    for (std::size_t index = kept; index < seeds_.size(); ++index) seeds_[index].is_listed = true;
    pause_ = kRetryFirst;
    next_turn_ = now;
}

void Seeds::resolved(Instant now, const std::string& name, const std::vector<Endpoint>& endpoints) {
    for (Seed& seed : seeds_) {
        if (seed.name != name) continue;
        if (seed.endpoints.empty())
            seed.finding = endpoints.empty() ? Reaction::unknown_name : Reaction::silent;
        seed.is_unresolved = endpoints.empty();
        if (endpoints.empty()) continue;
        seed.endpoints = endpoints;
        // The last attempt did not have these addresses.
        if (company_ == Company::none || now < seed.urgent_until)
            next_turn_ = std::min(next_turn_, now);
    }
}

void Seeds::company(Instant now, Company company) {
    if (company == company_) return;
    company_ = company;
    pause_ = kRetryFirst;
    const bool is_alone = company_ == Company::none;
    next_turn_ = now + (is_alone || has_urgent(now) ? kRetryFirst : kRejoinInterval);
    for (Seed& seed : seeds_) {
        if (is_alone && seed.has_answered()) seed.finding = Reaction::silent;
    }
}

bool Seeds::has_urgent(Instant now) const {
    return std::ranges::any_of(seeds_, [now](const Seed& seed) { return now < seed.urgent_until; });
}

void Seeds::retry(Instant now) {
    for (Seed& seed : seeds_) seed.next_lookup = now;
    pause_ = kRetryFirst;
    next_turn_ = now;
}

void Seeds::note(Instant now, const Endpoint& endpoint, Finding finding) {
    // A link-local seed without a scope is tried on every interface.
    const auto is_meant = [&](const Endpoint& own) {
        return own.ip == endpoint.ip && own.port == endpoint.port;
    };
    for (Seed& seed : seeds_) {
        if (seed.has_answered() || std::ranges::none_of(seed.endpoints, is_meant)) continue;
        // Of a name with addresses of both families, the one that we can use explains more.
        if (finding == Finding(Obstacle::other_family) &&
            std::ranges::any_of(seed.endpoints, &Endpoint::is_v4))
            continue;
        seed.finding = finding;
        seed.found_at = now;
        if (seed.has_answered()) seed.urgent_until = {};
    }
}

std::vector<Seeds::Report> Seeds::reports(Instant now) const {
    std::vector<Report> reports;
    for (const Seed& seed : seeds_) {
        const bool is_current =
            seed.has_answered() || seed.endpoints.empty() || now - seed.found_at <= kObstacleLife;
        reports.push_back({seed.name, seed.endpoints, is_current ? seed.finding : Reaction::silent,
                           seed.is_unresolved});
        // A seed that is a member already is not contacted.
        if (company_ == Company::some && !seed.has_answered() &&
            std::ranges::any_of(seed.endpoints, is_member_)) {
            reports.back().finding = Reaction::answered;
        }
    }
    return reports;
}

void Seeds::advance(Instant now) {
    if (now >= next_turn_) turn(now);
}

void Seeds::turn(Instant now) {
    const bool is_alone = company_ == Company::none;
    for (Seed& seed : seeds_) {
        if (seed.is_numeric || now < seed.next_lookup) continue;
        // A name that lists all hosts, such as a headless Service, can have only our own address
        // or those of ended pods at first. The name of one host that may be up rarely changes.
        const bool names_other_host = seed.endpoints.size() == 1 && !is_self_(seed.endpoints[0]) &&
                                      !std::holds_alternative<Obstacle>(seed.finding);
        seed.next_lookup = now + (is_alone && !names_other_host ? pause_ : kResolveInterval);
        outbox_.push(Resolve{seed.name});
    }

    const bool is_urgent = !is_alone && has_urgent(now);
    std::vector<Endpoint> candidates;
    for (const Seed& seed : seeds_) {
        if (is_urgent && now >= seed.urgent_until) continue;
        candidates.insert(candidates.end(), seed.endpoints.begin(), seed.endpoints.end());
    }
    if (is_alone) candidates.insert(candidates.end(), cached_.begin(), cached_.end());
    if (!is_urgent) std::erase_if(candidates, is_member_);
    const std::size_t most = is_alone || is_urgent ? kContactsPerTurnMax : 1;
    for (std::size_t count = 0; count < std::min(candidates.size(), most); ++count) {
        outbox_.push(Contact{candidates[position_++ % candidates.size()]});
    }

    const double stretch = 0.75 + random_.unit() / 2;
    const Duration pause = is_alone || is_urgent ? pause_ : kRejoinInterval;
    next_turn_ = now + std::chrono::duration_cast<Duration>(pause * stretch);
    pause_ = std::min(pause_ * 2, kRetryMax);
}

Instant Seeds::deadline() const {
    const bool has_anybody = !seeds_.empty() || !cached_.empty();
    return has_anybody ? next_turn_ : kNever;
}

std::vector<std::string> Seeds::names() const {
    std::vector<std::string> names;
    for (const Seed& seed : seeds_) names.push_back(seed.name);
    return names;
}

}  // namespace grapevine::discovery
