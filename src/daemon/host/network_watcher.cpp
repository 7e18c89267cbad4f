#include "daemon/host/network_watcher.hpp"

#include <memory>
#include <string>

#include "daemon/host/turns.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

/// Changes come in groups: one address goes, another comes.
constexpr Duration kNetworkSettling = std::chrono::milliseconds(20);
/// Nothing reports that a host name has another address.
constexpr Duration kNetworkLookInterval = std::chrono::seconds(60);

}  // namespace

void NetworkWatcher::start() {
    timer_.arm(loop_.now() + kNetworkLookInterval);
    auto watch = runtime::InterfaceWatch::open(loop_, [this] {
        if (!std::exchange(is_changed_, true)) timer_.arm(loop_.now() + kNetworkSettling);
    });
    if (watch) {
        interface_watch_.emplace(*std::move(watch));
    } else {
        runtime::log::warn("network", "{}", describe(watch.error()));
    }
    list_interfaces();
}

void NetworkWatcher::list_interfaces() {
    auto listed = runtime::list_interfaces();
    // Overlays with plain addresses work without the list.
    if (!listed) return runtime::log::warn("network", "{}", describe(listed.error()));
    interfaces_ = *std::move(listed);
}

void NetworkWatcher::on_timer() {
    is_changed_ = false;
    timer_.arm(loop_.now() + kNetworkLookInterval);
    list_interfaces();
    on_change_();
}

void NetworkWatcher::locate(const control::OverlaySpec& spec, const Endpoint& bound,
                            control::Reply<Location> reply) {
    const auto around = std::make_shared<Surroundings>(Surroundings{interfaces_, {}, bound});
    const std::vector<std::string> names = names_to_resolve(spec, interfaces_);
    const auto all_resolved = std::make_shared<Barrier>(names.size() + 1);
    for (const std::string& name : names) {
        resolver_.resolve(
            name + ":0", loop_,
            lifetime_.guard([name, around, all_resolved](Outcome<std::vector<Endpoint>> found) {
                around->names[name] = std::move(found);
                all_resolved->arrive([] {});
            }));
    }
    all_resolved->arrive(
        [spec, around, reply = std::move(reply)] { reply(find_location(spec, *around)); });
}

}  // namespace grapevine::daemon
