#include "sim/year/writers.hpp"

#include <algorithm>
#include <fmt/core.h>

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

constexpr const char* kDrainedService = "standby";
constexpr HostIndex kDrainedHosts = 3;

}  // namespace

bool Writers::has(HostIndex host, const std::string& key) const {
    const protocol::Node& node = fleet_.world().overlay(host).node();
    const auto entry = node.state().find(node.moment(fleet_.world().clock(host)), key);
    return entry && entry->value == key;
}

void Writers::write() {
    const std::vector<HostIndex> hosts = fleet_.answering();
    if (hosts.empty()) return;
    const HostIndex host = hosts[random_.below(hosts.size())];
    if (fleet_.host(host).computer.is_disk_full) return;
    World& world = fleet_.world();
    const std::string key = keys_.emplace_back(fmt::format("config/{:06}", ++last_key_));
    world.put_state(host, key, key);
    unaudited_[key] = host;
    for (; keys_.size() > kLivingKeys && has(host, keys_.front()); keys_.pop_front())
        world.erase_state(host, keys_.front());
    // The daemon answers a write when it is on the disk.
    world.disk(host).apply({{}, storage::Durability::flush});
    ++card_.verdict.acknowledged;
}

void Writers::drain() {
    for (HostIndex host = 0; host < std::min(fleet_.size(), kDrainedHosts); ++host) {
        if (drained_.contains(host)) continue;
        control::Services& services = *fleet_.api(host);
        const auto put = [&](auto reply) {
            services.put({.id = kDrainedService, .name = kDrainedService, .port = 1}, {}, reply);
        };
        const auto take_out = [&](auto reply) {
            services.maintain(kDrainedService, control::Maintenance{"not needed"}, reply);
        };
        if (!fleet_.request<control::OwnService>(put) || !fleet_.request<void>(take_out)) continue;
        drained_.insert(host);
        ++card_.verdict.acknowledged;
    }
}

void Writers::rotate() {
    World& world = fleet_.world();
    const KeyId old = world.overlay(0).admin().rotation().ring().front().id;
    overlay::Administration::RotationOrder order;
    order.signer = &fleet_.operator_key();
    const bool has_begun = world.rotate_keys(0, order).has_value();
    fleet_.run(20s);
    const auto& ring = world.overlay(0).admin().rotation().ring();
    const bool is_done = has_begun && ring.size() == 1 && ring.front().id != old;
    card_.note(is_done ? "the key is rotated" : "the rotation does not end");
    if (!is_done) return;
    removed_keys_.insert(old);
    ++card_.verdict.acknowledged;
}

void Writers::wipe() {
    const std::string key = fmt::format("cache/{}", ++last_key_);
    fleet_.world().put_state(0, key, key);
    fleet_.run(2s);
    fleet_.cut_power(fleet_.size() - 1);
    if (!fleet_.world().wipe(0, "state:cache/", fleet_.operator_key())) return;
    card_.note("the keys below cache/ are wiped");
    wiped_.insert(key);
    ++card_.verdict.acknowledged;
    fleet_.run(10s);
}

void Writers::scrapped(HostIndex host) {
    drained_.erase(host);
    const std::vector<HostIndex> others = fleet_.answering();
    std::erase_if(keys_, [&](const std::string& key) {
        const auto writer = unaudited_.find(key);
        return writer != unaudited_.end() && writer->second == host &&
               std::ranges::none_of(others, [&](HostIndex other) { return has(other, key); });
    });
}

void Writers::audit() {
    for (const HostIndex host : fleet_.answering()) audit(host);
    unaudited_.clear();
}

/// What is lost is forgotten, so that it counts once.
void Writers::audit(HostIndex host) {
    const auto lose = [&](const std::string& what) {
        card_.add(Score::lost, 1, fmt::format("{}: {}", fleet_.host(host).name, what));
        return true;
    };
    std::erase_if(keys_, [&](const std::string& key) {
        return !has(host, key) && lose(key + " is missing");
    });
    std::erase_if(wiped_, [&](const std::string& key) {
        return has(host, key) && lose(key + " is back after its wipe");
    });
    for (const crypto::OverlayKey& key : fleet_.world().overlay(host).admin().rotation().ring()) {
        if (removed_keys_.erase(key.id) > 0) lose("a key is valid again after its rotation");
    }
    const auto own = fleet_.api(host)->find_own(kDrainedService);
    if ((!own || !own->maintenance) && drained_.erase(host) > 0) lose("a drain is undone");
}

}  // namespace grapevine::sim::year
