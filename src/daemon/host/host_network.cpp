// How overlays follow the network of this host, and wait for what they need. See host.hpp.

#include <algorithm>
#include <utility>

#include "daemon/host/host.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

/// Changes come in groups: one address goes, another comes.
constexpr Duration kNetworkSettling = std::chrono::milliseconds(20);
/// Nothing reports that a host name has another address.
constexpr Duration kNetworkLookInterval = std::chrono::seconds(60);

}  // namespace

bool is_passing(const Refusal& refusal) {
    return refusal.code == Refusal::Code::unavailable || refusal.retry_seconds > 0;
}

void Host::watch_network() {
    network_timer_.arm(loop_.now() + kNetworkLookInterval);
    auto watch = runtime::InterfaceWatch::open(loop_, [this] {
        if (!std::exchange(is_network_changed_, true))
            network_timer_.arm(loop_.now() + kNetworkSettling);
    });
    if (watch) {
        interface_watch_.emplace(*std::move(watch));
    } else {
        runtime::log::warn("network", "{}", describe(watch.error()));
    }
    list_interfaces();
}

void Host::list_interfaces() {
    auto listed = runtime::list_interfaces();
    // Overlays with plain addresses work without the list.
    if (!listed) return runtime::log::warn("network", "{}", describe(listed.error()));
    interfaces_ = *std::move(listed);
}

void Host::follow_network() {
    is_network_changed_ = false;
    network_timer_.arm(loop_.now() + kNetworkLookInterval);
    list_interfaces();
    for (auto& [name, entry] : entries_) {
        entry.retry_at = {};
        relocate(name);
    }
    retry_failed();
}

void Host::locate(const Entry& entry, control::Reply<Location> reply) {
    const auto around = std::make_shared<Surroundings>(
        Surroundings{interfaces_, {}, Endpoint::parse(entry.bound).value_or(Endpoint{})});
    const std::vector<std::string> names = names_to_resolve(entry.spec, interfaces_);
    const auto all_resolved = std::make_shared<Barrier>(names.size() + 1);
    for (const std::string& name : names) {
        resolver_.resolve(
            name + ":0", loop_,
            [self = self_, name, around, all_resolved](Outcome<std::vector<Endpoint>> found) {
                around->names[name] = std::move(found);
                if (*self != nullptr) all_resolved->arrive([] {});
            });
    }
    all_resolved->arrive([spec = entry.spec, around, reply = std::move(reply)] {
        reply(find_location(spec, *around));
    });
}

void Host::relocate(const std::string& name) {
    const auto running = find_running(name);
    if (!running || is_gossiperl((*running)->spec)) return;
    const std::uint64_t ticket = (*running)->locating = next_ticket_++;
    locate(**running, [this, name, ticket](const Outcome<Location>& location) {
        const auto found = find_running(name);
        if (!found || (*found)->locating != ticket) return;
        Entry& entry = **found;
        entry.obstacle = location ? std::nullopt : std::optional(location.error());
        // Until there is a new address, the last one is the best that others can try.
        if (!location || location->is_offline) return;
        if (location->bind.ip != Endpoint::parse(entry.bound)->ip) return reopen(name);
        entry.worker->post_yielding(
            [pump = entry.pump, now = *location] { pump->relocate(now.addresses, now.subnets); });
    });
}

void Host::note_failure(Entry& entry, const Refusal& refusal) {
    // Each attempt reads all that is stored of the overlay.
    constexpr Duration kPauseFirst = std::chrono::milliseconds(250);
    constexpr Duration kPauseMax = std::chrono::seconds(4);
    entry.state = State::failed;
    entry.retry_pause =
        entry.obstacle ? std::clamp(entry.retry_pause * 2, kPauseFirst, kPauseMax) : kPauseFirst;
    entry.retry_at = loop_.now() + entry.retry_pause;
    entry.obstacle = refusal;
}

void Host::retry_failed() {
    for (auto& [name, entry] : entries_) {
        if (entry.state != State::failed || !is_passing(*entry.obstacle) ||
            loop_.now() < entry.retry_at)
            continue;
        // The outcome is in the entry, and is reported as a condition.
        in_turn(
            name, [](const auto&) {},
            [this, name](Shown opened) {
                const auto found = find(name);
                if (!found || (*found)->state != State::failed)
                    return opened(control::OverlayView());
                open(name, std::move(opened));
            });
    }
}

}  // namespace grapevine::daemon
