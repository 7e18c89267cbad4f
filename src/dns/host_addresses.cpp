#include "dns/host_addresses.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "dns/limits.hpp"

namespace grapevine::dns {
namespace {

bool is_younger(const std::optional<Instant>& event, Duration age, Instant now) {
    return event && now - *event < age;
}

}  // namespace

Addresses HostAddresses::find(Instant now, const std::string& name) {
    if (!entries_.contains(name) && !make_room(now)) return {.doubt = Doubt::unknown};
    Entry& entry = entries_[name];
    if (!entry.wanted && !is_younger(entry.finished, kFresh, now)) {
        entry.wanted = now;
        queue_.push_back(name);
    }
    Addresses found{.doubt = Doubt::unknown};
    if (is_younger(entry.answered, kKept, now)) found = {entry.addresses, Doubt::none};
    if (is_younger(entry.wanted, kPatience, now) && !is_younger(entry.finished, kUsable, now))
        found.doubt = Doubt::awaited;
    return found;
}

bool HostAddresses::make_room(Instant now) {
    // Once a second at most: a question can miss thousands of names.
    if (entries_.size() >= kDnsHostNamesMax && now >= next_sweep_) {
        next_sweep_ = now + std::chrono::seconds(1);
        std::erase_if(entries_, [&](const auto& each) {
            return !each.second.wanted && !is_younger(each.second.finished, kUsable, now);
        });
    }
    return entries_.size() < kDnsHostNamesMax;
}

std::optional<std::string> HostAddresses::poll() {
    if (queue_.empty() || running_ == kDnsLookupsMax) return std::nullopt;
    ++running_;
    std::string name = std::move(queue_.front());
    queue_.pop_front();
    return name;
}

bool HostAddresses::finish(Instant now, const std::string& name,
                           std::optional<std::vector<std::string>> addresses) {
    Entry& entry = entries_.at(name);
    assert(entry.wanted && running_ > 0);
    --running_;
    if (addresses) {
        addresses->resize(std::min(addresses->size(), kDnsHostAddressesMax));
        std::ranges::sort(*addresses);
    }
    if (!is_younger(entry.finished, kUsable, now) || (addresses && *addresses != entry.addresses))
        ++version_;
    entry.wanted.reset();
    entry.finished = now;
    const bool was_failing = std::exchange(entry.is_failing, !addresses || addresses->empty());
    if (addresses) {
        entry.addresses = *std::move(addresses);
        entry.answered = now;
    }
    return entry.is_failing && !was_failing;
}

}  // namespace grapevine::dns
