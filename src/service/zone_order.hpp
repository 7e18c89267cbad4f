#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "control/limits.hpp"

namespace grapevine::service {

/// Other zones by their distance. Two that are about as far must not take turns, because each turn
/// moves requests: a zone overtakes another when it has been a fifth nearer for kPatience.
class ZoneOrder {
public:
    static constexpr Duration kPatience = std::chrono::seconds(30);

    /// `round_trips`: of the hosts of each zone that were measured; other zones keep their
    /// distance. Returns whether the order has changed.
    bool take(Instant now, std::map<std::string, std::vector<Duration>> round_trips) {
        const std::vector<std::string> before = names();
        for (auto& [name, samples] : round_trips) {
            std::ranges::sort(samples);
            const Duration median = samples[(samples.size() - 1) / 2];
            if (const auto known = std::ranges::find(zones_, name, &Zone::name);
                known != zones_.end()) {
                known->distance = median;
                continue;
            }
            const auto is_farther = [&](const Zone& zone) { return zone.distance > median; };
            zones_.insert(std::ranges::find_if(zones_, is_farther), {name, median});
            if (zones_.size() > kOrderedZonesMax) zones_.pop_back();
        }
        const auto is_overtaken = [](const Zone& first, const Zone& second) {
            return second.distance * 5 < first.distance * 4;
        };
        if (std::ranges::adjacent_find(zones_, is_overtaken) == zones_.end()) {
            sort_at_ = kNever;
        } else if (sort_at_ == kNever) {
            sort_at_ = now + kPatience;
        } else if (now >= sort_at_) {
            std::ranges::stable_sort(zones_, {}, &Zone::distance);
            sort_at_ = kNever;
        }
        return names() != before;
    }

    /// Nearest first.
    [[nodiscard]] std::vector<std::string> names() const {
        std::vector<std::string> all;
        all.reserve(zones_.size());
        for (const Zone& zone : zones_) all.push_back(zone.name);
        return all;
    }

private:
    struct Zone {
        std::string name;
        Duration distance{};
    };
    std::vector<Zone> zones_;
    Instant sort_at_ = kNever;
};

}  // namespace grapevine::service
