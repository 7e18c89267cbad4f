#include "daemon/gossiperl/bridges.hpp"

#include <utility>

#include "daemon/gossiperl/client_door.hpp"
#include "daemon/gossiperl/gossiperl_pump.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

void Bridges::set_pairs(std::map<std::string, std::string> pairs) {
    pairs_ = std::move(pairs);
    connect();
}

void Bridges::add(const std::string& overlay, ClientDoor& door) {
    doors_[overlay] = &door;
    connect();
}

void Bridges::add(const std::string& overlay, GossiperlPump& pump) {
    pumps_[overlay] = &pump;
    connect();
}

void Bridges::remove(const ClientDoor& door) {
    std::erase_if(doors_, [&](const auto& entry) { return entry.second == &door; });
    connect();
}

void Bridges::remove(const GossiperlPump& pump) {
    std::erase_if(pumps_, [&](const auto& entry) { return entry.second == &pump; });
    connect();
}

GossiperlPump* Bridges::old_end(const std::string& native_overlay) const {
    const auto pair = pairs_.find(native_overlay);
    if (pair == pairs_.end()) return nullptr;
    const auto pump = pumps_.find(pair->second);
    return pump == pumps_.end() ? nullptr : pump->second;
}

ClientDoor* Bridges::native_end(const std::string& old_overlay) const {
    for (const auto& [native, old] : pairs_) {
        if (old == old_overlay && doors_.contains(native)) return doors_.at(native);
    }
    return nullptr;
}

void Bridges::connect() {
    const std::set<std::string> before = std::exchange(connected_, {});
    for (const auto& [name, pump] : pumps_) {
        const ClientDoor* door = native_end(name);
        pump->set_bridge(door);
        if (door == nullptr) continue;
        connected_.insert(name);
        if (before.contains(name)) continue;
        runtime::log::info("overlay", "the clients of '{}' and '{}' hear each other", name,
                           door->overlay_name());
    }
}

}  // namespace grapevine::daemon
