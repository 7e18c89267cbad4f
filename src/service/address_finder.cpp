#include "service/address_finder.hpp"

#include <algorithm>

namespace grapevine::service {

void AddressFinder::take(Instant now, const AnsweredAddresses& answered) {
    for (const auto& [id, working] : answered) {
        const auto found = trials_.find(id);
        const HostDescription* const host = catalogue_.host_table().description_of(id);
        if (found == trials_.end() || host == nullptr) continue;
        Trial& trial = found->second;
        const auto best = std::ranges::find_first_of(host->addresses, working);
        if (best == host->addresses.end()) {
            trial.silences = std::min(trial.silences + 1, kMisses);
            if (trial.silences < kMisses) continue;
        } else if (best == host->addresses.begin()) {
            trial = {};
            catalogue_.set_detour(now, id, std::nullopt);
        } else {
            trial = {.misses = std::min(trial.misses + 1, kMisses)};
            if (trial.misses < kMisses) continue;
            catalogue_.set_detour(now, id, *best);
        }
        trial.due = now + std::max<Duration>(kRestMin, std::chrono::seconds(trials_.size()));
    }
}

void AddressFinder::advance(Instant now) {
    const std::uint64_t index = catalogue_.indexes().registrations;
    if (std::exchange(index_, index) != index) due_ = std::min(due_, earliest_);
    if (now < due_) return;
    earliest_ = now + kRoundPause;
    due_ = kNever;
    const HostTable& table = catalogue_.host_table();
    std::map<MemberId, Trial> before = std::exchange(trials_, {});
    Try wanted;
    for (const auto& [id, host] : table.records()) {
        const bool has_choice =
            host.visible.description.addresses.size() > 1 && !host.instances.empty();
        if (!has_choice || id == table.self() || !host.is_present()) continue;
        const Trial& trial = trials_[id] = before[id];
        if (trial.due <= now && wanted.hosts.size() < kHostsPerRound) wanted.hosts.push_back(id);
        due_ = std::min(due_, std::max(trial.due, earliest_));
    }
    if (!wanted.hosts.empty()) wanted_ = std::move(wanted);
}

}  // namespace grapevine::service
