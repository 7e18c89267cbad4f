// The shared map of the hosts. See world.hpp and protocol/map/map.hpp.

#include <cassert>
#include <optional>
#include <utility>

#include "sim/world.hpp"

namespace grapevine::sim {

void World::put_state(HostIndex host, std::string_view key, std::string_view value) {
    if (!hosts_[host].overlay) return;
    const Instant now = clock(host);
    overlay::Overlay& overlay = *hosts_[host].overlay;
    const auto written =
        overlay.node(now)->state(now)->put(overlay.node().moment(now), key, value, {});
    assert(written);
    drain(host);
}

void World::put_state(HostIndex host,
                      const std::vector<std::pair<std::string, std::string>>& values) {
    if (!hosts_[host].overlay) return;
    const Instant now = clock(host);
    overlay::Overlay& overlay = *hosts_[host].overlay;
    const auto written = overlay.node(now)->state(now)->put_all(overlay.node().moment(now), values);
    assert(written);
    drain(host);
}

void World::erase_state(HostIndex host, std::string_view key) {
    if (!hosts_[host].overlay) return;
    // A key that does not exist is refused, which does not matter here.
    const Instant now = clock(host);
    overlay::Overlay& overlay = *hosts_[host].overlay;
    (void)overlay.node(now)->state(now)->erase(overlay.node().moment(now), key, std::nullopt);
    drain(host);
}

void World::count_state(HostIndex host, std::string_view key, std::int64_t change) {
    if (!hosts_[host].overlay) return;
    const Instant now = clock(host);
    overlay::Overlay& overlay = *hosts_[host].overlay;
    const auto written =
        overlay.node(now)->state(now)->count(overlay.node().moment(now), key, change);
    assert(written);
    drain(host);
}

const protocol::SharedMap& World::state(HostIndex host) const {
    return hosts_[host].overlay->node().state();
}

bool World::has_equal_state() const {
    std::optional<std::uint64_t> summary;
    for (const Host& host : hosts_) {
        if (!host.overlay) continue;
        const std::uint64_t its = host.overlay->node().state().summary();
        if (summary && *summary != its) return false;
        summary = its;
    }
    return true;
}

bool World::has_key_to_copy(HostIndex to, HostIndex from) {
    const auto shown = hosts_[to].overlay->key_to_fetch(clock(to), member_of(from));
    return shown && hosts_[from].overlay->key_to_serve(clock(from), shown->key.id, shown->holder) ==
                        shown->key;
}

bool World::has_key_for_feeds(HostIndex client, MemberId member, HostIndex server) {
    const auto shown = hosts_[client].overlay->key_for_feeds(clock(client), member);
    return shown && hosts_[server].overlay->key_to_serve(clock(server), shown->key.id,
                                                         shown->holder) == shown->key;
}

/// A stream carries the complete copy at once, or nothing if the other host cannot be reached.
bool World::copy_state(HostIndex index) {
    const MemberId from = std::exchange(hosts_[index].copy_from, kNobody);
    if (from == kNobody) return false;
    const auto owner = owners_.find(from);
    const bool is_there = owner != owners_.end() && hosts_[owner->second].overlay &&
                          !network_.is_cut(owner->second, index) &&
                          has_key_to_copy(index, owner->second);
    overlay::Overlay& to = *hosts_[index].overlay;
    const Instant now = clock(index);
    std::optional<wire::StatePosition> next;
    if (is_there) next = state(index).copy_start();
    while (next) {
        const auto page = state(owner->second).copy_page(*next, 16 * 1024);
        statistics_.sent(owner->second, page.body.size());
        const bool is_right = to.node(now)->state(now)->take_copy(to.node().moment(now), page.body);
        assert(is_right);
        while (auto action = to.poll()) execute(index, std::move(*action));
        next = page.next;
    }
    to.node(now)->state(now)->copy_ended(to.node().moment(now), is_there);
    return true;
}

}  // namespace grapevine::sim
