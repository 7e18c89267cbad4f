// Which address of a member we write to: docs/internals/paths.md.

#include "overlay/peers/routes.hpp"

#include <algorithm>
#include <utility>

#include "overlay/limits.hpp"
#include "overlay/overlay.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {

std::vector<Endpoint> routes_to(const std::vector<Endpoint>& addresses,
                                const std::vector<Subnet>& own) {
    std::vector<Endpoint> routes;
    for (const Endpoint& address : addresses) {
        const std::size_t before = routes.size();
        for (const Subnet& subnet : own) {
            if (!needs_scope(address) || !needs_scope(subnet.address)) continue;
            const Endpoint scoped{address.ip, address.port, subnet.address.scope};
            if (!contains(routes, scoped)) routes.push_back(scoped);
        }
        if (routes.size() == before) routes.push_back(address);
    }
    if (routes.size() == 1) return routes;
    std::ranges::stable_sort(routes, {}, [&own](const Endpoint& route) {
        const auto is_same = [&](const Subnet& subnet) { return subnet.address.ip == route.ip; };
        const auto is_near = [&](const Subnet& subnet) { return subnet.contains(route); };
        if (std::ranges::any_of(own, is_same)) return 3;
        if (needs_scope(route)) return 2;
        return std::ranges::any_of(own, is_near) ? 0 : 1;
    });
    if (routes.size() > kRoutesMax) routes.resize(kRoutesMax);
    return routes;
}

bool is_among(const std::vector<Endpoint>& addresses, const Endpoint& endpoint) {
    return std::ranges::any_of(addresses, [&](const Endpoint& address) {
        return address.ip == endpoint.ip && address.port == endpoint.port;
    });
}

std::vector<Endpoint> Overlay::routes_of(MemberId member) {
    const protocol::Member* known = node_.membership().find(member);
    if (known == nullptr) return {};
    std::vector<Endpoint> routes = routes_to(known->record->addresses, settings_.subnets);
    if (const Peer* peer = sessions_.find(member); peer != nullptr && peer->endpoint.port != 0) {
        std::erase(routes, peer->endpoint);
        routes.insert(routes.begin(), peer->endpoint);
    }
    return routes;
}

Peer* Overlay::route(MemberId to) {
    Peer& peer = sessions_.peer(to);
    if (peer.boot != Boot{}) return &peer;
    const protocol::Member* known = node_.membership().find(to);
    if (known == nullptr || known->record->addresses.empty()) return nullptr;
    peer.boot = known->record->boot;
    peer.record_boot = known->record->boot;
    guess_route(peer, *known->record);
    return &peer;
}

void Overlay::guess_route(Peer& peer, const wire::MemberRecord& record) {
    const std::vector<Endpoint> routes = routes_to(record.addresses, settings_.subnets);
    if (!contains(routes, peer.endpoint)) peer.move_to(routes.front());
    peer.is_guess = routes.size() > 1;
}

/// Sends a hello to all addresses of a member, unless that was done within `pause`.
void Overlay::race(Instant now, MemberId member, Peer& peer, Duration pause, SendFlags flags) {
    if (peer.raced_at != kNever && now - peer.raced_at < pause) return;
    peer.raced_at = now;
    const std::vector<Endpoint> routes = routes_of(member);
    if (routes.size() < 2) return;
    for (const Endpoint& route : routes) {
        if (contains(settings_.addresses, route)) continue;
        say_hello(now, route, member, flags);
        unanswered_.back().is_race = true;
    }
}

/// The member has answered this hello of a race.
void Overlay::win_race(Peer& peer, SlidingQueue<Unanswered>::iterator hello) {
    const MemberId member = hello->to;
    const Endpoint winner = hello->at;
    // Hellos to better addresses were sent earlier. They stay, and win if their answer comes.
    const auto is_beaten = [member](const Unanswered& sent) {
        return sent.is_race && sent.to == member;
    };
    unanswered_.erase(std::remove_if(hello, unanswered_.end(), is_beaten), unanswered_.end());
    peer.is_guess = false;
    if (peer.endpoint == winner) return;
    peer.move_to(winner);
    if (Session* session = sessions_.find_session(member, peer.boot)) session->endpoint = winner;
    // The same bytes: if the first copy arrives too, the replay window drops one.
    for (Unanswered& sent : unanswered_) {
        if (sent.to != member || sent.datagram.empty()) continue;
        sent.at = winner;
        transmit({winner}, std::exchange(sent.datagram, {}), {.is_dependent = is_writing_});
    }
}

std::vector<Endpoint> Overlay::try_addresses(Instant now, MemberId member) {
    const protocol::Member* const known = node_.membership().find(member);
    if (known == nullptr || known->record->addresses.empty()) return {};
    const Endpoint first = known->record->addresses.front();
    std::vector<Endpoint> rivals = known->record->addresses;
    std::erase_if(rivals, [&](const Endpoint& each) {
        return each.is_v4() != first.is_v4() || needs_scope(each);
    });
    if (rivals.size() < 2) return {first};
    Peer& peer = *route(member);
    if (peer.endpoint == first && peer.is_confirmed && !peer.is_guess) return {first};
    for (const Endpoint& address : rivals) {
        if (contains(settings_.addresses, address)) continue;
        say_hello(now, address, member);
        unanswered_.back().is_trial = true;
    }
    return std::exchange(peer.answered_at, {});
}

void Overlay::unreachable(Instant now, const Endpoint& to, Obstacle obstacle) {
    seeds_.note(now, to, obstacle);
    if (!is_remote(obstacle)) return;
    // An error about an address that we do not use for a member says nothing about that member.
    MemberId member = kNobody;
    node_.membership().for_each([&](const protocol::Member& known) {
        if (!known.is_present() || !is_among(known.record->addresses, to)) return;
        const Peer* peer = sessions_.find(known.record->member);
        if (peer == nullptr || peer->endpoint == to) member = known.record->member;
    });
    if (member == kNobody) return;
    node_.detector(now)->unreachable(now, member);
    finish(now);
}

void Overlay::relocate(Instant now, std::vector<Endpoint> addresses, std::vector<Subnet> subnets) {
    const auto is_lost = [&](const Subnet& subnet) { return !contains(subnets, subnet); };
    const bool is_moved = addresses != settings_.addresses;
    if (is_moved || std::ranges::any_of(settings_.subnets, is_lost)) sessions_.expect_challenges();
    if (is_moved || subnets != settings_.subnets) seeds_.retry(now);
    settings_.subnets = std::move(subnets);
    if (is_moved) change_self(now, settings_.member_name, settings_.labels, std::move(addresses));
}

}  // namespace grapevine::overlay
